import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { byteSize } from '../../../runtime/text.ts';
import type { EntriesAnswer, View, ViewTable } from '../view.ts';
import type { Column } from './parts.tsx';
import { Badge, count, Pager, Rows, Search, Section } from './parts.tsx';
import { usePolled } from './polling.tsx';

/** The list of tables, beside the entries of the chosen one. */
export function Tables({
  tables,
  omittedTables,
  showsValues,
}: Pick<View, 'tables' | 'omittedTables' | 'showsValues'>): JSX.Element {
  const [filter, setFilter] = useState('');
  const [query, setQuery] = useState<string | null>(null);
  const found = tables.filter((one) => nameOf(one).toLowerCase().includes(filter.toLowerCase()));
  const chosen = tables.find((one) => one.query === query) ?? found[0];
  const bytes = tables.reduce((sum, one) => sum + (one.bytes ?? 0), 0);
  return (
    <Section
      id="tables"
      title={bytes === 0 ? 'Tables' : `Tables · ${byteSize(bytes)}`}
      aside={<Search label="Filter tables" value={filter} onChange={setFilter} />}
    >
      {chosen === undefined ? (
        <p class="none">No table matches.</p>
      ) : (
        <div class="browser">
          <ul aria-label="Tables">
            {found.map((one) => (
              <li key={one.query}>
                <button
                  type="button"
                  aria-pressed={one === chosen}
                  onClick={() => setQuery(one.query)}
                >
                  <span>{nameOf(one)}</span>
                  {one.differs && <Badge tone="bad">differs</Badge>}
                  <span class="dim">
                    {count(one.entries)}
                    {one.bytes !== null && ` · ${byteSize(one.bytes)}`}
                  </span>
                </button>
              </li>
            ))}
          </ul>
          {showsValues ? (
            <Entries key={chosen.query} table={chosen} />
          ) : (
            <p class="none">
              Entries are hidden. To see them, pass <code>showValues: true</code> to{' '}
              <code>diagnostics()</code>, or run <code>networkdb ui</code>.
            </p>
          )}
        </div>
      )}
      {omittedTables > 0 && (
        <p class="none">
          Not listed: {count(omittedTables)} more. <code>networkdb tables</code> lists all.
        </p>
      )}
    </Section>
  );
}

function Entries({ table }: { table: ViewTable }): JSX.Element {
  const [search, setSearch] = useState('');
  /** How each page after the first was reached. */
  const [trail, setTrail] = useState<readonly string[]>([]);
  const query = [table.query, new URLSearchParams({ search }).toString(), ...trail.slice(-1)].join(
    '&',
  );
  // A search reads the whole table, so it is repeated less often.
  const { data, error } = usePolled<EntriesAnswer>(`entries.json?${query}`, () =>
    search === '' ? 3_000 : 15_000,
  );
  const next = data?.next ?? null;
  const onSearch = (text: string): void => {
    setSearch(text);
    setTrail([]);
  };
  const lifetime =
    table.isLasting === null ? '' : table.isLasting ? 'Lasting. ' : 'Owned by its writers. ';
  return (
    <div class="entries">
      <div class="head">
        <span class="dim">{error ?? (data && `${lifetime}As ${data.member} holds it.`)}</span>
        <Search label="Search keys" value={search} onChange={onSearch} />
      </div>
      <div class="scroll" tabIndex={0} role="region" aria-label="Entries">
        <Rows
          columns={COLUMNS}
          rows={data?.entries ?? []}
          ifNone={data === null ? 'Loading…' : 'No key matches.'}
        />
      </div>
      <Pager
        text={`Page ${trail.length + 1}`}
        back={trail.length > 0 ? () => setTrail(trail.slice(0, -1)) : null}
        next={
          next === null ? null : () => setTrail(trail.includes(next) ? trail : [...trail, next])
        }
      />
    </div>
  );
}

function nameOf({ network, table }: ViewTable): string {
  return `${network}/${table}`;
}

const COLUMNS: readonly Column<EntriesAnswer['entries'][number]>[] = [
  { title: 'Key', cell: ({ key }) => <strong>{key}</strong> },
  {
    title: 'Value',
    cell: ({ value, isCut }) => <code>{isCut ? `${value}…` : value}</code>,
    kind: 'wide',
  },
  { title: 'Written by', cell: ({ owner }) => owner },
];
