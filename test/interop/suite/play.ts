import { shown } from '../live/scenario.ts';
import { missing } from '../../../testkit/system/needs.ts';
import { UndoList } from '../system/undo.ts';
import type { Programs } from './go-programs.ts';
import type { Options } from './options.ts';
import type { Outcome, SuiteRow } from './row.ts';

/*
 * Runs rows concurrently where they allow it and counts the results. A skipped row never counts as
 * passed; the report lists it with the reason.
 */

/** The settings and dependencies of a run. */
export interface Run extends Pick<Options, 'jobs' | 'retries' | 'isLenient' | 'isVerbose'> {
  readonly programs: Programs;
  /** Milliseconds since the run began. */
  readonly elapsedMs: () => number;
  /** Waits briefly before checking again for a runnable row. */
  readonly pause: () => Promise<void>;
  readonly say: (line: string) => void;
  /** Cleanup lists of the running rows, in case the run is aborted. */
  readonly undos: Set<UndoList>;
  /** Once aborted, no more rows start. */
  readonly signal?: AbortSignal;
}

/** The results of a run. */
export interface Tally {
  passed: number;
  /** Titles of the rows that failed. */
  readonly failed: string[];
  /** Row titles by missing prerequisite. */
  readonly lacking: Map<string, string[]>;
  /** Titles of rows that had not started when the run was aborted. */
  readonly late: string[];
}

export async function playRows(rows: readonly SuiteRow[], run: Run): Promise<Tally> {
  const waiting = [...rows];
  const running = new Set<SuiteRow>();
  const tally: Tally = { passed: 0, failed: [], lacking: new Map(), late: [] };
  const isPossible = (row: SuiteRow): boolean => {
    if (row.build !== null && run.programs.of(row.build) === null) return false;
    const beside = [...running];
    if (beside.some(({ company }) => company === 'alone')) return false;
    if (row.company === 'alone') return beside.length === 0;
    return row.company === 'waits' || !beside.some(({ company }) => company === 'works');
  };
  const work = async (): Promise<void> => {
    while (waiting.length > 0 && run.signal?.aborted !== true) {
      const at = waiting.findIndex(isPossible);
      const [row] = at < 0 ? [] : waiting.splice(at, 1);
      if (row === undefined) {
        await run.pause();
        continue;
      }
      running.add(row);
      await settle(row, run, tally);
      running.delete(row);
    }
  };
  await Promise.all(Array.from({ length: run.jobs }, work));
  tally.late.push(...waiting.map(({ title }) => title));
  return tally;
}

/** Runs a row with retries and counts its result. */
async function settle(row: SuiteRow, run: Run, tally: Tally): Promise<void> {
  const built = (row.build === null ? null : run.programs.of(row.build)) ?? { program: '' };
  const lacks = 'missing' in built ? [built.missing] : missing(row.needs);
  if (lacks.length > 0) {
    const why = lacks.join('\n');
    tally.lacking.set(why, [...(tally.lacking.get(why) ?? []), row.title]);
    if (!run.isLenient) fail(row, why, { run, tally });
  } else if ('failure' in built) {
    fail(row, built.failure, { run, tally });
  } else if ('program' in built) {
    for (let left = run.retries; ; left -= 1) {
      const isOk = await playOnce(row, built.program, { run, isLast: left <= 0 });
      if (isOk) tally.passed += 1;
      else if (left <= 0) tally.failed.push(row.title);
      if (isOk || left <= 0) return;
    }
  }
}

function fail(row: SuiteRow, why: string, o: { readonly run: Run; readonly tally: Tally }): void {
  o.run.say(`${row.title} | FAILED, not run\n${indent(why)}`);
  o.tally.failed.push(row.title);
}

async function playOnce(
  row: SuiteRow,
  program: string,
  { run, isLast }: { readonly run: Run; readonly isLast: boolean },
): Promise<boolean> {
  const undo = new UndoList();
  run.undos.add(undo);
  const began = run.elapsedMs();
  const { failure, note, seen } = await row
    .play(program, undo)
    .catch((error: unknown): Outcome => ({ failure: String(error), note: '', seen: [] }));
  run.undos.delete(undo);
  const took = shown(run.elapsedMs() - began);
  const result = failure === null ? 'ok' : isLast ? 'FAILED' : 'FAILED, retrying';
  const lines = [`${row.title} | ${result} in ${took}${note === '' ? '' : ` | ${note}`}`];
  if (failure !== null || run.isVerbose) lines.push(...seen.map(indent));
  if (failure !== null) lines.push(indent(failure));
  run.say(lines.join('\n'));
  return failure === null;
}

/** Returns the summary lines of the report. */
export function sumUp({ passed, failed, lacking, late }: Tally, isLenient: boolean): string[] {
  const lines: string[] = [];
  if (late.length > 0)
    lines.push(`NOT RUN, since the run was aborted: ${late.length}`, ...late.map(indent));
  for (const [why, titles] of isLenient ? lacking : []) {
    lines.push(`NOT RUN, since this machine lacks something: ${titles.length}`, indent(why));
    lines.push(...titles.map(indent));
  }
  lines.push(...failed.map((title) => `FAILED: ${title}`));
  return [...lines, `${passed} passed, ${failed.length} failed`];
}

/** 0 all passed, 1 some failed, 2 nothing could run here. */
export function exitCodeOf({ passed, failed }: Tally): 0 | 1 | 2 {
  if (failed.length > 0) return 1;
  return passed === 0 ? 2 : 0;
}

function indent(text: string): string {
  return text.replace(/^/gm, '    ');
}
