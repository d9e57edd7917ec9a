import assert from 'node:assert/strict';
import { test } from 'node:test';

import { OwnerGroup, Tombstone } from '../../../src/networkdb/store/entry.ts';
import { NEVER, keyspaceOf } from '../../../src/networkdb/store/keyspaces.ts';
import { Tombstones } from '../../../src/networkdb/store/tombstones.ts';
import { randomBelow, SeededRandom, shuffle } from '../../../src/runtime/index.ts';
import { PLAIN } from '../../../testkit/plain-write.ts';

const LIMIT = 12;

function tombstoneOf(table: string, time: number, lifetime: 'owner' | 'network'): Tombstone {
  const group = new OwnerGroup(keyspaceOf('n', lifetime), 'a', 'present');
  const expiresAt = lifetime === 'network' ? NEVER : 1_000 + time;
  const version = { ...PLAIN, time, isDeleted: true, value: '' };
  return new Tombstone(expiresAt, group, { table, key: `${table}${time}` }, version);
}

/** Adds tombstones to a store that holds `LIMIT`. @returns the keys of those that stay */
function keptOf(offered: readonly Tombstone[], tombstones = new Tombstones()): string[] {
  const kept = new Set<string>();
  for (const tombstone of offered) {
    const hasRoom = tombstones.hasRoomFor(tombstone, LIMIT);
    tombstones.add(tombstone);
    kept.add(tombstone.key);
    const evicted = tombstones.surplus(LIMIT);
    assert.equal(hasRoom, evicted !== tombstone, 'hasRoomFor() foresees the eviction');
    if (evicted === undefined) continue;
    tombstones.delete(evicted);
    kept.delete(evicted.key);
  }
  return [...kept].sort();
}

test('the table with the most tombstones gives way, whatever its lifetime', () => {
  for (const few of ['owner', 'network'] as const) {
    for (const many of ['owner', 'network'] as const) {
      const logouts = Array.from({ length: 50 }, (_, at) => tombstoneOf('logout', 10 + at, many));
      const newest = logouts.slice(1 - LIMIT).map(({ key }) => key);
      assert.deepEqual(keptOf([tombstoneOf('flag', 1, few), ...logouts]), ['flag1', ...newest]);
    }
  }
});

test('members keep the same lasting tombstones, in whatever order they receive them', () => {
  const random = new SeededRandom(1);
  for (let round = 0; round < 40; round += 1) {
    const tables = 1 + randomBelow(random, 15);
    const offered = Array.from({ length: 40 }, (_, time) =>
      tombstoneOf(`t${randomBelow(random, tables)}-`, time, 'network'),
    );
    assert.deepEqual(keptOf(shuffle(random, [...offered])), keptOf(offered));
  }
});

test('members keep the same lasting tombstones when deletes have the same time', () => {
  const group = new OwnerGroup(keyspaceOf('n', 'network'), 'a', 'present');
  const version = { ...PLAIN, time: 1, isDeleted: true, value: '' };
  const offered = Array.from(
    { length: 2 * LIMIT },
    (_, at) => new Tombstone(NEVER, group, { table: 't', key: `k${at}` }, version),
  );
  assert.deepEqual(keptOf(offered.toReversed()), keptOf(offered));
});

test('of tombstones that expire, the one that expires first is evicted, whatever its Lamport time', () => {
  const group = new OwnerGroup(keyspaceOf('n', 'owner'), 'a', 'present');
  const offered = Array.from({ length: LIMIT + 1 }, (_, time) => {
    const version = { ...PLAIN, time, isDeleted: true, value: '' };
    return new Tombstone(5_000 - time, group, { table: `t${time}`, key: `k${time}` }, version);
  });
  assert.ok(!keptOf(offered).includes(`k${LIMIT}`));
});

test('a tombstone that arrives close to its expiry stays out of the checksums, as on members that had it earlier', () => {
  const tombstones = new Tombstones();
  assert.deepEqual([...tombstones.nearExpiry(1_005)], []);
  const arrivals = [tombstoneOf('t', 5, 'owner'), tombstoneOf('t', 6, 'owner')];
  for (const tombstone of arrivals) tombstones.add(tombstone);
  assert.deepEqual(
    arrivals.map(({ isCounted }) => isCounted),
    [false, true],
  );
});
