import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../src/codec/index.ts';
import { OwnerGroup, Tombstone } from '../../../src/networkdb/store/entry.ts';
import { ExpiringTombstones } from '../../../src/networkdb/store/expiring-tombstones.ts';
import { PLAIN } from '../../../testkit/plain-write.ts';

const group = new OwnerGroup(asKeyspace('n'), 'a', 'present');
const entryOf = (key: string): Tombstone =>
  new Tombstone(1, group, { table: 't', key }, { ...PLAIN, time: 1, isDeleted: true, value: '' });

/** Deletes a tombstone. @returns whether it was there */
function remove(list: ExpiringTombstones, entry: Tombstone): boolean {
  const { size } = list;
  list.delete(entry);
  return list.size < size;
}

/** Deletes and returns all tombstones. */
function drain(list: ExpiringTombstones): Tombstone[] {
  const all: Tombstone[] = [];
  for (let entry = list.first; entry !== undefined; entry = list.first) {
    assert.ok(remove(list, entry));
    all.push(entry);
  }
  return all;
}

function listOf(count: number): {
  readonly list: ExpiringTombstones;
  readonly entries: Tombstone[];
} {
  const list = new ExpiringTombstones();
  const entries = Array.from({ length: count }, (_, at) => entryOf(`${at}`));
  for (const entry of entries) list.add(entry);
  return { list, entries };
}

test('deleting an entry at any position succeeds once and keeps the others', () => {
  for (const at of [0, 2, 4]) {
    const { list, entries } = listOf(5);
    const entry = entries[at] as Tombstone;
    assert.equal(remove(list, entry), true);
    assert.equal(remove(list, entry), false);
    assert.equal(list.size, 4);
    assert.deepEqual(new Set(drain(list)), new Set(entries.toSpliced(at, 1)));
    assert.equal(list.size, 0);
  }
});

test('iteration visits every remaining entry despite concurrent deletes and adds', () => {
  const { list, entries } = listOf(100);
  const met = new Set<Tombstone>();
  for (const entry of list.between(0, 1)) {
    met.add(entry);
    const at = Number(entry.key);
    if (at % 3 === 0) list.delete(entry);
    if (at % 10 === 5) list.delete(entries[(at * 7) % 100] as Tombstone);
    if (at % 20 === 0) list.add(entryOf('late'));
  }
  const stayed = drain(list).filter(({ key }) => key !== 'late');
  assert.ok(stayed.length > 30 && stayed.length < 70);
  for (const entry of stayed) assert.ok(met.has(entry), entry.key);
  assert.equal(list.size, 0);
});

test('an entry from another list is not deleted', () => {
  const { list } = listOf(3);
  const { list: other, entries } = listOf(3);
  assert.equal(remove(list, entries[1] as Tombstone), false);
  assert.equal(remove(list, entryOf('1')), false);
  assert.equal(list.size + other.size, 6);
});

test('iteration visits every remaining entry for any pattern of deletes and adds', () => {
  for (let step = 1; step < 7; step += 1) {
    const { list, entries } = listOf(60);
    const gone = new Set<Tombstone>();
    const met = new Set<Tombstone>();
    let at = 0;
    for (const entry of list.between(0, 1)) {
      met.add(entry);
      for (const index of [at * step, 59 - at, at]) {
        const chosen = entries[index];
        if (chosen !== undefined && index % step !== 1 && remove(list, chosen)) gone.add(chosen);
      }
      if (at % 5 === 0) list.add(entryOf(`new ${at}`));
      at += 1;
    }
    for (const entry of entries) assert.ok(gone.has(entry) || met.has(entry), entry.key);
  }
});
