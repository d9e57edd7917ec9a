import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Reassertions } from '../../../../src/networkdb/replication/conflicts/reassertions.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { IdleMember } from '../flush/idle-member.ts';
import { at } from './two-members.ts';

/** Rewrites that are due after a second, and then wait until the test gives them their slice. */
function planner() {
  const { clock, engine } = new IdleMember();
  const due: Iterable<number>[] = [];
  const written: string[] = [];
  const slices = { run: (steps: Iterable<number>) => due.push(steps) };
  const writer = {
    rewrite: ({ key }: { key: string }, { time }: { time: number }) =>
      written.push(`${key} ${time}`),
  };
  const rewrites = new Reassertions({ ...engine.state, slices: slices as never }, writer as never);
  const plan = (key: string, time: number, value = new Uint8Array(1)): void => {
    const mine = { ...PLAIN, owner: 'self', time, isDeleted: false, value };
    engine.state.replica.write(at(key), { ...mine, value: 'stored' }, 0, 'local');
    rewrites.plan({ address: at(key), mine, delayMs: 1_000, isNeeded: () => true });
  };
  const runAll = (): string[] => {
    clock.runFor(1_000);
    for (const steps of due.splice(0)) Array.from(steps);
    return written.splice(0);
  };
  return { clock, engine, plan, runAll };
}

test('a key that is in conflict again and again keeps one timer, and only its latest value is rewritten', () => {
  const { clock, plan, runAll } = planner();
  plan('k', 1);
  const timers = clock.pendingCount;
  for (let time = 2; time <= 10; time += 1) plan('k', time);
  assert.equal(clock.pendingCount, timers);
  assert.deepEqual(runAll(), ['k 10']);
});

test('a rewrite that waits for its slice is dropped if a later one of the key is planned', () => {
  const { clock, plan, runAll } = planner();
  plan('k', 1);
  clock.runFor(1_000);
  plan('k', 2);
  assert.deepEqual(runAll(), ['k 2']);
});

test('waiting rewrites hold at most 8 MiB of values, and free that room when they have run', () => {
  const { engine, plan, runAll } = planner();
  const value = new Uint8Array(4 * 1_048_576);
  for (const key of ['a', 'b', 'c']) plan(key, 1, value);
  assert.equal(engine.stats().counters['tables.rewrites.skipped'], 1);
  assert.deepEqual(runAll(), ['a 1', 'b 1']);
  plan('c', 2, value);
  assert.deepEqual(runAll(), ['c 2']);
});
