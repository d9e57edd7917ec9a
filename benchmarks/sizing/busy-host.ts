import type { ReportTable } from '../../testkit/report/report.ts';
import { check } from '../framework/bench.ts';
import { takeTurns } from '../framework/runs.ts';
import { rangeText, ratiosOf, runsNote } from '../framework/summary.ts';
import { Member } from './our-starts.ts';
import type { Usage } from './usage.ts';

/* What the table costs an application that makes garbage of its own, and what a limit on the heap saves. */

interface Settings {
  readonly bytes: number;
  /** For `--max-old-space-size`, where 0 is Node's default. */
  readonly heapLimits: readonly number[];
  readonly runs: number;
}

/** A row for each number of sessions and each limit. */
export async function busyHostTable(
  counts: readonly number[],
  { bytes, heapLimits, runs }: Settings,
): Promise<ReportTable> {
  const rows: string[][] = [];
  for (const entries of counts) {
    const holder = new Member();
    const port = await holder.call('start', null, null);
    await holder.call('fill', { entries, bytes });
    const digest = await holder.call('digest');
    const usages = await takeTurns(heapLimits, runs, (limit) => measure(port, digest, limit));
    const seconds = usages.map((ofLimit) => ofLimit.map(({ cpuMs }) => cpuMs / 1e3));
    for (const [at, limit] of heapLimits.entries()) {
      const peaks = usages[at]!.map(({ peakBytes }) => peakBytes / 1e6);
      rows.push([
        `${entries}`,
        limit === 0 ? 'default' : `${limit}`,
        rangeText(peaks, 'MB'),
        rangeText(seconds[at]!, 's'),
        rangeText(ratiosOf(seconds[at]!, seconds[0]!)),
      ]);
    }
    await holder.child.stop();
  }
  return {
    title: `A busy application beside sessions of ${bytes} B`,
    columns: [
      'sessions',
      'heap limit, MiB',
      'peak memory',
      'CPU time of the requests',
      'to the first limit',
    ],
    rows,
    notes: [runsNote(runs)],
  };
}

async function measure(seedPort: number, digest: string, heapLimit: number): Promise<Usage> {
  const member = new Member(
    undefined,
    heapLimit === 0 ? [] : [`--max-old-space-size=${heapLimit}`],
  );
  await member.call('start', seedPort, null);
  check((await member.call('digest')) === digest, 'a copy that equals the table');
  await member.call('beginMeasuring');
  await member.call('serve');
  const usage = await member.call('usage');
  await member.call('stop');
  await member.child.stop();
  return usage;
}
