import type { Event } from '../history/events.ts';
import type { Release } from '../../../testkit/released-program.ts';
import type { History, ProcessLife } from '../history/history.ts';

/** One promise to callers, and its check. */
export interface Rule {
  /** A word for reports and the command line. */
  readonly name: string;
  readonly promise: string;
  /** Whether more time can mend a breach, so that a runner should wait and read again. */
  readonly isEventual?: true;
  /** Yields a line for each breach. */
  readonly check: (history: History) => Iterable<string>;
}

/** Whether all these processes must keep the promises of a release. */
export function keep(release: Release, ...lives: readonly ProcessLife[]): boolean {
  return lives.every((life) => life.release >= release);
}

/** In a calm cluster, every member knows of a join or a write after this time. */
export const KNOWN_MS = 1_000;

/** Whether a process was paused at some time between two of its events. */
export function wasPaused(history: History, from: Event, to: Event): boolean {
  return history
    .of('paused')
    .some(
      ({ life, atMs, forMs }) => life === from.life && atMs <= to.atMs && atMs + forMs >= from.atMs,
    );
}

/** Describes how two lists differ, ignoring their order. Yields nothing if they do not. */
export function* differences(
  what: string,
  is: readonly string[],
  should: readonly string[],
): Generator<string> {
  const surplus = new Map<string, number>();
  for (const line of is) surplus.set(line, (surplus.get(line) ?? 0) + 1);
  for (const line of should) surplus.set(line, (surplus.get(line) ?? 0) - 1);
  for (const [line, count] of surplus) {
    if (count !== 0) yield `${what} ${count > 0 ? 'has too many of' : 'lacks'} [${line}]`;
  }
}

/** A time for a report. */
export function when({ atMs }: { readonly atMs: number }): string {
  return `at ${atMs.toFixed(0)} ms`;
}
