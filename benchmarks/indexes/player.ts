// Measures one side in a process of its own: `player.js SIDE SIZE BUDGET_MS`.
import { readExtent } from '../framework/bench.ts';
import { measure } from './measure.ts';
import { SIDES } from './sides.ts';

const [side = '', ...extent] = process.argv.slice(2);
console.log(JSON.stringify({ figures: await measure(SIDES[side]!, readExtent(extent)) }));
