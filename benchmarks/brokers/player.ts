import { readExtent } from '../framework/bench.ts';
import type { System } from './worker.ts';
import { playWorkload } from './workloads.ts';

/* Runs a workload on our side and a peer, in turns: `player.js SYSTEM PACKAGES NAME SIZE BUDGET_MS [PARTS]`. */

const [system, packages, name = '', ...extent] = process.argv.slice(2);
const passes = await playWorkload(name, readExtent(extent), ['ours', system as System], packages);
const pairs = passes.map(([ours, peer]) => ({ ours, peer }));
process.stdout.write(`${JSON.stringify({ pairs })}\n`, () => process.exit());
