import { writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

import { LAST_RELEASE } from '../../testkit/released.ts';
import type { Command, CommandValues } from '../../testkit/report/command.ts';
import { numberOf } from '../../testkit/report/command.ts';
import { tableText } from '../../testkit/report/report.ts';
import { quantile } from '../../testkit/report/statistics.ts';
import { chosen, main } from '../framework/command.ts';
import { RUNS, runsOf, takeTurns } from '../framework/runs.ts';
import type { Comparison } from '../framework/summary.ts';
import { comparisonTable } from '../framework/summary.ts';
import { Fleet } from '../service/fleet.ts';
import type { Side } from '../service/messages.ts';
import { prepare } from '../service/prepare.ts';
import { SLOW_MS } from '../service/request.ts';
import { canThrottle } from '../service/throttle.ts';
import type { Event } from './events.ts';
import { EVENTS } from './events.ts';
import type { Outcome } from './visitors.ts';
import { Visitors } from './visitors.ts';

const SIDES: readonly Side[] = ['skip', 'Redis', 'networkdb', LAST_RELEASE];
const FLUSHES =
  "skip flushes settings with suspects: 'skip'; networkdb and a release use the default flush";
const WARM_UP_MS = 3_000;
/** An event that takes longer is cut short, as when overloaded replicas never let a new one in. */
const LIMIT_MS = 120_000;

const FIGURES: Readonly<Record<string, (outcomes: readonly Outcome[]) => number>> = {
  requests: (all) => all.length,
  failed: (all) => all.filter(({ failure }) => failure !== null).length,
  slow: (all) => all.filter(({ tookMs }) => tookMs > SLOW_MS).length,
  p99: (all) =>
    quantile(
      all.map(({ tookMs }) => tookMs),
      0.99,
    ),
};

const COMMAND: Command = {
  name: 'npm run bench -- sick-replica',
  summary:
    'What one sick replica costs the requests to the healthy ones. Needs Linux, root, ip and redis-server.',
  help: `  --rows A,B    of ${EVENTS.map(({ name }) => name).join(', ')} (default: all, in about 25 minutes a run)
  --sides A,B   of ${SIDES.join(', ')} (default: the first two).
                ${FLUSHES}
  --rate N      requests a second (default: 30, and 15 for scale-starved)
  --runs N      runs of each row and side, each in new processes (default: ${RUNS})
  --out FILE    writes the outcome of each request as JSON`,
  options: {
    rows: { type: 'string' },
    sides: { type: 'string' },
    rate: { type: 'string' },
    runs: { type: 'string' },
    out: { type: 'string' },
  },
  run,
};

async function run(values: CommandValues): Promise<number> {
  const events = chosen(values, 'rows', EVENTS, ({ name }) => name) ?? EVENTS;
  const sides = chosen(values, 'sides', SIDES, String) ?? SIDES.slice(0, 2);
  const runs = runsOf(values);
  const packages = await prepare(sides);
  const notes = [FLUSHES];
  const rows: Comparison[] = [];
  const requests: Record<string, Outcome[]> = {};
  for (const event of events) {
    if (event.cores !== undefined && !canThrottle()) {
      notes.push(`${event.name} was left out, because it needs control groups of version 1`);
      continue;
    }
    const rate = numberOf(values, 'rate', event.rate ?? 30, { min: 1, max: 1_000 });
    const results = await takeTurns(sides, runs, async (side, done) => {
      const what = `${event.name}, ${side}, run ${done + 1}`;
      console.error(what);
      const { outcomes, hasEnded } = await play(new Fleet(side, packages, event), event, rate);
      if (!hasEnded) notes.push(`${what}: cut short after ${LIMIT_MS / 1_000} s`);
      return (requests[what] = outcomes);
    });
    for (const [name, figure] of Object.entries(FIGURES)) {
      const [isCount, samples] = [name !== 'p99', results.map((ofSide) => ofSide.map(figure))];
      rows.push({ name: `${event.title}: ${name}`, unit: isCount ? '' : 'ms', isCount, samples });
    }
  }
  const table = comparisonTable('One sick replica', sides, rows);
  console.log(tableText({ ...table, notes: [...(table.notes ?? []), ...notes] }));
  if (typeof values['out'] === 'string') writeFileSync(values['out'], JSON.stringify(requests));
  return 0;
}

function play(
  fleet: Fleet,
  event: Event,
  rate: number,
): Promise<{ outcomes: Outcome[]; hasEnded: boolean }> {
  return fleet.run(async () => {
    await fleet.complete();
    const visitors = new Visitors(fleet, rate);
    await visitors.logIn();
    await visitors.until(delay(WARM_UP_MS));
    const ended = Promise.race([
      event.play(fleet).then(() => delay(event.afterMs, true)),
      delay(LIMIT_MS, false, { ref: false }),
    ]);
    return { outcomes: await visitors.until(ended), hasEnded: await ended };
  });
}

await main(COMMAND);
