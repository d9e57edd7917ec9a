import { readExtent } from '../framework/bench.ts';
import { memberlistsOf } from './beside-swim.bench.ts';
import { PACE, playClusters } from './cluster-play.ts';

/* Runs swim's side of the rows in this process: `player.js FOLDER NAME SIZE BUDGET_MS [PARTS]`. */

const [folder = '', , ...extent] = process.argv.slice(2);
const { size, parts } = readExtent(extent);
const figures = await playClusters(memberlistsOf('swim', size, folder), PACE, parts);
process.stdout.write(`${JSON.stringify({ figures })}\n`, () => process.exit());
