import { readExtent } from '../framework/bench.ts';
import type { Broker } from './server.ts';
import { playWorkload } from './workloads.ts';

/* Runs a workload on Redis or NATS: `player.js BROKER PACKAGES NAME SIZE BUDGET_MS [PARTS]`. */

const [broker, packages, name = '', ...extent] = process.argv.slice(2);
const figures = await playWorkload(name, readExtent(extent), broker as Broker, packages);
process.stdout.write(`${JSON.stringify({ figures })}\n`, () => process.exit());
