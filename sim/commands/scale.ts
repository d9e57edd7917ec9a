import type { Command } from '../../testkit/report/command.ts';
import { numberOf, UsageError } from '../../testkit/report/command.ts';
import { tableText } from '../../testkit/report/report.ts';
import { EVENTS, playScale } from '../scale/play.ts';

/** Shows how the cost of a deploy, a heal or a start of all members grows with the cluster. */
export const scale: Command = {
  name: 'scale',
  summary: 'connections, packets and bytes of a deploy, a heal or a start of all, at several sizes',
  help: `  --event NAME       ${EVENTS.join(', ')}; default deploy
  --members LIST     sizes of the cluster, default 50,100,200
  --replace N        members that a deploy replaces, a quarter at a time; default 20
  --instance-every N one in N members registers an instance, default 1
  --seed N           random seed, default 1

Memory and time grow with the square of the size. Above 1,600 members, raise --max-old-space-size in NODE_OPTIONS.
`,
  options: {
    event: { type: 'string' },
    members: { type: 'string' },
    replace: { type: 'string' },
    'instance-every': { type: 'string' },
    seed: { type: 'string' },
  },
  run: async (values) => {
    const event = EVENTS.find((name) => name === (values['event'] ?? 'deploy'));
    if (event === undefined) throw new UsageError(`--event accepts ${EVENTS.join(', ')}`);
    const sizes = String(values['members'] ?? '50,100,200')
      .split(',')
      .map((members) => numberOf({ members }, 'members', 0, { min: 2, max: 10_000 }));
    const options = {
      event,
      restMs: 30_000,
      idleMs: 6_000,
      replaced: numberOf(values, 'replace', 20, { min: 1, max: Math.min(...sizes) }),
      instanceEvery: numberOf(values, 'instance-every', 1, { min: 1, max: 10_000 }),
      seed: numberOf(values, 'seed', 1, { min: 0, max: 1_000_000 }),
    };
    const rows: number[][] = [];
    for (const members of sizes) {
      let heapBytes = 0;
      const replaced = Math.min(options.replaced, members);
      const cost = await playScale({ ...options, members, replaced }, () => {
        globalThis.gc?.();
        heapBytes = process.memoryUsage().heapUsed;
      });
      const times = event === 'deploy' ? replaced : 1;
      const each = [cost.packets, cost.bytes].map((sum) => sum / members / times);
      const row = [members, cost.dials / times, ...each, cost.knownMs, heapBytes / 2 ** 20];
      rows.push(row.map(Math.round));
      if (sizes.length > 1) process.stderr.write(`${members} members are done\n`);
    }
    const title = event === 'deploy' ? 'One replacement in a deploy' : `A ${event}`;
    process.stdout.write(`${tableText({ title, columns: COLUMNS, rows })}\n`);
    return 0;
  },
};

const COLUMNS = [
  'members',
  'connections of all',
  'packets of each',
  'bytes of each',
  'all know, ms',
  'heap of all, MiB',
];
