import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MAX_SERIAL_RANGES } from '../../../src/codec/index.ts';
import { ForgottenDeletes } from '../../../src/networkdb/store/version-vectors.ts';
import { SerialRanges } from '../../../src/networkdb/store/serial-ranges.ts';
import { keyspaceOf } from '../../../src/networkdb/store/keyspaces.ts';
import { hashOf } from '../../../src/networkdb/store/checksums.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';

const keyspace = keyspaceOf('n', 'network');

const rangesIn = (forgotten: ForgottenDeletes): number =>
  forgotten.list().reduce((sum, { seen }) => sum + Math.max(1, seen.length), 0);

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
  const forgotten = new ForgottenDeletes();
  const judge = (table: string, serial: number): string =>
    forgotten.judge(
      { keyspace, table, key: 'k' },
      { time: 1, owner: 'a', isDeleted: false, value: '', serial },
    );
  forgotten.adopt([
    { keyspace, table: 'flags', cutoff: 9, seen: [[1, 1]], date: 0 },
    { keyspace, table: 'busy', cutoff: 9, seen: [[1e6, 2e6]], date: 0 },
  ]);
  for (let at = 1; at < MAX_SERIAL_RANGES; at += 1)
    forgotten.see({ keyspace, table: 'busy' }, 2 * at);
  assert.ok(rangesIn(forgotten) <= MAX_SERIAL_RANGES);
  assert.deepEqual(
    [judge('flags', 1), judge('busy', 1e6), judge('busy', 2 * MAX_SERIAL_RANGES - 2)],
    ['deleted', 'deleted', 'doubtful'],
  );
  forgotten.adopt([{ keyspace, table: 'busy', cutoff: 9, seen: [[1, 2e6]], date: 0 }]);
  assert.deepEqual([rangesIn(forgotten), judge('busy', 2 * MAX_SERIAL_RANGES - 2)], [2, 'deleted']);
});

test('a memory that does not fit is no reason to ask for it again', () => {
  const forgotten = new ForgottenDeletes();
  const adopt = (from: number): boolean => {
    const serials = Array.from({ length: MAX_SERIAL_RANGES }, (_, at) => from + 2 * at);
    const seen = serials.map((serial) => [serial, serial] as const);
    return forgotten.adopt([{ keyspace, table: 't', cutoff: 0, seen, date: 0 }]);
  };
  assert.deepEqual([adopt(1), adopt(1), adopt(1e6)], [true, false, false]);
  assert.ok(rangesIn(forgotten) <= MAX_SERIAL_RANGES);
});

test('ever new table names do not grow the memory past its limit', () => {
  const forgotten = new ForgottenDeletes();
  for (let at = 0; at < 2 * MAX_SERIAL_RANGES; at += 1)
    forgotten.forget({ keyspace, table: `t${at}` }, 1);
  assert.ok(rangesIn(forgotten) <= MAX_SERIAL_RANGES);
});

test('what is handed to the tables file adds up to the whole memory, and nothing is handed twice', () => {
  const [forgotten, file] = [new ForgottenDeletes(), new ForgottenDeletes()];
  const location = { keyspace: keyspaceOf('n', 'network', true), table: 't' };
  const ofPeer = [{ ...location, cutoff: 0, seen: [[20, 29] as const], date: 1_000 }];
  let wakeUps = 0;
  forgotten.collectNews(() => (wakeUps += 1));
  for (const learn of [
    () => forgotten.see(location, 7),
    () => forgotten.forget(location, 9),
    () => forgotten.adopt(ofPeer),
    () => {
      forgotten.noteDate(2_000);
      forgotten.see(location, 40);
    },
  ]) {
    learn();
    file.adopt(forgotten.takeNews());
    assert.deepEqual(file.list(), forgotten.list());
    learn();
    assert.deepEqual(forgotten.takeNews(), []);
  }
  assert.equal(wakeUps, 1, "only a peer's news come without a write that would start a save");
});

test('own writes and replaced entries, also of earlier releases, count as deleted once they are gone', () => {
  const forgotten = new ForgottenDeletes();
  const location = { keyspace, table: 't', key: 'k' };
  const version = { time: 1, owner: 'a', isDeleted: false, value: 'v' };
  const hash = hashOf({ ...location, ...version }, version.value);
  const own = forgotten.nextSerial(location, () => ({ hashA: 0, hashB: 500 }));
  for (const serial of [7, 0]) forgotten.seeReplaced({ ...location, ...hash, serial });
  forgotten.forget(location, 9);
  assert.deepEqual(
    [own, 7, 0, 8].map((serial) => forgotten.judge(location, { ...version, serial })),
    ['deleted', 'deleted', 'deleted', 'doubtful'],
  );
});

test('entries that were dropped without a delete are welcome again, and other networks keep their memory', () => {
  const forgotten = new ForgottenDeletes();
  const keyspaces = [keyspace, keyspaceOf('other', 'network')];
  const version = { time: 1, owner: 'a', isDeleted: false, value: '', serial: 1 };
  for (const keyspace of keyspaces)
    forgotten.adopt([{ keyspace, table: 't', cutoff: 9, seen: [[1, 1]], date: 0 }]);
  const { dropCount } = forgotten;
  forgotten.drop(keyspace);
  assert.deepEqual(
    keyspaces.map((keyspace) => forgotten.judge({ keyspace, table: 't', key: 'k' }, version)),
    ['new', 'deleted'],
  );
  assert.notEqual(forgotten.dropCount, dropCount, 'an exchange under way can tell');
});
