import { BENCHES } from '../benches.ts';
import { readExtent } from './bench.ts';

/* Runs one benchmark in this process and prints its figures: `player.js NAME SIZE BUDGET_MS [PARTS]`. */

const [name, ...extent] = process.argv.slice(2);
const bench = BENCHES.find((each) => each.name === name);
if (bench === undefined) throw new Error(`unknown benchmark ${name ?? ''}`);
const figures = await bench.play(bench.subject, readExtent(extent));
process.stdout.write(`${JSON.stringify({ figures })}\n`, () => process.exit());
