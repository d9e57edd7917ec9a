import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

import type { Version } from '../networkdb/engine.ts';
import { get } from '../networkdb/get.bench.ts';
import { writes } from '../networkdb/writes.bench.ts';

/*
 * Like `player.ts`, but runs one of today's benchmarks on 0.1:
 * `released-player.js FOLDER NAME SIZE BUDGET_MS`.
 */

const [folder = '', name, size, budgetMs] = process.argv.slice(2);
const load = async <T>(path: string): Promise<T> =>
  (await import(pathToFileURL(resolve(folder, path)).href)) as T;

const { pairOnNetwork } = await load<Version>('benchmarks/networkdb/engine.js');
const { Network } = await load<Version>('src/networkdb/index.js');
const { gossipEvents } = await load<{ gossipEvents: { subject: Version } }>(
  'benchmarks/networkdb/events.bench.js',
);
const bench = (name === 'get' ? get : writes)({
  pairOnNetwork,
  Network,
  take: gossipEvents.subject.take,
});
const figures = await bench.play(bench.subject, { size: Number(size), budgetMs: Number(budgetMs) });
process.stdout.write(`${JSON.stringify({ figures })}\n`, () => process.exit());
