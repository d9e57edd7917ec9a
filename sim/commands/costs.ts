import { readFileSync, writeFileSync } from 'node:fs';

import { hasRelease, LAST_RELEASE } from '../../testkit/released.ts';
import type { Command, CommandValues } from '../../testkit/report/command.ts';
import { InputError, numberOf, UsageError } from '../../testkit/report/command.ts';
import { Progress } from '../../testkit/report/progress.ts';
import { tableText } from '../../testkit/report/report.ts';
import type { Release } from '../../testkit/released-program.ts';
import { TODAY, programOf } from '../../testkit/released-program.ts';
import { UNITS } from '../costs/cluster.ts';
import { SERIES } from '../costs/events.ts';
import type { Costs } from '../costs/play.ts';
import { medianOf, playSeries } from '../costs/play.ts';
import { growthOver, numberText, parseRecord, RECORD_FILE, recordText } from '../costs/record.ts';

const SERIES_NAMES = Object.keys(SERIES).join(', ');

/** Measures everyday events, and compares them with their record or with the last release. */
export const costs: Command = {
  name: 'costs',
  summary: 'bytes, sends and time of everyday events: none may exceed its record by over a quarter',
  help: `  --write      renew ${RECORD_FILE}
  --compare    compare with the last release instead, also in clusters that are mixed with it; only reports
  --only NAME  play the series whose names start so: ${SERIES_NAMES}
  --seeds N    take the median of N seeds, default 3
  --seed S     first seed, default 1
`,
  options: {
    write: { type: 'boolean' },
    compare: { type: 'boolean' },
    only: { type: 'string' },
    seeds: { type: 'string' },
    seed: { type: 'string' },
  },
  async run(values) {
    const other = Object.keys(values).find((name) => name !== 'write');
    if (values['write'] === true && other !== undefined)
      throw new UsageError(`--write cannot be combined with --${other}`);
    return values['compare'] === true ? compare(values) : check(values);
  },
};

async function check(values: CommandValues): Promise<number> {
  const recorded = parseRecord(readFileSync(RECORD_FILE, 'utf8'));
  const today = await play([TODAY], values);
  const grown = growthOver(recorded, today);
  print(ratiosText('Costs, and their ratios to the record', today, recorded), ...grown);
  if (values['write'] === true) {
    writeFileSync(RECORD_FILE, recordText(today));
    print(`Renewed ${RECORD_FILE}. Give the reason for each growth in the commit.`);
  } else if (grown.length > 0) {
    print('If that is intended, run `npm run sim -- costs --write`, and say why in the commit.');
    return 1;
  } else print('No cost has grown by over a quarter.');
  return 0;
}

async function compare(values: CommandValues): Promise<number> {
  const last = LAST_RELEASE;
  if (!hasRelease(last))
    throw new InputError('the git history lacks the last release: run git fetch --unshallow');
  const before = await play([last], values);
  const clusters: Readonly<Record<string, readonly Release[]>> = {
    "Today's code": [TODAY],
    "A mixed cluster in which today's code flushes, joins and stops": [TODAY, last],
    [`A mixed cluster in which ${last} flushes, joins and stops`]: [last, TODAY],
  };
  for (const [title, releases] of Object.entries(clusters))
    print(ratiosText(`${title}, with ratios to ${last}`, await play(releases, values), before));
  return 0;
}

async function play(releases: readonly Release[], values: CommandValues): Promise<Costs> {
  const first = numberOf(values, 'seed', 1, { min: 0, max: 1_000_000 });
  const seeds = numberOf(values, 'seeds', 3, { min: 1, max: 100 });
  const { only } = values;
  const chosen = Object.entries(SERIES).filter(
    ([name]) => only === undefined || name.startsWith(String(only)),
  );
  if (chosen.length === 0)
    throw new UsageError(`--only accepts ${SERIES_NAMES}, not '${String(only)}'`);
  const programs = await Promise.all(releases.map(programOf));
  const clusters = chosen.flatMap(([, series]) => series.sizes.map((size) => ({ series, size })));
  const progress = new Progress(process.stderr, clusters.length * seeds);
  const runs: Costs[] = [];
  for (const { series, size } of clusters) {
    for (let seed = first; seed < first + seeds; seed += 1) {
      runs.push(await playSeries(series, { size, seed, programs }));
      progress.add(1, `${size} ${series.unit}`);
    }
  }
  progress.clear();
  return medianOf(runs);
}

function ratiosText(title: string, measured: Costs, base: Costs): string {
  const rows = [...measured].map(([event, cost]) => {
    const before = base.get(event);
    const cells = UNITS.flatMap((unit) => [
      numberText(cost[unit]),
      before === undefined ? null : (cost[unit] / before[unit]).toFixed(2),
    ]);
    return [event, ...cells];
  });
  return tableText({ title, columns: ['event', ...UNITS.flatMap((it) => [it, 'ratio'])], rows });
}

function print(...lines: readonly string[]): void {
  process.stdout.write(`${lines.join('\n')}\n`);
}
