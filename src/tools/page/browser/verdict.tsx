import type { JSX } from 'preact';

import { duration } from '../../../runtime/text.ts';
import type { View } from '../view.ts';
import type { Tone } from './parts.tsx';
import { ServiceTrouble } from './services.tsx';

export const TONES: Readonly<Record<View['verdict'], Tone>> = {
  OK: 'good',
  UNKNOWN: 'plain',
  DEGRADED: 'warn',
  'CUT OFF': 'bad',
  SPLIT: 'bad',
};

/** The verdict, the findings with their fixes, and what is cured. */
export function Verdict({ view }: { view: View }): JSX.Element {
  const { verdict, summary, findings, lastKnown, cured, notes, agents } = view;
  return (
    <section id="verdict" class={`verdict ${TONES[verdict]}`} aria-label="Verdict">
      <h2>
        <span class="sign" aria-hidden="true">
          {verdict === 'OK' ? '✓' : verdict === 'UNKNOWN' ? '?' : '!'}
        </span>
        <span>
          {summary}
          {agents !== null && `, ${agents} agents`}
        </span>
      </h2>
      <ServiceTrouble services={view.services} />
      {findings.length > 0 && (
        <ul class="findings">
          {[...new Set(findings.map(({ fix }) => fix))].map((fix) => (
            <Problems key={fix} fix={fix} findings={findings.filter((one) => one.fix === fix)} />
          ))}
        </ul>
      )}
      {lastKnown.length > 0 && (
        <ul class="findings past">
          {lastKnown.map(({ problem, ageMs }) => (
            <li>
              <p>{problem}</p>
              <p class="dim">Last known, {duration(ageMs)} ago. That member no longer answers.</p>
            </li>
          ))}
        </ul>
      )}
      {cured.length > 0 && (
        <details>
          <summary>{cured.length} cured in the last ten minutes</summary>
          <ul>
            {cured.map(({ problem }) => (
              <li>{problem}</li>
            ))}
          </ul>
        </details>
      )}
      {notes.map((note) => (
        <p class="dim note">Note: {note}</p>
      ))}
    </section>
  );
}

const UNFOLDED = 3;

/** The problems that have one fix. A slow database fails every check, and those must not fill the screen. */
function Problems({ fix, findings }: { fix: string; findings: View['findings'] }): JSX.Element {
  const lines = findings.map(({ problem }) => <p>{problem.replace(/ {4}/, ': ')}</p>);
  return (
    <li>
      {lines.slice(0, UNFOLDED)}
      {lines.length > UNFOLDED && (
        <details>
          <summary>{lines.length - UNFOLDED} more</summary>
          {lines.slice(UNFOLDED)}
        </details>
      )}
      <p class="dim">Fix: {fix}</p>
    </li>
  );
}
