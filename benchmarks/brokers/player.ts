import { readExtent } from '../framework/bench.ts';
import type { System } from './worker.ts';
import { playWorkload } from './workloads.ts';

/* Runs a workload on a peer: `player.js SYSTEM PACKAGES NAME SIZE BUDGET_MS [PARTS]`. */

const [system, packages, name = '', ...extent] = process.argv.slice(2);
const figures = await playWorkload(name, readExtent(extent), system as System, packages);
process.stdout.write(`${JSON.stringify({ figures })}\n`, () => process.exit());
