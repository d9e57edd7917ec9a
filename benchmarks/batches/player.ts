// Measures one side in a process of its own: `player.ts SIDE SIZE BUDGET_MS`.
import { readExtent } from '../framework/bench.ts';
import { measure } from './measure.ts';

const [side = '', ...extent] = process.argv.slice(2);
console.log(JSON.stringify({ figures: await measure(side, readExtent(extent).size) }));
