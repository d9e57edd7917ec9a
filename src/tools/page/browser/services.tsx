import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import type { View, ViewService } from '../view.ts';
import type { Column, Tone } from './parts.tsx';
import { Badge, count, Pager, Rows, Search, Section } from './parts.tsx';

const PAGE_SERVICES = 40;

/** A row for each service of `networkdb/registry`. Its instances unfold below it. */
export function Services({ view }: { view: View }): JSX.Element {
  const [choice, choose] = useState({ filter: '', from: 0 });
  const [unfolded, setUnfolded] = useState<readonly string[]>([]);
  const wanted = choice.filter.trim().toLowerCase();
  const found = view.services.filter((one) => wordsOf(one).includes(wanted));
  const from = choice.from < found.length ? choice.from : 0;
  const to = Math.min(found.length, from + PAGE_SERVICES);
  const goTo = (start: number) => (): void => choose({ ...choice, from: start });
  const toggle = ({ id, name }: ViewService): JSX.Element => {
    const isOpen = unfolded.includes(id);
    const onClick = (): void =>
      setUnfolded(isOpen ? unfolded.filter((other) => other !== id) : [...unfolded, id]);
    return (
      <button type="button" class="fold" aria-expanded={isOpen} onClick={onClick}>
        {name}
      </button>
    );
  };
  const search = (
    <Search
      label="Filter by service, member, state"
      value={choice.filter}
      onChange={(filter) => choose({ filter, from: 0 })}
    />
  );
  return (
    <Section
      id="services"
      title={`Services · ${count(view.services.length + view.omittedServices)}`}
      aside={search}
    >
      <Rows
        columns={[{ title: 'Service', cell: toggle }, ...COLUMNS]}
        rows={found.slice(from, to)}
        keyOf={({ id }) => id}
        below={(one) => (unfolded.includes(one.id) ? <Instances service={one} /> : null)}
        ifNone="No service matches."
      />
      <Pager
        text={`${from + 1}–${to} of ${count(found.length)}`}
        back={from > 0 ? goTo(from - PAGE_SERVICES) : null}
        next={to < found.length ? goTo(to) : null}
      />
      {view.omittedServices > 0 && (
        <p class="none">
          Not shown: {count(view.omittedServices)} more. <code>networkdb services</code> lists all.
        </p>
      )}
    </Section>
  );
}

/** Counts the services in trouble, for the top of the page. The verdict can be OK beside them. */
export function ServiceTrouble({ services }: Pick<View, 'services'>): JSX.Element | null {
  const down = services.filter(({ state }) => state === 'no healthy instance').length;
  const open = services.filter(({ failsOpen }) => failsOpen).length;
  if (down + open === 0) return null;
  return (
    <a class="trouble" href="#services">
      {down > 0 && (
        <Badge tone="bad">
          {down} {down === 1 ? 'service has' : 'services have'} no healthy instance
        </Badge>
      )}
      {open > 0 && (
        <Badge tone="bad">
          {open} {open === 1 ? 'service fails' : 'services fail'} open
        </Badge>
      )}
    </a>
  );
}

function Instances({ service }: { service: ViewService }): JSX.Element {
  const { name, instances, omittedInstances } = service;
  return (
    <ul class="instances" aria-label={`Instances of ${name}`}>
      {instances.map(({ member, state, isFaulty, value }) => (
        <li>
          <span>{member}</span>
          <span>
            <Badge tone={isFaulty ? 'bad' : state === 'listed' ? 'good' : 'plain'}>{state}</Badge>
          </span>
          {value !== null && <code>{value}</code>}
        </li>
      ))}
      {omittedInstances > 0 && (
        <li class="dim">Not shown: {count(omittedInstances)} more. See networkdb services.</li>
      )}
      {instances.length + omittedInstances === 0 && <li class="dim">No member has registered.</li>}
    </ul>
  );
}

function wordsOf({ name, state, failsOpen, instances }: ViewService): string {
  const ofInstances = instances.flatMap((one) => [one.member, one.state]);
  return [name, state, failsOpen ? 'fails open' : '', ...ofInstances].join('\n').toLowerCase();
}

const TONES: Readonly<Record<ViewService['state'], Tone>> = {
  'no healthy instance': 'bad',
  degraded: 'warn',
  healthy: 'good',
  empty: 'plain',
};

const COLUMNS: readonly Column<ViewService>[] = [
  {
    title: 'State',
    cell: ({ state, failsOpen }) => (
      <>
        <Badge tone={TONES[state]}>{state}</Badge>{' '}
        {failsOpen && <Badge tone="bad">fails open</Badge>}
      </>
    ),
  },
  { title: 'Listed', cell: ({ listed }) => count(listed), kind: 'number' },
  {
    title: 'Left out',
    cell: ({ leftOut }) =>
      leftOut.map((some) => `${count(some.count)} ${some.state}`).join(', ') || null,
  },
  { title: 'Readers', cell: ({ readers }) => count(readers), kind: 'number' },
];
