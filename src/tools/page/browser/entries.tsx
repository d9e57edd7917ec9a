import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import type { EntriesAnswer, ViewTable } from '../view.ts';
import type { Column } from './parts.tsx';
import { Pager, Rows, Search, Verbatim } from './parts.tsx';
import { usePolled } from './polling.tsx';

/** One page of a table. It shows only the latest answer to the present search, or else why there is none. */
export function Entries({ table, name }: { table: ViewTable; name: string }): JSX.Element {
  const [search, setSearch] = useState('');
  /** How each page after the first was reached. */
  const [trail, setTrail] = useState<readonly string[]>([]);
  const query = [table.query, new URLSearchParams({ search }).toString(), ...trail.slice(-1)];
  const url = `entries.json?${query.join('&')}`;
  const polled = usePolled<EntriesAnswer>(url, pauseAfter);
  const error = polled.url === url ? polled.error : null;
  const data = polled.url === url && error === null ? polled.data : null;
  const next = data?.next ?? null;
  const onSearch = (text: string): void => {
    setSearch(text);
    setTrail([]);
  };
  const lifetime =
    table.isLasting === null ? '' : table.isLasting ? 'Lasting. ' : 'Owned by its writers. ';
  const source = data && `As ${data.member} held it at ${polled.at.toLocaleTimeString()}.`;
  return (
    <div class="entries">
      <div class="head">
        <div>
          <h3>
            <Verbatim text={name} />
          </h3>
          <span class="dim">
            {lifetime}
            {source}
          </span>
        </div>
        <Search label="Search keys" value={search} onChange={onSearch} />
      </div>
      {error === null ? (
        // The key makes another page start at its top.
        <div key={url} class="scroll" tabIndex={0} role="region" aria-label="Entries">
          <Rows
            columns={COLUMNS}
            rows={data?.entries ?? []}
            ifNone={data === null ? 'Loading…' : 'No key matches.'}
          />
        </div>
      ) : (
        <p class="error" role="alert">
          The entries could not be read: {error}
        </p>
      )}
      <Pager
        text={`Page ${trail.length + 1}`}
        back={trail.length > 0 ? () => setTrail(trail.slice(0, -1)) : null}
        next={next === null ? null : () => setTrail([...trail, next])}
      />
    </div>
  );
}

/** A search reads the whole table, so a large one is read less often: at most a tenth of the time. */
function pauseAfter(answer: EntriesAnswer | null): number {
  return answer === null ? 1_000 : Math.max(2_000, 10 * answer.tookMs);
}

const COLUMNS: readonly Column<EntriesAnswer['entries'][number]>[] = [
  { title: 'Key', cell: ({ key }) => key, kind: 'name' },
  {
    title: 'Value',
    cell: ({ value, isCut }) => (
      <code>
        <Verbatim text={isCut ? `${value}…` : value} />
      </code>
    ),
    kind: 'wide',
  },
  { title: 'Written by', cell: ({ owner }) => owner },
];
