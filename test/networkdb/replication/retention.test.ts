import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../src/codec/index.ts';
import type { TableContext } from '../../../src/networkdb/replica/context.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';
import { DEFAULT_TABLES_OPTIONS } from '../../../testkit/default-options.ts';
import { idleEngine } from '../../../testkit/peers/fake-membership.ts';
import { PLAIN } from '../../../testkit/plain-write.ts';
import { slow } from '../../support/slow.ts';

/*
 * Retention of departed nodes and networks, measured in reaper ticks.
 */

const TICK_MS = DEFAULT_TABLES_OPTIONS.reapPeriodMs;

function setUp(): { state: TableContext; tickFor: (ms: number) => void } {
  const clock = new VirtualClock();
  const { state, reaper } = idleEngine(clock);
  for (const [i, name] of ['self', 'a'].entries()) {
    const address = { host: `10.0.0.${i}`, port: 7946 };
    state.replica.admit({ name, address, metadata: new Uint8Array(0) });
  }
  const tickFor = (ms: number): void => {
    for (let passed = 0; passed < ms; passed += TICK_MS) reaper.tick();
    clock.runFor(0);
  };
  return { state, tickFor };
}

slow('a failed or left node and its attachments are reaped after a day', () => {
  for (const how of ['fail', 'depart'] as const) {
    const { state, tickFor } = setUp();
    state.replica.attach('a', 'n', 1);
    const record = state.nodes.get('a');
    assert.ok(record);
    record.isMember = false;
    state.replica[how](record);
    // A failed node keeps its attachments in case it returns.
    assert.equal(state.attachments.peer('a', 'n') !== undefined, how === 'fail');
    tickFor(86_400_000 - TICK_MS);
    assert.equal(state.nodes.get('a'), record);
    tickFor(TICK_MS);
    assert.equal(state.nodes.get('a'), undefined);
    assert.equal(state.attachments.peer('a', 'n'), undefined);
  }
});

slow('node retention counts from the latest failure', () => {
  const { state, tickFor } = setUp();
  const record = state.nodes.get('a');
  assert.ok(record);
  state.replica.fail(record);
  tickFor(80_000_000);
  state.replica.activate(record);
  state.replica.show(record.name);
  tickFor(10_000_000);
  state.replica.fail(record);
  tickFor(80_000_000);
  assert.equal(state.nodes.get('a'), record);
});

test('a left attachment is kept longer than any entry that it guards against', () => {
  const { state, tickFor } = setUp();
  state.replica.attach('a', 'n', 1);
  state.replica.detach('a', 'n', 2);
  tickFor(1_825_000 - TICK_MS);
  assert.equal(state.attachments.peer('a', 'n')?.isLeaving, true);
  tickFor(TICK_MS);
  assert.equal(state.attachments.peer('a', 'n'), undefined);
});

test('a network that the local node left is reaped completely', () => {
  const { state, tickFor } = setUp();
  const attachment = {
    network: 'n',
    time: 1,
    isLeaving: true,
    isSynced: true,
    hasFetched: true,
    hasMetPeers: false,
    joinTime: 1,
    copy: { name: 'joining', worth: 'none', mark: undefined, origin: {} } as const,
  };
  state.attachments.setOwn({ ...attachment, expiresAt: state.countdown.after(1_825_000) });
  const address = { keyspace: asKeyspace('n'), table: 't', key: 'k' };
  const version = { ...PLAIN, time: 1, owner: 'self', isDeleted: true, value: new Uint8Array(1) };
  state.replica.write(address, version, state.countdown.after(10_000_000), 'local');
  tickFor(1_825_000 - TICK_MS);
  assert.equal(state.store.counts().entries, 1);
  tickFor(TICK_MS);
  assert.equal(state.store.counts().entries, 0);
  assert.equal(state.attachments.own('n'), undefined);
});
