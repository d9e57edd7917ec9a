import { writeFileSync } from 'node:fs';

import { LAST_RELEASE } from '../../testkit/released.ts';
import type { CommandValues } from '../../testkit/report/command.ts';
import { numberOf } from '../../testkit/report/command.ts';
import { mustBeWritable } from '../../testkit/report/files.ts';
import { tableText } from '../../testkit/report/report.ts';
import { chosen, main } from '../framework/command.ts';
import { RUNS, runsOf, takeTurns } from '../framework/runs.ts';
import type { Side } from '../service/messages.ts';
import { isRelease } from '../service/messages.ts';
import { prepare } from '../service/prepare.ts';
import { calibration } from './calibration.ts';
import { EVENTS } from './events.ts';
import { rehearse } from './rehearse.ts';
import { breakdown, comparison, overview, savings } from './tables.ts';
import { regressions } from './verdict.ts';

const SIDES: readonly (Side | 'apart')[] = ['networkdb', 'apart', LAST_RELEASE, 'Redis'];
const DEFAULT_SIDES: readonly Side[] = ['networkdb', LAST_RELEASE, 'Redis'];
const SESSIONS = 100_000;
const WORKERS = 2;
const RATE = 2;

async function run(values: CommandValues): Promise<number> {
  const names = chosen(values, 'sides', SIDES, String) ?? DEFAULT_SIDES;
  const sides = names.map((name) => (name === 'apart' ? 'networkdb' : name));
  const named = chosen(values, 'events', EVENTS, ({ name }) => name) ?? EVENTS;
  const baseline = sides.slice(1).find(isRelease);
  const previous = baseline ?? LAST_RELEASE;
  const runs = runsOf(values);
  const out = values['out'] as string | undefined;
  if (out !== undefined) mustBeWritable('out', out);
  const plan = {
    events: EVENTS.filter((event) => named.includes(event)),
    sessions: numberOf(values, 'sessions', SESSIONS, { min: 1, max: 900_000 }),
    workers: numberOf(values, 'workers', WORKERS, { min: 0, max: 20 }),
    rate: numberOf(values, 'rate', RATE, { min: 0.5, max: 20, isWhole: false }),
    packages: await prepare(
      named.some(({ name }) => name === 'upgrade' || name === 'rollback')
        ? [...sides, previous]
        : sides,
    ),
  };
  const results = await takeTurns([...sides.entries()], runs, ([at, current]) => {
    const versions = { current, previous: current === 'Redis' ? current : previous };
    return rehearse(versions, { ...plan, areWorkersApart: names[at] === 'apart' });
  });
  if (out !== undefined) writeFileSync(out, JSON.stringify(results));
  const equals = results.filter((_, at) => names[at] === names[0]);
  const tables = [
    overview(results),
    breakdown(results),
    equals.length > 1 ? calibration(equals.flat()) : comparison(results),
    ...savings(results),
  ];
  console.log(tables.map(tableText).join('\n'));
  if (baseline === undefined) {
    console.log('There is no verdict, because no release follows the first side.');
    return 0;
  }
  const released = results[sides.indexOf(baseline, 1)]!;
  const lines = results[0]!.flatMap((ours, at) =>
    regressions(ours, released[at]!).map((line) => (runs > 1 ? `run ${at + 1}: ${line}` : line)),
  );
  const hasPassed = lines.length === 0;
  console.log(
    [`${names[0]} ${hasPassed ? 'passes' : 'FAILS'} beside ${baseline}.`, ...lines].join('\n'),
  );
  return hasPassed ? 0 : 1;
}

await main({
  name: 'npm run bench -- rehearsal',
  summary: `Takes a web service through deploys and faults on each side, in about ten minutes a run. Exits with 1 if, in any run, the
first side has clearly more wrong pages, failures or warnings than the release after it. Needs Linux, root, ip and redis-server.`,
  help: `  --sides A,B    of ${SIDES.join(', ')}, where networkdb is this checkout, and apart is the same
                 with the workers on another network than the sessions (default: ${DEFAULT_SIDES.join()}).
                 Name a side twice to see how much equal code differs, beside the verdict's allowances
  --events A,B   of ${EVENTS.map(({ name }) => name).join(', ')}, always in this order (default: all)
  --sessions N   stored sessions (default: ${SESSIONS})
  --workers N    workers beside the three web replicas (default: ${WORKERS})
  --rate N       new visitors a second, of whom each makes about 45 requests (default: ${RATE})
  --runs N       runs of each side (default: ${RUNS})
  --out FILE     writes each event's faults, warnings and times as JSON`,
  options: {
    sides: { type: 'string' },
    events: { type: 'string' },
    sessions: { type: 'string' },
    workers: { type: 'string' },
    rate: { type: 'string' },
    runs: { type: 'string' },
    out: { type: 'string' },
  },
  run,
});
