// Size and time limits for events that are buffered until their owner is known.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { EARLY_EVENT_MS } from '../../../../src/networkdb/replication/inbound/early-events.ts';
import { VirtualClock } from '../../../../src/simulator/index.ts';
import { idleEngine } from '../../../../testkit/peers/fake-membership.ts';

const MB = 1_000_000;

function bench() {
  const clock = new VirtualClock();
  const engine = idleEngine(clock);
  const events = engine.early;
  const keep = (node: string, bytes: number): void => {
    events.keep({ node, network: 'prod', inner: new Uint8Array(bytes) });
  };
  const state = (): object => ({
    kept: events.size,
    dropped: engine.state.counters.get('tables.early.dropped'),
  });
  return { clock, events, keep, state };
}

test('early events are bounded in bytes, including owner names', () => {
  const { clock, events, keep, state } = bench();
  for (let i = 0; i < 20; i += 1) keep('other', MB);
  assert.deepEqual(state(), { kept: 8, dropped: 12 });
  keep('o'.repeat(4 * MB), MB);
  assert.deepEqual(state(), { kept: 4, dropped: 17 });
  keep('other', 9 * MB);
  assert.deepEqual(state(), { kept: 4, dropped: 18 }, 'one that is too large by itself');
  assert.equal(events.take('other', 'prod').length, 3);
  for (let i = 0; i < 3; i += 1) keep('third', MB);
  assert.deepEqual(state(), { kept: 4, dropped: 18 }, 'what was taken leaves room');
  clock.runFor(EARLY_EVENT_MS + 1);
  assert.deepEqual(state(), { kept: 0, dropped: 22 });
});
