import assert from 'node:assert/strict';
import { test } from 'node:test';

import { EntryList, EntryPages } from '../../../src/networkdb/store/entries/entry-pages.ts';
import type { OwnerGroup } from '../../../src/networkdb/store/entries/entry.ts';
import { StoredEntry } from '../../../src/networkdb/store/entries/entry.ts';

const group: OwnerGroup = {
  network: 'n',
  owner: 'a',
  state: 'present',
  failureCount: 0,
  hiddenUntil: 0,
  entries: new EntryPages(),
  tombstoneCount: 0,
  liveCounts: new Map(),
};
const entryOf = (key: string): StoredEntry =>
  new StoredEntry(group, { table: 't', key }, { time: 1, isDeleted: false, value: '' }, 0);

function listOf(count: number): {
  readonly list: EntryList<StoredEntry>;
  readonly entries: StoredEntry[];
} {
  const list = new EntryList<StoredEntry>();
  const entries = Array.from({ length: count }, (_, at) => entryOf(`${at}`));
  for (const entry of entries) list.add(entry);
  return { list, entries };
}

test('deleting an entry at any position succeeds once and keeps the others', () => {
  for (const at of [0, 2, 4]) {
    const { list, entries } = listOf(5);
    const entry = entries[at] as StoredEntry;
    assert.equal(list.delete(entry), true);
    assert.equal(list.delete(entry), false);
    assert.equal(list.size, 4);
    assert.deepEqual(new Set(list.toArray()), new Set(entries.toSpliced(at, 1)));
    for (const other of list.toArray()) assert.equal(list.delete(other), true);
    assert.equal(list.size, 0);
  }
});

test('iteration visits every remaining entry despite concurrent deletes and adds', () => {
  const { list, entries } = listOf(100);
  const met = new Set<StoredEntry>();
  for (const entry of list) {
    met.add(entry);
    const at = Number(entry.key);
    if (at % 3 === 0) list.delete(entry);
    if (at % 10 === 5) list.delete(entries[(at * 7) % 100] as StoredEntry);
    if (at % 20 === 0) list.add(entryOf('late'));
  }
  const stayed = list.toArray().filter(({ key }) => key !== 'late');
  assert.ok(stayed.length > 30 && stayed.length < 70);
  for (const entry of stayed) assert.ok(met.has(entry), entry.key);
  for (const entry of list.toArray()) assert.equal(list.delete(entry), true);
  assert.deepEqual(list.toArray(), []);
});

test('an entry from another list is not deleted', () => {
  const { list } = listOf(3);
  const { list: other, entries } = listOf(3);
  assert.equal(list.delete(entries[1] as StoredEntry), false);
  assert.equal(list.delete(entryOf('1')), false);
  assert.equal(list.size + other.size, 6);
});

test('iteration visits every remaining entry for any pattern of deletes and adds', () => {
  for (let step = 1; step < 7; step += 1) {
    const { list, entries } = listOf(60);
    const gone = new Set<StoredEntry>();
    const met = new Set<StoredEntry>();
    let at = 0;
    for (const entry of list) {
      met.add(entry);
      for (const index of [at * step, 59 - at, at]) {
        const chosen = entries[index];
        if (chosen !== undefined && index % step !== 1 && list.delete(chosen)) gone.add(chosen);
      }
      if (at % 5 === 0) list.add(entryOf(`new ${at}`));
      at += 1;
    }
    for (const entry of entries) assert.ok(gone.has(entry) || met.has(entry), entry.key);
  }
});
