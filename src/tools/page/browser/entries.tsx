import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import type { EntriesAnswer, ViewTable } from '../view.ts';
import type { Column } from './parts.tsx';
import { isolated, Pager, Rows, Search, Verbatim } from './parts.tsx';
import { usePolled } from './polling.tsx';

/** Where the operator is in a table. */
export interface Place {
  readonly search: string;
  /** How each page after the first was reached. */
  readonly trail: readonly string[];
}

type Entry = EntriesAnswer['entries'][number];

/** One page of a table. It shows only the latest answer to the present search, or else why there is none. */
export function Entries(props: {
  table: ViewTable;
  name: string;
  place: Place;
  goTo: (place: Place) => void;
}): JSX.Element {
  const { table, name, goTo } = props;
  const { search, trail } = props.place;
  const query = [table.query, new URLSearchParams({ search }).toString(), ...trail.slice(-1)];
  const url = `entries.json?${query.join('&')}`;
  const polled = usePolled<EntriesAnswer>(url, pauseAfter);
  const error = polled.url === url ? polled.error : null;
  const data = polled.url === url && error === null ? polled.data : null;
  const next = data?.next ?? null;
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
            {table.standing === 'kept' && 'Kept by members that are not on its network. '}
            {source && isolated(source)}
          </span>
        </div>
        <Search
          label="Search keys"
          value={search}
          onChange={(text) => goTo({ search: text, trail: [] })}
        />
      </div>
      {error === null ? (
        // The key makes another page start at its top.
        <div key={url} class="scroll" tabIndex={0} role="region" aria-label="Entries">
          <Rows
            columns={columnsOf(table)}
            keyOf={({ key }) => key}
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
        back={trail.length > 0 ? () => goTo({ search, trail: trail.slice(0, -1) }) : null}
        next={next === null ? null : () => goTo({ search, trail: [...trail, next] })}
      />
    </div>
  );
}

/** A search reads the whole table, so a large one is read less often: at most a tenth of the time. */
function pauseAfter(answer: EntriesAnswer | null): number {
  return answer === null ? 1_000 : Math.max(2_000, 10 * answer.tookMs);
}

function columnsOf(table: ViewTable): readonly Column<Entry>[] {
  return [
    { title: 'Key', cell: ({ key }) => key, kind: 'name' },
    { title: 'Value', cell: (entry) => <Value table={table} entry={entry} />, kind: 'wide' },
    { title: 'Written by', cell: ({ owner }) => owner },
  ];
}

/** The start of a value, and on request all of it. */
function Value({ table, entry }: { table: ViewTable; entry: Entry }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const { value, whole } = entry;
  if (whole === null) return <Code text={value} />;
  return (
    <>
      <button type="button" class="fold" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        Whole value
      </button>
      {isOpen ? (
        <WholeValue url={`entries.json?${table.query}&${whole}`} />
      ) : (
        <Code text={`${value}…`} />
      )}
    </>
  );
}

function WholeValue({ url }: { url: string }): JSX.Element {
  const { data, error } = usePolled<EntriesAnswer>(url, pauseAfter);
  if (error !== null) return <span role="alert">The value could not be read: {error}</span>;
  const entry = data?.entries[0];
  if (entry !== undefined) return <Code text={entry.value} />;
  return <span class="dim">{data === null ? 'Loading…' : 'It has been deleted.'}</span>;
}

function Code({ text }: { text: string }): JSX.Element {
  return (
    <code>
      <Verbatim text={text} />
    </code>
  );
}
