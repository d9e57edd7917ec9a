import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Keyspace } from '../../../src/codec/index.ts';
import { asKeyspace, keepBytes } from '../../../src/codec/index.ts';
import { addChecksum, emptyChecksum } from '../../../src/networkdb/store/checksums.ts';
import type { EntryVersion, OwnerGroup, StoredEntry } from '../../../src/networkdb/store/entry.ts';
import { isReplicated } from '../../../src/networkdb/store/entry.ts';
import { keyspaceOf } from '../../../src/networkdb/store/keyspaces.ts';
import { EntryStore } from '../../../src/networkdb/store/store.ts';
import { readBytes } from '../../../src/networkdb/replica/watch/change.ts';
import { TableSnapshot } from '../../../src/networkdb/tables/table-snapshot.ts';
import { randomBelow, SeededRandom, SliceScheduler } from '../../../src/runtime/index.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';
import { encode } from '../../../testkit/peers/fake-membership.ts';
import { PLAIN } from '../../../testkit/plain-write.ts';

/*
 * The indexes must agree after any order of writes, removals and departures.
 */

type Write = Omit<EntryVersion, 'owner'>;

const write = (time: number, isDeleted = false): Write => ({
  ...PLAIN,
  time,
  isDeleted,
  value: keepBytes(encode(`${time}`)),
});

const put = (
  store: EntryStore,
  group: OwnerGroup,
  [table, key]: readonly [string, string],
  version: Write,
): StoredEntry => store.put(group, { table, key }, version, 0);

function keys(store: EntryStore, filter: { keyspace?: Keyspace; table?: string } = {}): string[] {
  return store
    .snapshot(filter)
    .flatMap(({ keyspace, table, entries }) =>
      [...entries.range()].map(({ key }) => `${keyspace}/${table}/${key}`),
    );
}

test('entries are ordered by keyspace, table and key bytes, and filters match whole names', () => {
  const store = new EntryStore();
  for (const network of ['n10', 'n1', '😀', '\uffff']) {
    const group = store.group(asKeyspace(network), 'a', 'present');
    for (const table of ['t2', 't']) put(store, group, [table, 'k'], write(1));
  }
  assert.deepEqual(keys(store), [
    'n1/t/k',
    'n1/t2/k',
    'n10/t/k',
    'n10/t2/k',
    '\uffff/t/k',
    '\uffff/t2/k',
    '😀/t/k',
    '😀/t2/k',
  ]);
  assert.deepEqual(keys(store, { keyspace: asKeyspace('n1') }), ['n1/t/k', 'n1/t2/k']);
  assert.deepEqual(keys(store, { table: 't' }), ['n1/t/k', 'n10/t/k', '\uffff/t/k', '😀/t/k']);
  assert.deepEqual(keys(store, { keyspace: asKeyspace('n10'), table: 't2' }), ['n10/t2/k']);
  assert.deepEqual(keys(store, { keyspace: asKeyspace('none') }), []);
});

test('replacing the only entry of a group keeps the group', () => {
  const store = new EntryStore();
  const group = store.group(asKeyspace('n'), 'a', 'present');
  put(store, group, ['t', 'k'], write(1));
  put(store, store.group(asKeyspace('n'), 'a', 'present'), ['t', 'k'], write(2, true));
  assert.equal(store.counts().entries, 1);
  assert.equal(store.findGroup(asKeyspace('n'), 'a'), group);
  assert.deepEqual(store.counts(), { entries: 1, tombstones: 1, hidden: 0 });
});

test('a replaced entry leaves the group of its former owner', () => {
  const store = new EntryStore();
  put(store, store.group(asKeyspace('n'), 'a', 'present'), ['t', 'k'], write(1));
  put(store, store.group(asKeyspace('n'), 'b', 'present'), ['t', 'k'], write(2));
  assert.equal(store.findGroup(asKeyspace('n'), 'a'), undefined);
  assert.equal(store.counts().entries, 1);
  assert.equal(store.get(asKeyspace('n'), 't', 'k')?.owner, 'b');
});

test('a retired group disappears immediately and its memory is freed incrementally', () => {
  const store = new EntryStore();
  const leaver = store.group(asKeyspace('n'), 'a', 'present');
  for (let i = 0; i < 300; i += 1) put(store, leaver, ['t', `k${i}`], write(i));
  put(store, store.group(asKeyspace('n'), 'b', 'present'), ['t', 'mine'], write(1));
  store.setState(leaver, 'gone');
  assert.equal(store.counts().entries, 1);
  assert.equal(store.occupied, 301);
  assert.equal(store.get(asKeyspace('n'), 't', 'k5'), undefined);
  assert.deepEqual(
    [...new TableSnapshot(store, asKeyspace('n'), 't', readBytes).entries()].map(
      (entry) => entry.key,
    ),
    ['mine'],
  );
  // The owner comes back and writes while the sweep is under way.
  const sweep = store.sweep();
  for (let i = 0; i < 100; i += 1) sweep.next();
  assert.equal(store.occupied, 201);
  put(store, store.group(asKeyspace('n'), 'a', 'present'), ['t', 'k299'], write(1_000));
  assert.equal([...sweep].length, 199);
  assert.equal(store.occupied, 2);
  assert.equal(store.get(asKeyspace('n'), 't', 'k299')?.time, 1_000);
  assert.deepEqual(keys(store), ['n/t/k299', 'n/t/mine']);
});

test('empty tables and networks leave nothing behind', () => {
  const store = new EntryStore();
  const entry = put(store, store.group(asKeyspace('n'), 'a', 'present'), ['t', 'k'], write(1));
  store.remove(entry);
  store.remove(entry);
  assert.equal(store.counts().entries, 0);
  assert.deepEqual(store.snapshot({}), []);
  assert.deepEqual(store.snapshot({ table: 't' }), []);
  assert.deepEqual(store.groupsOf(asKeyspace('n')), []);
  assert.equal(store.has(asKeyspace('n')), false);
  assert.equal(store.occupied, 0, 'the second removal has freed no room');
});

test('a group is no longer present once its last entry is removed', () => {
  const store = new EntryStore();
  const entry = put(store, store.group(asKeyspace('n'), 'a', 'present'), ['t', 'k'], write(1));
  put(store, store.group(asKeyspace('n'), 'b', 'present'), ['t', 'other'], write(1));
  const before = store.presentGroups(asKeyspace('n'));
  store.remove(entry);
  assert.equal(store.presentGroups(asKeyspace('n')).size, 1);
  assert.equal(before.size, 2, 'an earlier snapshot is unchanged');
});

test('a watcher hears of the restored entries, then of writes and removals, but not of a sweep', () => {
  const [store, heard] = [new EntryStore(), [] as string[]];
  put(store, store.group(keyspaceOf('n', 'network'), 'a', 'present'), ['t', 'saved'], write(1));
  store.watch({
    stored: ({ key }) => heard.push(`+${key}`),
    removed: ({ key }) => heard.push(`-${key}`),
  });
  const group = store.group(asKeyspace('n'), 'a', 'present');
  put(store, group, ['t', 'swept'], write(2));
  store.remove(put(store, group, ['t', 'removed'], write(3)));
  store.setState(group, 'gone');
  assert.equal([...store.sweep()].length, 1);
  assert.deepEqual(heard, ['+saved', '+swept', '+removed', '-removed']);
  assert.equal(store.putCount, 3);
});

test('the memory of every departed owner is freed, not only that of the first', () => {
  const clock = new VirtualClock();
  const store = new EntryStore(new SliceScheduler(clock));
  for (const owner of ['a', 'b']) {
    const group = store.group(asKeyspace('n'), owner, 'present');
    put(store, group, ['t', owner], write(1));
    store.setState(group, 'gone');
    clock.runFor(100);
    assert.equal(store.occupied, 0);
  }
});

test('the bytes of a deleted entry count as ended until its tombstone is removed', () => {
  const store = new EntryStore();
  const group = store.group(asKeyspace('n'), 'a', 'present');
  const tombstone = put(store, group, ['t', 'key'], {
    ...PLAIN,
    time: 1,
    isDeleted: true,
    value: '',
  });
  assert.deepEqual([store.bytes.live, store.bytes.ended], [0, 3]);
  store.remove(tombstone);
  assert.equal(store.bytes.ended, 0);
});

test('an entry that is stored with a time to be reaped keeps that time', () => {
  const store = new EntryStore();
  const group = store.group(asKeyspace('n'), 'a', 'hidden');
  assert.equal(store.put(group, { table: 't', key: 'k' }, write(1), 5_000).expiresAt, 5_000);
});

test('lasting entries are listed by owner and time, as they were when the list was asked for', () => {
  const store = new EntryStore();
  const keyspace = keyspaceOf('n', 'network');
  const groupOf = (owner: string): OwnerGroup => store.group(keyspace, owner, 'present');
  put(store, groupOf('a'), ['t', 'z'], write(1));
  put(store, groupOf('b'), ['t', 'y'], write(2));
  put(store, groupOf('a'), ['s', 'x'], write(3, true));
  put(store, store.group(asKeyspace('n'), 'a', 'present'), ['t', 'owned'], write(4));
  const entries = store.lastingEntries();
  put(store, groupOf('b'), ['t', 'z'], write(5));
  assert.deepEqual(
    Array.from(entries, ({ time }) => time),
    [1, 3, 2],
  );
});

test("a keyspace's checksum is that of its replicated entries, after any order of changes", () => {
  const store = new EntryStore();
  const keyspace = asKeyspace('n');
  const random = new SeededRandom(1);
  const any = <T>(items: readonly T[]): T => items[randomBelow(random, items.length)] as T;
  for (let time = 1; time <= 300; time += 1) {
    const group = store.group(keyspace, any(['a', 'b', 'c']), 'present');
    const address = { table: 't', key: `k${randomBelow(random, 12)}` };
    const isDeleted = any([true, false]);
    const entry = store.put(
      group,
      address,
      write(time, isDeleted),
      isDeleted ? time + any([1, 30]) : 0,
    );
    if (time % 5 === 0)
      store.setState(group, any(['present', 'present', 'kept', 'hidden', 'gone']));
    if (time % 7 === 0) store.remove(entry);
    if (time % 3 === 0) for (const it of store.tombstones.nearExpiry(time + 10)) store.uncount(it);
    const expected = emptyChecksum();
    for (const { entries } of store.snapshot({ keyspace }))
      for (const it of entries.range())
        if (it.isCounted && isReplicated(it.group)) addChecksum(expected, it);
    assert.deepEqual(store.checksumOf(keyspace), expected, `at ${time}`);
  }
});
