import assert from 'node:assert/strict';

import type { VirtualClock } from '../../src/simulator/index.ts';

/** Runs until the condition holds. Rejects on timeout. */
export type Run = (condition: () => boolean) => Promise<void>;

const REAL_BOUND_MS = 10_000;
const VIRTUAL_BOUND_MS = 120_000;

/** Polls the condition in real time. */
export const runReal: Run = async (condition) => {
  const end = performance.now() + REAL_BOUND_MS;
  while (!condition()) {
    assert.ok(performance.now() < end, `timed out after ${REAL_BOUND_MS} ms: ${String(condition)}`);
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
};

/** Yields to the event loop long enough to deliver pending loopback traffic. */
export async function settleReal(): Promise<void> {
  for (let turn = 0; turn < 50; turn += 1) await new Promise((resolve) => setImmediate(resolve));
}

/** Moves virtual time. */
export function runVirtual(clock: VirtualClock): Run {
  return async (condition) => {
    const isReached = clock.runUntil(condition, VIRTUAL_BOUND_MS);
    assert.ok(isReached, `timed out after ${VIRTUAL_BOUND_MS} virtual ms: ${String(condition)}`);
  };
}
