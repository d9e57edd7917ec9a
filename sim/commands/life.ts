import type { Command } from '../../testkit/report/command.ts';
import { numberOf } from '../../testkit/report/command.ts';
import { Progress } from '../../testkit/report/progress.ts';
import { tableText } from '../../testkit/report/report.ts';
import { growthIn, JUDGED_FROM_DAYS } from '../life/growth.ts';
import type { Day } from '../life/play.ts';
import { playLife } from '../life/play.ts';

/** Plays one long life of a small service, and checks that nothing keeps growing. */
export const life: Command = {
  name: 'life',
  summary:
    'a month of daily deploys and weekly faults: memory, file and idle traffic must level off',
  help: `  --days N           days to live, default 35; growth is judged from ${JUDGED_FROM_DAYS} on
  --replicas N       replicas of the service, default 4
  --minutes N        minutes of requests each day, default 5; the date then skips the rest of the day
  --deploy-every N   days between two deploys, default 1
  --tombstones N     limits.maxTombstones, default 1000, so that a week uses it up
  --seed N           random seed, default 1
`,
  options: {
    days: { type: 'string' },
    replicas: { type: 'string' },
    minutes: { type: 'string' },
    'deploy-every': { type: 'string' },
    tombstones: { type: 'string' },
    seed: { type: 'string' },
  },
  run: async (values) => {
    const options = {
      days: numberOf(values, 'days', 35, { min: 1, max: 3_650 }),
      replicas: numberOf(values, 'replicas', 4, { min: 3, max: 20 }),
      minutes: numberOf(values, 'minutes', 5, { min: 1, max: 1_400 }),
      deployEveryDays: numberOf(values, 'deploy-every', 1, { min: 1, max: 3_650 }),
      maxTombstones: numberOf(values, 'tombstones', 1_000, { min: 1, max: 1_000_000 }),
      seed: numberOf(values, 'seed', 1, { min: 0, max: 1_000_000 }),
    };
    const progress = new Progress(process.stderr, options.days);
    const { days, counts, problems } = await playLife(options, () => progress.add(1, 'days'));
    progress.clear();
    const isJudged = days.length >= JUDGED_FROM_DAYS;
    const failures = [...problems, ...(isJudged ? growthIn(days) : [])];
    const verdict = isJudged ? 'everything has levelled off' : 'too few days to judge growth';
    const lines = [
      tableText({ title: 'At the end of each day', columns: COLUMNS, rows: days.map(rowOf) }),
      [...counts].map(([what, count]) => `${what} ${count}`).join(', '),
      ...(failures.length > 0 ? failures : [`no setting or session was lost, and ${verdict}`]),
    ];
    process.stdout.write(`${lines.join('\n')}\n`);
    return failures.length === 0 ? 0 : 1;
  },
};

const COLUMNS = [
  'day',
  'fault',
  'entries',
  'tombstones',
  'member records',
  'heap, KiB',
  'file, KiB',
  'idle, B/s',
];

function rowOf(day: Day): (string | number)[] {
  const { entries, tombstones, memberRecords, heapBytes, fileBytes, idleBytesPerSecond } = day;
  const sizes = [heapBytes / 1_024, fileBytes / 1_024, idleBytesPerSecond].map(Math.round);
  return [day.day, day.fault, entries, tombstones, memberRecords, ...sizes];
}
