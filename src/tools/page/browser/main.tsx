import type { JSX } from 'preact';
import { render } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';

import { duration } from '../../../runtime/text.ts';
import type { View, ViewAnswer } from '../view.ts';
import { Activity } from './activity.tsx';
import { CallMap } from './call-map.tsx';
import { Charts } from './charts.tsx';
import type { MemberChoice } from './members.tsx';
import { Members } from './members.tsx';
import { Networks } from './networks.tsx';
import { Badge } from './parts.tsx';
import { usePolled } from './polling.tsx';
import { Reach } from './reach.tsx';
import { Services } from './services.tsx';
import { Tables } from './tables.tsx';
import { toneOf, Verdict } from './verdict.tsx';

/*
 * The page in the browser. Everything that members publish is rendered as text, never as markup.
 */

function App(): JSX.Element {
  const [choice, choose] = useState<MemberChoice>({ filter: '', state: '', from: 0 });
  const query = new URLSearchParams({ ...choice, from: String(choice.from) });
  const polled = usePolled<ViewAnswer>(`view.json?${query.toString()}`, (data) =>
    data?.view === null ? 300 : 1_000,
  );
  // The server drops a survey that has grown old, as behind a hidden tab. The page stays as it is until the next one.
  const shown = useRef<View | null>(null);
  const latest = polled.data?.view ?? null;
  if (latest !== null || polled.data?.isKeyRefused === true) shown.current = latest;
  const view = shown.current;
  const error = polled.error ?? polled.data?.error ?? null;
  const trouble = polled.error === null && polled.data?.isKeyRefused ? 'Key revoked' : 'No contact';
  const verdict = error === null ? view && headlineOf(view) : trouble.toUpperCase();
  useEffect(() => {
    document.title = [verdict, view?.name ?? 'networkdb'].filter(Boolean).join(' · ');
  }, [verdict, view?.name]);
  // The browser has looked for the section in the address before there was one.
  useLayoutEffect(() => {
    document.getElementById(location.hash.slice(1))?.scrollIntoView();
  }, [view === null]);
  return (
    <>
      <header>
        <h1>{view?.name ?? 'networkdb'}</h1>
        <div>
          <span role="status">
            {verdict && (
              <Badge tone={view === null || error !== null ? 'bad' : toneOf(view)}>{verdict}</Badge>
            )}
          </span>
          <nav aria-label="Sections">
            {(view === null ? [] : sectionsOf(view)).map((name) => (
              <a key={name} href={`#${name.toLowerCase()}`}>
                {name}
              </a>
            ))}
          </nav>
          {view !== null && error === null && <span class="dim age">{ageOf(latest)}</span>}
        </div>
      </header>
      {error !== null && (
        <p class="lost" role="alert">
          {trouble}: {error}.{view !== null && ' What follows may be out of date.'}
        </p>
      )}
      {view === null ? (
        error === null && <p class="none">Asking the members…</p>
      ) : (
        <main class={error === null && latest !== null ? '' : 'stale'}>
          <Verdict view={view} />
          {view.map.edges.length > 0 && <CallMap map={view.map} />}
          {view.services.length > 0 && <Services view={view} />}
          <Members members={view.members} states={view.states} choice={choice} choose={choose} />
          <div class="pair">
            <Reach reach={view.reach} />
            <Charts history={view.history} />
          </div>
          {view.networks.length > 0 && <Networks view={view} />}
          <Tables view={view} />
          <Activity view={view} />
        </main>
      )}
    </>
  );
}

function ageOf(view: View | null): string {
  if (view === null) return 'updating…';
  return view.ageMs < 5_000 ? 'live' : `${duration(view.ageMs)} old`;
}

function headlineOf({ verdict, serviceProblemCount }: View): string {
  return verdict === 'OK' && serviceProblemCount > 0 ? 'SERVICE PROBLEMS' : verdict;
}

/** A feature that has nothing to show gets no section. */
function sectionsOf({ map, services, networks, tables, backlogs, tasks }: View): string[] {
  const used = (rows: Record<string, readonly unknown[]>): string[] =>
    Object.keys(rows).filter((name) => rows[name]?.length !== 0);
  return [
    ...used({ Calls: map.edges, Services: services }),
    'Members',
    'Traffic',
    ...used({ Networks: networks, Tables: tables, Channels: backlogs, Tasks: tasks }),
    'Timeline',
  ];
}

render(<App />, document.body);
