// Which local writes are refused, and what the others store and send.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { withDeadline } from '../../../../src/networkdb/store/deadlines.ts';
import type { EntryLocation, StoredEntry } from '../../../../src/networkdb/store/entry.ts';
import { keyspaceOf } from '../../../../src/networkdb/store/keyspaces.ts';
import { DEFAULT_TABLES_OPTIONS } from '../../../../testkit/default-options.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { BareRouter, LARGE, locationOf } from '../spread/bare-router.ts';

const OWNED = locationOf('k');
const LASTING = { ...OWNED, keyspace: keyspaceOf('prod', 'network') };
const EXPIRING = { ...OWNED, keyspace: keyspaceOf('prod', 'network', true) };
const VALUE = Uint8Array.of(1);

const heldAt = (
  { state }: BareRouter,
  { keyspace, table, key }: EntryLocation,
): StoredEntry | undefined => state.store.get(keyspace, table, key);

test('a node that has left its cluster or is not on the network refuses writes', () => {
  const { writer, state } = new BareRouter();
  const elsewhere = { ...OWNED, keyspace: keyspaceOf('other', 'owner') };
  assert.throws(() => writer.set(elsewhere, VALUE), { code: 'ERR_NETWORK_NOT_JOINED' });
  state.life.beginLeave();
  assert.throws(() => writer.set(OWNED, VALUE), { code: 'ERR_LEFT' });
});

test('beside Go, a table whose name has a slash is refused at every write', () => {
  const { writer } = new BareRouter({ allowSlash: false });
  writer.set(OWNED, VALUE);
  for (let tries = 0; tries < 2; tries += 1)
    assert.throws(() => writer.set({ ...OWNED, table: 'a/b' }, VALUE), {
      code: 'ERR_NAME_INVALID',
    });
});

test('the check before an import refuses the same sizes as a write does', () => {
  const limits = { ...DEFAULT_TABLES_OPTIONS.limits, maxValueBytes: LARGE };
  for (const [oversize, fits, tooLarge] of [
    ['reliable', LARGE, LARGE + 1],
    ['reject', 1_000, LARGE],
  ] as const) {
    const { writer } = new BareRouter({ oversize, limits });
    for (const call of ['checkSize', 'set'] as const) {
      writer[call](LASTING, new Uint8Array(fits));
      assert.throws(() => writer[call](LASTING, new Uint8Array(tooLarge)), {
        code: 'ERR_VALUE_TOO_LARGE',
      });
    }
  }
});

test('only lasting writes carry a serial number, and only those that do not expire can be blind', () => {
  const node = new BareRouter();
  Object.assign(node.state.attachments.requireJoined('prod'), { hasMetPeers: false });
  const marks = [OWNED, LASTING, EXPIRING].map((location) => {
    node.writer.set(location, withDeadline(VALUE, node.state.expiry.now() + 1_000));
    const { serial, history } = heldAt(node, location) ?? PLAIN;
    return { hasSerial: serial > 0, isBlind: history.seenBefore > 0 };
  });
  assert.deepEqual(marks, [
    { hasSerial: false, isBlind: false },
    { hasSerial: true, isBlind: true },
    { hasSerial: true, isBlind: false },
  ]);
});

test("a write beats the version that an operator names, also if this node's clock has no date", () => {
  const node = new BareRouter();
  Object.assign(node.clock, { wallTime: undefined });
  const after = node.state.tableClock.time + 1_000;
  node.writer.rewrite(LASTING, { isDeleted: false, value: 'v', after });
  assert.ok((heldAt(node, LASTING)?.time ?? 0) > after);
});

test('a repeated delete is stored and sent with the least time that beats the returned entry', () => {
  const node = new BareRouter({}, ['a']);
  node.writer.supersede(
    LASTING,
    { ...PLAIN, time: 7, owner: 'a', isDeleted: false, value: 'v' },
    { isDeleted: true, value: '' },
  );
  const { time, isDeleted } = heldAt(node, LASTING) ?? {};
  assert.deepEqual([time, isDeleted, node.waysOf('k')], [8, true, ['packets']]);
});
