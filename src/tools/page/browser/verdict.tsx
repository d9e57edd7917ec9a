import type { JSX } from 'preact';

import { duration } from '../../../runtime/text.ts';
import type { View } from '../view.ts';
import type { Tone } from './parts.tsx';
import { isolated } from './parts.tsx';
import { ServiceTrouble } from './services.tsx';

const TONES: Readonly<Record<View['verdict'], Tone>> = {
  OK: 'good',
  UNKNOWN: 'plain',
  DEGRADED: 'warn',
  'CUT OFF': 'bad',
  SPLIT: 'bad',
};

/** The problems of services leave the verdict as it is, but the page must not look green beside them. */
export function toneOf({ verdict, serviceProblems }: View): Tone {
  if (serviceProblems.some(({ code }) => code === 'no-instance' || code === 'calls-fail'))
    return 'bad';
  return serviceProblems.length > 0 && TONES[verdict] !== 'bad' ? 'warn' : TONES[verdict];
}

/** The verdict, the findings and the problems of services with their fixes, and what is cured. */
export function Verdict({ view }: { view: View }): JSX.Element {
  const { summary, grouped, lastKnown, notes, agents, serviceProblemCount } = view;
  const { cured } = grouped;
  const findings = [...grouped.findings, ...view.serviceProblems];
  const tone = toneOf(view);
  const fixes = [...new Set(findings.map(({ fix }) => fix))];
  // Each instance in trouble has a fix of its own, and those must not fill the screen.
  const unfolded = new Set(grouped.findings.map(({ fix }) => fix)).size + UNFOLDED_FIXES;
  const items = fixes.map((fix) => (
    <Problems key={fix} fix={fix} findings={findings.filter((one) => one.fix === fix)} />
  ));
  return (
    <section id="verdict" class={`verdict ${tone}`} aria-label="Verdict">
      <h2>
        <span class="sign" aria-hidden="true">
          {tone === 'good' ? '✓' : tone === 'plain' ? '?' : '!'}
        </span>
        <span>
          {serviceProblemCount > 0 &&
            `${serviceProblemCount} service ${serviceProblemCount === 1 ? 'problem' : 'problems'} · cluster `}
          {summary}
          {agents !== null && `, ${agents} agents`}
        </span>
      </h2>
      <ServiceTrouble services={view.services} />
      {items.length > 0 && <ul class="findings">{items.slice(0, unfolded)}</ul>}
      {items.length > unfolded && (
        <details>
          <summary>More problems of services</summary>
          <ul class="findings">{items.slice(unfolded)}</ul>
        </details>
      )}
      {lastKnown.length > 0 && (
        <ul class="findings past">
          {lastKnown.map(({ problem, ageMs, count }) => (
            <li>
              <p>{isolated(problem)}</p>
              <p class="dim">
                Last known, {duration(ageMs)} ago.{' '}
                {count > 1 ? 'Those members no longer answer.' : 'That member no longer answers.'}
              </p>
            </li>
          ))}
        </ul>
      )}
      {cured.length > 0 && (
        <details>
          <summary>
            {cured.reduce((sum, { count }) => sum + count, 0)} cured in the last ten minutes
          </summary>
          <ul>
            {cured.map(({ problem }) => (
              <li>{isolated(problem)}</li>
            ))}
          </ul>
        </details>
      )}
      {notes.map((note) => (
        <p class="dim note">Note: {isolated(note)}</p>
      ))}
    </section>
  );
}

/** For the terminal, the last gap in the text of a split parts its sides from its cause. */
function textOf({ code, problem }: View['findings'][number]): string {
  return code === 'split' || code === 'cut-off' ? problem.replace(/^(.*) {4}/, '$1: ') : problem;
}

const UNFOLDED = 3;
const UNFOLDED_FIXES = 4;

/** The problems that have one fix. A slow database fails every check, and those must not fill the screen. */
function Problems({ fix, findings }: { fix: string; findings: View['findings'] }): JSX.Element {
  const lines = findings.map((finding) => <p>{isolated(textOf(finding))}</p>);
  return (
    <li>
      {lines.slice(0, UNFOLDED)}
      {lines.length > UNFOLDED && (
        <details>
          <summary>{lines.length - UNFOLDED} more</summary>
          {lines.slice(UNFOLDED)}
        </details>
      )}
      <p class="dim">Fix: {isolated(fix)}</p>
    </li>
  );
}
