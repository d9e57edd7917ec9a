import { parentPort } from 'node:worker_threads';

import { nodeClock } from '../../../src/runtime/node/clock.ts';

/* A worker that blocks its quiet event loop for 120 ms, and posts the lengths of the stalls that its clock reports. */

const clock = nodeClock();
const stalls: number[] = [];
clock.onStall?.((beganAt, endedAt) => stalls.push(endedAt - beganAt));
const distant = clock.schedule(600_000, () => undefined);
Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 120);
await new Promise(setImmediate);
distant.cancel();
parentPort?.postMessage(stalls);
