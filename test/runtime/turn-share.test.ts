import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Clock } from '../../src/runtime/index.ts';
import { Feed, FeedIterator, SliceScheduler } from '../../src/runtime/index.ts';
import { TurnShare } from '../../src/runtime/time/turn-share.ts';

/** An event loop on which the application and each item take a known time. */
class Loop implements Clock {
  #now = 0;
  #waiting: (() => void)[] = [];
  readonly #share = new TurnShare();

  now(): number {
    return this.#now;
  }

  schedule(): never {
    throw new Error('long work needs no timer');
  }

  afterPendingInput(run: () => void) {
    const yieldedAt = this.#now;
    this.#waiting.push(() => {
      this.#share.resumed(yieldedAt, this.#now);
      run();
    });
    return { cancel: () => undefined };
  }

  hasSpareTime(): boolean {
    return this.#share.hasSpareTime(this.#now);
  }

  /** Handles an item in 1/128 ms, so that a slice takes 1 ms. */
  work(): number {
    this.#now += 1 / 128;
    return 1;
  }

  /** @returns the time that the library took in this turn */
  async turn(applicationMs: number): Promise<number> {
    const startedAt = (this.#now += applicationMs);
    for (const run of this.#waiting.splice(0)) run();
    await new Promise(setImmediate);
    return this.#now - startedAt;
  }

  endlessJob(): SliceScheduler {
    const slices = new SliceScheduler(this);
    slices.run({ next: () => ({ value: this.work() }) });
    return slices;
  }
}

test('a job takes one slice on an idle loop, half of its wait on a busy one, and 20 ms at most', async () => {
  const loop = new Loop();
  loop.endlessJob();
  const taken: number[] = [];
  for (const applicationMs of [0, 10, 30, 5_000, 0]) taken.push(await loop.turn(applicationMs));
  assert.deepEqual(taken, [1, 1 + 5, 1 + 15, 1 + 20, 1]);
});

test('many jobs on one loop do not earn time by waiting for each other', async () => {
  const loop = new Loop();
  for (let count = 0; count < 10; count += 1) loop.endlessJob();
  for (let turn = 0; turn < 5; turn += 1) assert.equal(await loop.turn(0), 10);
  for (let turn = 0; turn < 5; turn += 1) assert.equal(await loop.turn(20), 10 + 10);
});

test('a brake keeps jobs to one slice a turn until it ends', async () => {
  const loop = new Loop();
  const release = loop.endlessJob().brake();
  assert.equal(await loop.turn(20), 1);
  release();
  assert.equal(await loop.turn(20), 11);
});

test('a reader with a backlog gets its share too', async () => {
  const loop = new Loop();
  class Endless extends Feed<number> {
    bufferedCount = Infinity;
    take = (): number => loop.work();
    clear = (): void => undefined;
  }
  const items = new FeedIterator(new Endless(), undefined, loop);
  void (async () => {
    while ((await items.next()).done !== true);
  })();
  await loop.turn(0);
  assert.deepEqual([await loop.turn(0), await loop.turn(20)], [1, 11]);
  await items.return();
});
