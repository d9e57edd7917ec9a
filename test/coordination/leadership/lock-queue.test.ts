import assert from 'node:assert/strict';
import { Readable } from 'node:stream';

import { LockQueue } from '../../../src/coordination/leadership/lock-queue.ts';
import { Tasks } from '../../../src/coordination/leadership/tasks.ts';
import { nodeClock } from '../../../src/runtime/node/index.ts';
import { collectGarbage } from '../../support/garbage.ts';
import { slow } from '../../support/slow.ts';

slow('a store keeps nothing of a lock for which no call waits', async () => {
  const queue = new LockQueue(new Tasks(), nodeClock());
  const { signal } = new AbortController();
  const lock = async (name: string): Promise<void> => {
    for await (const term of queue.inTurn(name, signal, Readable.from([1]))) assert.equal(term, 1);
  };
  const heapBytes = (): number => {
    collectGarbage();
    return process.memoryUsage().heapUsed;
  };
  const before = heapBytes();
  // The names take 30 MB together, so that keeping them would stand out from the noise of the heap.
  for (let at = 0; at < 300; at += 1) await lock(Buffer.alloc(100_000 + at, 'x').toString());
  const grownBytes = heapBytes() - before;
  assert.ok(grownBytes < 15e6, `${grownBytes} bytes`);
  // Using the lines here keeps them from being collected as a whole.
  await lock('last');
});
