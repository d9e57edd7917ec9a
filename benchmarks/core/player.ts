import type { Plan } from './play.ts';
import { play } from './play.ts';

/* Plays one run in the network namespace that `main.ts` has made, and prints its figures: `player.js PLAN`. */

console.log(JSON.stringify(await play(JSON.parse(process.argv[2] ?? '') as Plan)));
