import type { JSX } from 'preact';

import { duration } from '../../../runtime/text.ts';
import type { View } from '../view.ts';
import type { Tone } from './parts.tsx';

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
      {findings.length > 0 && (
        <ul class="findings">
          {findings.map(({ problem, fix }) => (
            <li>
              <p>{problem.replace(/ {4}/, ': ')}</p>
              <p class="dim">Fix: {fix}</p>
            </li>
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
