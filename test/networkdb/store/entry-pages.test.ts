import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../src/codec/index.ts';
import type { Position } from '../../../src/networkdb/store/entry-pages.ts';
import {
  comparePositions,
  EntryPages,
  FIRST_POSITION,
  LAST_POSITION,
} from '../../../src/networkdb/store/entry-pages.ts';
import { StoredEntry, OwnerGroup, Tombstone } from '../../../src/networkdb/store/entry.ts';
import { addChecksum, hashOf, emptyChecksum } from '../../../src/networkdb/store/checksums.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { PLAIN } from '../../../testkit/plain-write.ts';
import { slow } from '../../support/slow.ts';

const group = new OwnerGroup(asKeyspace('n'), 'a', 'present');

function entryAt(time: number, key: string, isDeleted = false): StoredEntry {
  const version = { ...PLAIN, time, isDeleted, value: `value of ${key}` };
  const address = { table: 't', key };
  return isDeleted
    ? new Tombstone(1, group, address, version)
    : new StoredEntry(group, address, version);
}

function assertHolds(pages: EntryPages<StoredEntry>, expected: ReadonlySet<StoredEntry>): void {
  assert.equal(pages.size, expected.size);
  assert.deepEqual(new Set(pages.toArray()), expected);
  assert.deepEqual(new Set(pages), expected);
}

slow('pages track added and deleted entries and the checksum of every range', () => {
  const random = new SeededRandom(3);
  const pages = new EntryPages<StoredEntry>();
  const held = new Set<StoredEntry>();
  for (let step = 0; step < 6_000; step += 1) {
    // The set grows, nearly empties and grows again. Most timestamps are new.
    const grows = step < 2_500 || step > 4_800;
    if (held.size === 0 || randomBelow(random, 10) < (grows ? 8 : 2)) {
      const time = randomBelow(random, 4) === 0 ? randomBelow(random, step + 1) : step;
      const entry = entryAt(time, `k${step}`, step % 7 === 0);
      pages.add(entry);
      held.add(entry);
    } else {
      const entry = [...held][randomBelow(random, held.size)] as StoredEntry;
      if (randomBelow(random, 3) === 0) pages.uncount(entry);
      assert.equal(pages.delete(entry), true);
      assert.equal(pages.delete(entry), false);
      held.delete(entry);
    }
    if (step % 500 !== 0) continue;
    assertHolds(pages, held);
    const positions: Position[] = [FIRST_POSITION, ...held, LAST_POSITION];
    const ends = [0, 1].map(() => positions[randomBelow(random, positions.length)] as Position);
    const [after, upTo] = ends.sort(comparePositions) as [Position, Position];
    const within = [...held].filter(
      (entry) => comparePositions(after, entry) < 0 && comparePositions(entry, upTo) <= 0,
    );
    const checksum = emptyChecksum();
    for (const entry of within) if (entry.isCounted) addChecksum(checksum, entry);
    assert.deepEqual(pages.within({ after, upTo }), { size: within.length, checksum });
    const pieces = [...pages.ends({ after, upTo }, 40)];
    assert.equal(
      pieces.reduce((count, { size }) => count + size, 0),
      within.length,
    );
    for (const [at, piece] of pieces.entries()) {
      assert.ok(piece.size <= 40);
      const before = pieces[at - 1]?.upTo ?? after;
      assert.deepEqual(pages.within({ after: before, upTo: piece.upTo }).checksum, {
        hashA: piece.checksum.hashA,
        hashB: piece.checksum.hashB,
      });
    }
  }
});

test('an entry finds its place whichever page is suggested, even one that has been replaced', () => {
  const random = new SeededRandom(5);
  const pages = new EntryPages<StoredEntry>();
  const suggested: StoredEntry['page'][] = [null];
  for (let step = 0; step < 2_000; step += 1) {
    const entry = entryAt(randomBelow(random, 500), `k${step}`);
    pages.add(entry, suggested[randomBelow(random, suggested.length)]);
    if (!suggested.includes(entry.page)) suggested.push(entry.page);
  }
  const all = pages.toArray();
  assert.equal(all.length, 2_000);
  assert.deepEqual(all, all.toSorted(comparePositions));
});

test('a snapshot keeps its entries and checksums, which include uncounted tombstones, while the pages change', () => {
  const random = new SeededRandom(4);
  const pages = new EntryPages<StoredEntry>();
  const checksumOf = (entries: readonly StoredEntry[]): unknown => {
    const checksum = emptyChecksum();
    for (const entry of entries) addChecksum(checksum, entry);
    return checksum;
  };
  for (let round = 0; round < 20; round += 1) {
    const [snapshot, before] = [pages.snapshot(), pages.toArray()];
    for (let step = 100 * round; step < 100 * (round + 1); step += 1) {
      pages.add(
        entryAt(step % 4 === 1 ? randomBelow(random, step) : step, `${step}`, step % 3 === 0),
      );
      const entry = pages.toArray()[randomBelow(random, pages.size)] as StoredEntry;
      if (step % 2 === 0) pages.uncount(entry);
      else pages.delete(entry);
    }
    assert.deepEqual(
      snapshot.flatMap(({ entries }) => entries.map(({ key }) => key)),
      before.map(({ key }) => key),
    );
    for (const { entries, checksum } of snapshot) assert.deepEqual(checksum, checksumOf(entries));
    const all = pages.toArray();
    assert.deepEqual(
      pages.fullChecksum({ after: all[9] as Position, upTo: LAST_POSITION }),
      checksumOf(all.slice(10)),
    );
  }
});

test('page iteration visits every remaining entry once despite concurrent deletes and adds', () => {
  const pages = new EntryPages<StoredEntry>();
  const entries = Array.from({ length: 2_000 }, (_, at) => entryAt(at, `${at}`));
  for (const entry of entries) pages.add(entry);
  const met: StoredEntry[] = [];
  const gone = new Set<StoredEntry>();
  let at = 0;
  for (const entry of pages) {
    met.push(entry);
    const other = entries[(at * 7) % 2_000] as StoredEntry;
    if (at % 2 === 0 && pages.delete(other)) gone.add(other);
    if (at % 3 === 0) pages.add(entryAt((at * 13) % 2_000, `new ${at}`));
    at += 1;
  }
  assert.equal(new Set(met).size, met.length, 'nothing is met twice');
  const seen = new Set(met);
  for (const entry of entries) assert.ok(gone.has(entry) || seen.has(entry), entry.key);
});

test('thousands of entries with one time and hash are all stored and form a single range', () => {
  const pages = new EntryPages<StoredEntry>();
  const forged = Array.from({ length: 3_000 }, (_, at) =>
    Object.assign(entryAt(5, `${at}`), { hashA: 7 }),
  );
  for (const entry of forged) pages.add(entry);
  assertHolds(pages, new Set(forged));
  for (const most of [10, 1_000]) {
    assert.equal([...pages.ends({ after: FIRST_POSITION, upTo: LAST_POSITION }, most)].length, 1);
  }
  for (const entry of forged) assert.equal(pages.delete(entry), true);
});

test('the hash covers owner, table, key, time, kind and value, but not how the value is stored', () => {
  const one = {
    keyspace: asKeyspace('n'),
    owner: 'a',
    table: 't',
    key: 'k',
    time: 2 ** 40 + 1,
    isDeleted: false,
  };
  const bytes = Uint8Array.from({ length: 700 }, (_, i) => i & 255);
  const changed = bytes.slice();
  changed[699] = 0;
  const hashes = [
    hashOf(one, 'v'),
    hashOf({ ...one, owner: 'b' }, 'v'),
    hashOf({ ...one, owner: 'at', table: '' }, 'v'),
    hashOf({ ...one, key: 'kv' }, ''),
    hashOf({ ...one, time: 1 }, 'v'),
    hashOf({ ...one, isDeleted: true }, 'v'),
    hashOf(one, 'w'),
    hashOf(one, bytes),
    hashOf(one, changed),
  ];
  assert.equal(new Set(hashes.map(({ hashA, hashB }) => `${hashA} ${hashB}`)).size, hashes.length);
  const text = String.fromCharCode(...bytes.subarray(10, 210));
  assert.deepEqual(hashOf(one, text), hashOf(one, bytes.subarray(10, 210)));
});

test('hashes keep their values, because members of different versions compare them', () => {
  const one = {
    keyspace: asKeyspace('n'),
    owner: 'é',
    table: 't',
    key: 'k',
    time: 2 ** 40,
    isDeleted: false,
  };
  const hashes = [
    hashOf(one, 'value'),
    hashOf(one, new Uint8Array(301).fill(9)),
    hashOf(one, new Uint8Array(5)),
    hashOf({ ...one, table: 'u' }, ''),
    hashOf({ ...one, key: 'é😀' }, ''),
  ];
  assert.deepEqual(hashes, [
    { hashA: -69703272, hashB: 1737038496 },
    { hashA: -2037836398, hashB: -1676082648 },
    { hashA: 2024319905, hashB: 1574922088 },
    { hashA: -113415286, hashB: -1601680155 },
    { hashA: -271947167, hashB: 1537169896 },
  ]);
});

test('entries that arrive newest first do not pile up in one page, which every checksum would scan', () => {
  const pages = new EntryPages<StoredEntry>();
  const entries = Array.from({ length: 1_000 }, (_, at) => entryAt(1_000 - at, `k${at}`));
  for (const entry of entries) pages.add(entry);
  const largest = Math.max(...entries.map(({ page }) => page?.entries.length ?? Infinity));
  assert.ok(largest <= 256, `a page has ${largest} entries`);
});
