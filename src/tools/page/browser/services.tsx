import type { JSX } from 'preact';

import { latencyText, rateText, successText } from '../../survey/calls/figures.ts';
import type { View, ViewCalls, ViewInstance, ViewService } from '../view.ts';
import type { Column, Tone } from './parts.tsx';
import {
  Badge,
  count,
  isolated,
  Pager,
  Rows,
  Search,
  Section,
  useKept,
  Verbatim,
} from './parts.tsx';

const PAGE_SERVICES = 40;

/** A row for each service of `networkdb/registry`. Its instances unfold below it. */
export function Services({ view }: { view: View }): JSX.Element {
  const [choice, choose] = useKept('services', { filter: '', from: 0 });
  const [unfolded, setUnfolded] = useKept<readonly string[]>('unfolded', []);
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
        <Verbatim text={name} />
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
  const { name, callers, instances, omittedInstances } = service;
  const hasValues = instances.some(({ value }) => value !== null);
  return (
    <div class="instances" role="group" aria-label={`Instances of ${name}`}>
      {instances.length > 0 && (
        <Rows columns={[...INSTANCE_COLUMNS, ...(hasValues ? [VALUE] : [])]} rows={instances} />
      )}
      {omittedInstances > 0 && (
        <p class="dim">Not shown: {count(omittedInstances)} more. See networkdb services.</p>
      )}
      {instances.length + omittedInstances === 0 && <p class="dim">No member has registered.</p>}
      {callers !== '' && <p class="dim">Called by {isolated(callers)}.</p>}
    </div>
  );
}

function wordsOf({ name, state, failsOpen, instances }: ViewService): string {
  const ofInstances = instances.flatMap((one) => [one.member, one.state, one.problem]);
  return [name, state, failsOpen ? 'fails open' : '', ...ofInstances].join('\n').toLowerCase();
}

export const SERVICE_TONES: Readonly<Record<ViewService['state'], Tone>> = {
  'no healthy instance': 'bad',
  'calls fail': 'bad',
  degraded: 'warn',
  healthy: 'good',
  empty: 'plain',
};

function figure(
  title: string,
  text: (calls: ViewCalls) => string | null,
): Column<{ readonly calls: ViewCalls }> {
  return { title, cell: ({ calls }) => (calls.count === 0 ? null : text(calls)), kind: 'number' };
}

const FIGURES = [
  figure('Calls/s', rateText),
  figure('Success', successText),
  figure('p50', ({ p50Ms }) => latencyText(p50Ms)),
  figure('p99', ({ p99Ms }) => latencyText(p99Ms)),
];

const INSTANCE_COLUMNS: readonly Column<ViewInstance>[] = [
  { title: 'Instance', cell: ({ member }) => member },
  {
    title: 'State',
    cell: ({ state, isFaulty, problem }) => (
      <>
        <Badge tone={isFaulty ? 'bad' : state === 'listed' && problem === null ? 'good' : 'plain'}>
          {state}
        </Badge>{' '}
        {problem !== null && <Badge tone={problem === 'slow' ? 'warn' : 'bad'}>{problem}</Badge>}
      </>
    ),
  },
  ...FIGURES,
  { title: 'Callers', cell: ({ callerCount }) => callerCount || null, kind: 'number' },
];

const VALUE: Column<ViewInstance> = { title: 'Value', cell: ({ value }) => value, kind: 'code' };

const COLUMNS: readonly Column<ViewService>[] = [
  {
    title: 'State',
    cell: ({ state, failsOpen }) => (
      <>
        <Badge tone={SERVICE_TONES[state]}>{state}</Badge>{' '}
        {failsOpen && <Badge tone="bad">fails open</Badge>}
      </>
    ),
  },
  ...FIGURES,
  { title: 'Listed', cell: ({ listed }) => count(listed), kind: 'number' },
  {
    title: 'Left out',
    cell: ({ leftOut }) =>
      leftOut.map((some) => `${count(some.count)} ${some.state}`).join(', ') || null,
  },
  { title: 'Readers', cell: ({ readers }) => count(readers), kind: 'number' },
];
