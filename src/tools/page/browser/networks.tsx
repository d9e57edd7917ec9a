import type { JSX } from 'preact';

import type { View, ViewNetwork } from '../view.ts';
import type { Column, Tone } from './parts.tsx';
import { Badge, count, Rows, Search, Section, useKept, Verbatim } from './parts.tsx';

/** Who has the copies of each network, and on which machines. */
export function Networks({ view }: { view: View }): JSX.Element {
  const [filter, setFilter] = useKept('networks', '');
  const wanted = filter.trim().toLowerCase();
  const found = view.networks.filter(({ network, copies }) =>
    [network, ...copies.flatMap((copy) => Object.values(copy))]
      .join('\n')
      .toLowerCase()
      .includes(wanted),
  );
  return (
    <Section
      id="networks"
      title={`Networks · ${count(view.networks.length + view.omittedNetworks)}`}
      aside={<Search label="Filter by name or holder" value={filter} onChange={setFilter} />}
    >
      <div class="scroll" tabIndex={0} role="region" aria-label="Copies">
        <Rows columns={COLUMNS} rows={found} ifNone="No network matches." />
      </div>
      {view.omittedNetworks > 0 && (
        <p class="none">
          Not listed: {count(view.omittedNetworks)} more. <code>networkdb tables</code> lists all.
        </p>
      )}
    </Section>
  );
}

const TONES: Readonly<Record<ViewNetwork['copies'][number]['role'], Tone>> = {
  silent: 'warn',
  ended: 'bad',
  keeper: 'plain',
  joining: 'plain',
  member: 'good',
};

const COLUMNS: readonly Column<ViewNetwork>[] = [
  { title: 'Network', cell: ({ network }) => network, kind: 'name' },
  {
    title: 'Copies on',
    cell: ({ standing, machines }) =>
      standing === 'unknown' ? (
        <Badge tone="warn">no copy in reach</Badge>
      ) : (
        `${count(machines)} ${machines === 1 ? 'machine' : 'machines'}`
      ),
  },
  {
    title: 'Held by',
    kind: 'wide',
    cell: ({ copies, omittedCopies }) => (
      <ul class="items">
        {copies.map(({ member, machine, role }) => (
          <li>
            <Badge tone={TONES[role]}>{role}</Badge> <Verbatim text={member} />{' '}
            {machine !== '' && <span class="dim">on {machine}</span>}
          </li>
        ))}
        {omittedCopies > 0 && <li class="dim">and {count(omittedCopies)} more</li>}
      </ul>
    ),
  },
];
