import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Timer } from '../../../src/runtime/index.ts';
import type { WatchedLoop } from '../../../src/runtime/node/stall-watch.ts';
import { StallWatch } from '../../../src/runtime/node/stall-watch.ts';

/** An event loop whose turns a test makes, with a watch on it. */
class Loop implements WatchedLoop {
  readonly watch = new StallWatch(this);
  readonly stalls: number[] = [];
  readonly counts = { immediates: 0, timers: 0 };
  readonly listener = (beganAt: number, endedAt: number): void => {
    this.stalls.push(endedAt - beganAt);
  };
  pending: { readonly dueAt: number; readonly run: () => void } | null = null;
  #now = 0;
  #idleMs = 0;

  constructor() {
    this.watch.add(this.listener);
  }

  now(): number {
    return this.#now;
  }

  idleMs(): number {
    return this.#idleMs;
  }

  afterTurn(run: () => void): Timer {
    this.counts.immediates += 1;
    return this.#set(0, run);
  }

  after(delayMs: number, run: () => void): Timer {
    this.counts.timers += 1;
    return this.#set(this.#now + delayMs, run);
  }

  pass(waitMs: number, workMs: number): void {
    this.#idleMs += waitMs;
    this.#now += waitMs + workMs;
  }

  turns(count: number, waitMs: number, workMs: number): void {
    for (let turn = 0; turn < count; turn += 1) {
      this.pass(waitMs, workMs);
      if (this.pending !== null && this.pending.dueAt <= this.#now) this.pending.run();
    }
  }

  #set(dueAt: number, run: () => void): Timer {
    this.pending = { dueAt, run };
    return { cancel: () => (this.pending = null) };
  }
}

test('a quiet loop is watched without a timer, and its first stall is measured in full', () => {
  const loop = new Loop();
  loop.turns(500, 1_000, 99);
  assert.equal(loop.counts.timers, 0);
  loop.turns(1, 700, 500);
  loop.turns(2, 200, 1);
  loop.turns(1, 700, 100);
  assert.deepEqual(loop.stalls, [500, 100]);
});

test('a stall is reported once, before the next timer runs', () => {
  const loop = new Loop();
  loop.pass(500, 600);
  loop.watch.beforeTimer(1_000, loop.now());
  assert.deepEqual(loop.stalls, [600]);
  loop.turns(5, 200, 1);
  assert.deepEqual(loop.stalls, [600]);
});

test('a process that was frozen while it waited shows by a late timer', () => {
  const loop = new Loop();
  loop.pass(5_000, 0);
  loop.watch.beforeTimer(1_000, loop.now());
  assert.deepEqual(loop.stalls, [4_000]);
});

test('a busy loop costs five timers a second instead of an immediate for each turn', () => {
  const loop = new Loop();
  loop.turns(10_000, 0, 1);
  assert.deepEqual(loop.counts, { immediates: 64, timers: 50 });
  assert.deepEqual(loop.stalls, []);
  loop.turns(1, 0, 600);
  assert.equal(loop.stalls.length, 1);
});

test('a loop whose turns are all long does not lose all of its time', () => {
  const loop = new Loop();
  loop.turns(100, 0, 400);
  const lostMs = loop.stalls.reduce((sum, stallMs) => sum + stallMs);
  assert.equal(lostMs, 400 + 99 * 200);
});

test('nothing stays pending after the last listener', () => {
  const loop = new Loop();
  loop.watch.delete(loop.listener);
  assert.equal(loop.pending, null);
});
