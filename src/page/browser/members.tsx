import type { JSX } from 'preact';

import type { View, ViewMember } from '../view.ts';
import type { Column, Tone } from './parts.tsx';
import { Badge, count, Pager, Rows, Search, Section, time } from './parts.tsx';

/** The page of members that the viewer wants. */
export interface MemberChoice {
  readonly filter: string;
  readonly from: number;
}

export function Members(props: {
  members: View['members'];
  choice: MemberChoice;
  choose: (choice: MemberChoice) => void;
}): JSX.Element {
  const { total, from, size, rows } = props.members;
  const { filter } = props.choice;
  const goTo = (start: number) => (): void => props.choose({ filter, from: Math.max(0, start) });
  const search = (
    <Search
      label="Filter by name, host, tag or state"
      value={filter}
      onChange={(text) => props.choose({ filter: text, from: 0 })}
    />
  );
  return (
    <Section id="members" title="Members" aside={search}>
      <Rows columns={COLUMNS} rows={rows} ifNone="No member matches." />
      <Pager
        text={`${count(from + 1)}–${count(from + rows.length)} of ${count(total)}`}
        back={from > 0 ? goTo(from - size) : null}
        next={from + size < total ? goTo(from + size) : null}
      />
    </Section>
  );
}

const TONES: Readonly<Record<ViewMember['state'], Tone>> = {
  failed: 'bad',
  'cut off': 'bad',
  suspect: 'warn',
  silent: 'warn',
  draining: 'plain',
  alive: 'good',
  replaced: 'plain',
  left: 'plain',
};

const COLUMNS: readonly Column<ViewMember>[] = [
  { title: 'Name', cell: ({ name }) => <strong>{name}</strong> },
  {
    title: 'State',
    cell: ({ state, remark }) => (
      <>
        <Badge tone={TONES[state]}>{state}</Badge> <span class="dim">{remark}</span>
      </>
    ),
  },
  { title: 'Host', cell: ({ hostname }) => hostname },
  { title: 'Address', cell: ({ address }) => address, kind: 'code' },
  {
    title: 'Tags',
    cell: ({ tags }) =>
      tags.length === 0 ? null : tags.map((tag) => <span class="tag">{tag}</span>),
  },
  { title: 'Lag', cell: ({ lagMs }) => time(lagMs), kind: 'number' },
  { title: 'Loop', cell: ({ loopMs }) => time(loopMs), kind: 'number' },
  { title: 'Up', cell: ({ upMs }) => time(upMs), kind: 'number' },
  { title: 'Key', cell: ({ key }) => key, kind: 'code' },
  { title: 'Version', cell: ({ version }) => version },
];
