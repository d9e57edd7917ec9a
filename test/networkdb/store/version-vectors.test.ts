import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MAX_SERIAL_RANGES } from '../../../src/codec/index.ts';
import { VersionVectors } from '../../../src/networkdb/store/version-vectors.ts';
import { SerialRanges } from '../../../src/networkdb/store/serial-ranges.ts';
import { keyspaceOf } from '../../../src/networkdb/store/keyspaces.ts';
import { hashOf } from '../../../src/networkdb/store/checksums.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { PLAIN } from '../../../testkit/plain-write.ts';
import { slow } from '../../support/slow.ts';

const keyspace = keyspaceOf('n', 'network');

const rangesIn = (versionVectors: VersionVectors): number =>
  versionVectors.list().reduce((sum, { seen }) => sum + Math.max(1, seen.length), 0);

test('ranges hold exactly the numbers that were added, and adjoining ones merge', () => {
  const random = new SeededRandom(1);
  for (let round = 0; round < 30; round += 1) {
    const [ranges, model] = [new SerialRanges(), new Set<number>()];
    for (let step = 0; step < 20; step += 1) {
      const first = 1 + randomBelow(random, 80);
      const last = first + randomBelow(random, 6);
      const { size } = model;
      for (let serial = first; serial <= last; serial += 1) model.add(serial);
      assert.equal(ranges.add(first, last), model.size > size);
    }
    for (let serial = 0; serial < 90; serial += 1)
      assert.equal(ranges.has(serial), model.has(serial));
    assert.equal(
      ranges.ranges.length,
      [...model].filter((serial) => !model.has(serial - 1)).length,
    );
  }
});

test('at the limit of ranges, the table with the most loses its shortest, and doubts their entries', () => {
  const versionVectors = new VersionVectors();
  const judge = (table: string, serial: number): string =>
    versionVectors.judge(
      { keyspace, table, key: 'k' },
      { ...PLAIN, time: 1, owner: 'a', isDeleted: false, value: '', serial },
    );
  versionVectors.adopt([
    { keyspace, table: 'flags', cutoff: 9, seen: [[1, 1]], date: 0 },
    { keyspace, table: 'busy', cutoff: 9, seen: [[1e6, 2e6]], date: 0 },
  ]);
  for (let at = 1; at < MAX_SERIAL_RANGES; at += 1)
    versionVectors.see({ keyspace, table: 'busy' }, 2 * at);
  assert.ok(rangesIn(versionVectors) <= MAX_SERIAL_RANGES);
  assert.deepEqual(
    [judge('flags', 1), judge('busy', 1e6), judge('busy', 2 * MAX_SERIAL_RANGES - 2)],
    ['deleted', 'deleted', 'doubtful'],
  );
  versionVectors.adopt([{ keyspace, table: 'busy', cutoff: 9, seen: [[1, 2e6]], date: 0 }]);
  assert.deepEqual(
    [rangesIn(versionVectors), judge('busy', 2 * MAX_SERIAL_RANGES - 2)],
    [2, 'deleted'],
  );
});

slow('a memory that does not fit is no reason to ask for it again', () => {
  const versionVectors = new VersionVectors();
  const adopt = (from: number): boolean => {
    const serials = Array.from({ length: MAX_SERIAL_RANGES }, (_, at) => from + 2 * at);
    const seen = serials.map((serial) => [serial, serial] as const);
    return versionVectors.adopt([{ keyspace, table: 't', cutoff: 0, seen, date: 0 }]);
  };
  assert.deepEqual([adopt(1), adopt(1), adopt(1e6)], [true, false, false]);
  assert.ok(rangesIn(versionVectors) <= MAX_SERIAL_RANGES);
});

slow('ever new table names do not grow the memory past its limit', () => {
  const versionVectors = new VersionVectors();
  for (let at = 0; at < 2 * MAX_SERIAL_RANGES; at += 1)
    versionVectors.noteEvicted({ keyspace, table: `t${at}` }, 1);
  assert.ok(rangesIn(versionVectors) <= MAX_SERIAL_RANGES);
});

test('what is handed to the tables file adds up to the whole memory, and nothing is handed twice', () => {
  const [versionVectors, file] = [new VersionVectors(), new VersionVectors()];
  const location = { keyspace: keyspaceOf('n', 'network', true), table: 't' };
  const ofPeer = [{ ...location, cutoff: 0, seen: [[20, 29] as const], date: 1_000 }];
  let wakeUps = 0;
  versionVectors.collectNews(() => (wakeUps += 1));
  for (const learn of [
    () => versionVectors.see(location, 7),
    () => versionVectors.noteEvicted(location, 9),
    () => versionVectors.adopt(ofPeer),
    () => {
      versionVectors.noteDate(2_000);
      versionVectors.see(location, 40);
    },
  ]) {
    learn();
    file.adopt(versionVectors.takeNews());
    assert.deepEqual(file.list(), versionVectors.list());
    learn();
    assert.deepEqual(versionVectors.takeNews(), []);
  }
  assert.equal(wakeUps, 1, "only a peer's news come without a write that would start a save");
});

test('own writes and replaced entries, also of earlier releases, count as deleted once they are gone', () => {
  const versionVectors = new VersionVectors();
  const location = { keyspace, table: 't', key: 'k' };
  const version = { ...PLAIN, time: 1, owner: 'a', isDeleted: false, value: 'v' };
  const hash = hashOf({ ...location, ...version }, version.value);
  const own = versionVectors.nextSerial(location, () => ({ hashA: 0, hashB: 500 }));
  for (const serial of [7, 0]) versionVectors.seeReplaced({ ...location, ...hash, serial });
  versionVectors.noteEvicted(location, 9);
  assert.deepEqual(
    [own, 7, 0, 8].map((serial) => versionVectors.judge(location, { ...version, serial })),
    ['deleted', 'deleted', 'deleted', 'doubtful'],
  );
});

test('entries that were dropped without a delete are welcome again, and other networks keep their memory', () => {
  const versionVectors = new VersionVectors();
  const keyspaces = [keyspace, keyspaceOf('other', 'network')];
  const version = { ...PLAIN, time: 1, owner: 'a', isDeleted: false, value: '', serial: 1 };
  for (const keyspace of keyspaces)
    versionVectors.adopt([{ keyspace, table: 't', cutoff: 9, seen: [[1, 1]], date: 0 }]);
  const { dropCount } = versionVectors;
  versionVectors.drop(keyspace);
  assert.deepEqual(
    keyspaces.map((keyspace) => versionVectors.judge({ keyspace, table: 't', key: 'k' }, version)),
    ['new', 'deleted'],
  );
  assert.notEqual(versionVectors.dropCount, dropCount, 'an exchange under way can tell');
});
