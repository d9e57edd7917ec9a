import process from 'node:process';

import { checkClients } from './clients.mjs';
import { checkFetch } from './fetch.mjs';
import { closeNodes } from './services.mjs';
import { checkTraces } from './traces.mjs';

/* Calls services by name, on whichever runtime runs this file. BACKENDS is the URL that backends.mjs prints. */

const STUCK_MS = 30_000;

const checks = new Map();
for (const group of [checkFetch, checkClients, checkTraces])
  group((name, play) => checks.set(name, play));

let failed = 0;
for (const [name, play] of checks) {
  let timer;
  const stuck = new Promise((_, reject) => (timer = setTimeout(reject, STUCK_MS, 'it is stuck')));
  await Promise.race([play(), stuck]).catch((error) => {
    failed += 1;
    console.log(`FAILED: ${name}: ${error}`);
  });
  clearTimeout(timer);
}
if (failed > 0) process.exit(1);
await closeNodes();
console.log(`${checks.size} checks have passed`);
