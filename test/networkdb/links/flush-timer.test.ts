// How often links write for the table writes and acknowledgements of one turn.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { FlushTimer } from '../../../src/networkdb/links/flush-timer.ts';
import { VirtualClock } from '../../../src/simulator/time/clock.ts';

/** A timer, and the number of items in each of its writes. */
class Writes {
  readonly clock = new VirtualClock();
  readonly sizes: number[] = [];
  #queued = 0;
  readonly timer = new FlushTimer(this.clock, () => {
    this.sizes.push(this.#queued);
    this.#queued = 0;
  });

  /** Queues items from separate callbacks, between which promises settle. */
  async queue(count: number): Promise<void> {
    for (let at = 0; at < count; at += 1) {
      this.#queued += 1;
      this.timer.requestOncePerTurn();
      await Promise.resolve();
    }
  }
}

// @shows saving-15
test('a lone write leaves at once, and a node under load writes once in each turn', async () => {
  const writes = new Writes();
  for (const count of [1, 5, 5, 5, 0]) {
    await writes.queue(count);
    writes.clock.runNext();
  }
  await writes.queue(1);
  assert.deepEqual(writes.sizes, [1, 1, 4, 5, 5, 1]);
});

test('the answer to a call does not wait for the end of the turn, and takes the waiting writes along', async () => {
  const writes = new Writes();
  await writes.queue(3);
  writes.timer.expectAnswer();
  writes.timer.request();
  await Promise.resolve();
  assert.deepEqual(writes.sizes, [1, 2]);
  writes.clock.runFor(1);
  assert.deepEqual(writes.sizes, [1, 2]);
});

test('a postponed write follows what was scheduled before, unless its caller cannot wait', async () => {
  const writes = new Writes();
  void writes.queue(1);
  writes.clock.afterPendingInput(() => writes.sizes.push(0));
  writes.timer.postpone();
  await Promise.resolve();
  writes.clock.runFor(1);
  assert.deepEqual(writes.sizes, [0, 1]);
  void writes.queue(1);
  writes.timer.postpone();
  writes.timer.writeInMicrotask();
  await Promise.resolve();
  assert.deepEqual(writes.sizes, [0, 1, 1]);
});

test('in real time, a burst after a pause takes three writes', async () => {
  const writes = new Writes();
  Object.assign(writes.clock, { afterTurn: writes.clock.afterPendingInput.bind(writes.clock) });
  await writes.queue(5);
  writes.clock.runFor(1);
  assert.deepEqual(writes.sizes, [1, 1, 3]);
});
