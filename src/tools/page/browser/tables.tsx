import type { JSX } from 'preact';

import { byteSize } from '../../../runtime/text.ts';
import type { View, ViewTable } from '../view.ts';
import type { Place } from './entries.tsx';
import { Entries } from './entries.tsx';
import { Badge, count, Search, Section, useKept, Verbatim } from './parts.tsx';

const START: Place = { search: '', trail: [] };

/** The list of tables, beside the entries of the chosen one. Values can be secrets, so only a click opens a table. */
export function Tables({ view }: { view: View }): JSX.Element | null {
  const { networks, tables, omittedTables, showsValues } = view;
  const [filter, setFilter] = useKept('tables', '');
  const [clicked, setClicked] = useKept<ViewTable | null>('table', null);
  // The filter can take the chosen table off the page for a while, so its place is kept here.
  const [place, goTo] = useKept('place', START);
  const choose = (table: ViewTable | null): void => {
    setClicked(table);
    goTo(START);
  };
  // Members do not report an empty table. The chosen one stays, and with it the operator's search.
  const { standing = 'unknown' } =
    networks.find(({ network }) => network === clicked?.network) ?? {};
  const entries = standing === 'unknown' || omittedTables > 0 ? null : 0;
  const all =
    clicked === null || tables.some(({ query }) => query === clicked.query)
      ? tables
      : [...tables, { ...clicked, entries, bytes: null, differs: false, standing }];
  if (all.length === 0) return null;
  const wanted = filter.trim().toLowerCase();
  const found = all.filter((one) => nameOf(one).toLowerCase().includes(wanted));
  const chosen = found.find(({ query }) => query === clicked?.query);
  const bytes = tables.reduce((sum, one) => sum + (one.bytes ?? 0), 0);
  return (
    <Section
      id="tables"
      title={bytes === 0 ? 'Tables' : `Tables · ${byteSize(bytes)}`}
      aside={<Search label="Filter tables" value={filter} onChange={setFilter} />}
    >
      {found.length === 0 ? (
        <p class="none">No table matches.</p>
      ) : (
        <div class="browser">
          <ul aria-label="Tables">
            {found.map((one) => (
              <li key={one.query}>
                <button
                  type="button"
                  aria-pressed={one === chosen}
                  onClick={() => choose(one === chosen ? null : one)}
                >
                  <Verbatim text={nameOf(one)} />
                  {one.differs && <Badge tone="bad">differs</Badge>}
                  {one.standing === 'kept' && <Badge tone="plain">kept</Badge>}
                  {one.standing === 'unknown' && one.entries !== null && (
                    <Badge tone="warn">last known</Badge>
                  )}
                  <span class="dim">
                    {one.entries === null ? 'unknown' : count(one.entries)}
                    {one.bytes !== null && ` · ${byteSize(one.bytes)}`}
                  </span>
                </button>
              </li>
            ))}
          </ul>
          {!showsValues ? (
            <p class="none">
              Entries are hidden. To see them, pass <code>showValues: true</code> to{' '}
              <code>diagnostics()</code>, or run <code>networkdb ui</code>.
            </p>
          ) : chosen === undefined ? (
            <p class="none">Choose a table to see its keys and values.</p>
          ) : (
            <Entries
              key={chosen.query}
              table={chosen}
              name={nameOf(chosen)}
              place={place}
              goTo={goTo}
            />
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

function nameOf({ network, table }: ViewTable): string {
  return `${network}/${table}`;
}
