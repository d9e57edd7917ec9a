import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

import { Child } from '../../testkit/child.ts';
import { LAST_RELEASE, releaseFolder } from '../../testkit/released.ts';
import type { CommandValues } from '../../testkit/report/command.ts';
import { numberOf } from '../../testkit/report/command.ts';
import { tableText } from '../../testkit/report/report.ts';
import { main } from '../framework/command.ts';
import { RUNS, runsOf } from '../framework/runs.ts';
import { comparisonTable } from '../framework/summary.ts';
import type { Order, Told } from './orders.ts';

/*
 * The processor time of an occasional `set()` and `flush()`, summed over all members, less that of an idle period. At
 * such a rate little code is optimized and the caches are cold, so a write costs many times as much as in a loop. Both
 * sides run at the same time, so that their ratio survives a change in the machine's load.
 */

const WORKER = fileURLToPath(new URL('worker.ts', import.meta.url));
const LIMIT_MS = 120_000;
const DEFAULTS = { rate: 10, seconds: 10 };
const MEMBERS = [3, 5];

type Member = Child<Order, Told>;

/** @returns the microseconds of one write */
async function measure(
  build: string,
  count: number,
  rate: number,
  seconds: number,
): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const members: Member[] = [];
  const seed: string[] = [];
  while (members.length < count) {
    const command = [process.execPath, '--no-memory-reducer', WORKER, build, ...seed];
    const member: Member = new Child(command, { messages: 'ipc' });
    members.push(stack.adopt(member, (it) => it.stop('SIGKILL').then(() => undefined)));
    const { port } = await member.next(undefined, LIMIT_MS);
    seed[0] ??= String(port);
  }
  const play = async (holders: number | null): Promise<number> => {
    const answers = members.map((it, at) =>
      it.ask({ holders, rate: at === 0 ? rate : 0, seconds }, undefined, LIMIT_MS),
    );
    return (await Promise.all(answers)).reduce((sum, { cpuUs }) => sum + cpuUs, 0);
  };
  await play(0);
  return ((await play(count - 1)) - (await play(null))) / (rate * seconds);
}

async function run(values: CommandValues): Promise<number> {
  const rate = numberOf(values, 'rate', DEFAULTS.rate, { min: 1, max: 1_000 });
  const seconds = numberOf(values, 'seconds', DEFAULTS.seconds, { min: 1, max: 100 });
  const counts =
    values['members'] === undefined
      ? MEMBERS
      : [numberOf(values, 'members', 3, { min: 2, max: 30 })];
  const builds = [resolve('.'), releaseFolder(LAST_RELEASE)].map((it) => join(it, 'dist/index.js'));
  const rows = [];
  for (const count of counts) {
    const runs: number[][] = [];
    while (runs.length < runsOf(values))
      runs.push(await Promise.all(builds.map((it) => measure(it, count, rate, seconds))));
    const samples = builds.map((_, at) => runs.map((it) => it[at] ?? NaN));
    rows.push({ name: `${count} processes, ${rate} a second`, unit: 'µs', samples });
  }
  const title = 'Processor time of a confirmed write';
  console.log(tableText(comparisonTable(title, ['networkdb', LAST_RELEASE], rows)));
  return 0;
}

await main({
  name: 'npm run bench -- confirmed',
  summary: `The processor time of a write that flush() confirms, without a tables file, beside release ${LAST_RELEASE}.`,
  help: `  --members N  processes on each side (default: ${MEMBERS.join(' and ')})
  --rate N     writes a second (default: ${DEFAULTS.rate})
  --seconds N  of the warm-up, the writes and the idle period (default: ${DEFAULTS.seconds})
  --runs N     runs of each side, each in new processes (default: ${RUNS})`,
  options: {
    members: { type: 'string' },
    rate: { type: 'string' },
    seconds: { type: 'string' },
    runs: { type: 'string' },
  },
  run,
});
