import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NodeState } from '../../../src/codec/index.ts';
import type { MemberFacts } from '../../../src/memberlist/members/member.ts';
import { MemberRecord } from '../../../src/memberlist/members/member.ts';
import { MemberTable } from '../../../src/memberlist/members/member-table.ts';
import { SeededRandom } from '../../../src/runtime/index.ts';
import { slow } from '../../support/slow.ts';

interface Fields extends Partial<MemberFacts> {
  readonly state?: NodeState;
  readonly stateChangedAt?: number;
}

function record(
  name: string,
  { state = 'alive', stateChangedAt = 0, ...o }: Fields = {},
): MemberRecord {
  const facts = {
    name,
    isLocal: false,
    addressBytes: Uint8Array.of(10, 0, 0, 1),
    address: { host: '10.0.0.1', port: 1 },
    metadata: new Uint8Array(0),
    versions: Uint8Array.of(1, 5, 2, 0, 0, 0),
    startId: new Uint8Array(4),
    retiredStartId: new Uint8Array(0),
    ...o,
  };
  return new MemberRecord(facts, 1, state, stateChangedAt);
}

function tableOf(records: readonly MemberRecord[], seed = 1): MemberTable {
  const table = new MemberTable(new SeededRandom(seed));
  for (const each of records) table.insert(each);
  return table;
}

const noEnd = (): void => {};

test('every member is probed once a round, in an order that changes', () => {
  const names = Array.from({ length: 12 }, (_, i) => `n${i}`);
  const table = tableOf(names.map((name) => record(name, { isLocal: name === 'n0' })));
  const rounds = Array.from({ length: 6 }, () => {
    return Array.from({ length: 11 }, () => table.nextProbeTarget(noEnd)!.name);
  });
  for (const round of rounds) assert.deepEqual([...round].sort(), names.slice(1).sort());
  assert.ok(new Set(rounds.map((round) => round.join())).size > 4);
});

test('suspects are probed, but dead members, left members and the local node are not', () => {
  const table = tableOf([
    record('us', { isLocal: true }),
    record('alive'),
    record('suspect', { state: 'suspect' }),
    record('dead', { state: 'dead' }),
    record('left', { state: 'left' }),
  ]);
  const probed = Array.from({ length: 8 }, () => table.nextProbeTarget(noEnd)?.name);
  assert.deepEqual([...new Set(probed)].sort(), ['alive', 'suspect']);
});

test('no probe turn is wasted at the end of a round', () => {
  for (let seed = 1; seed < 20; seed += 1) {
    const table = tableOf([record('us', { isLocal: true }), record('other')], seed);
    for (let i = 0; i < 20; i += 1) {
      assert.equal(table.nextProbeTarget(noEnd)?.name, 'other');
    }
  }
});

test('a lone node has no probe target', () => {
  const table = tableOf([record('us', { isLocal: true })]);
  assert.equal(table.nextProbeTarget(noEnd), null);
  assert.equal(new MemberTable(new SeededRandom(1)).nextProbeTarget(noEnd), null);
});

test('the end of a round reaps only old dead and left members', () => {
  const table = tableOf([
    record('us', { isLocal: true, state: 'left', stateChangedAt: 0 }),
    record('alive'),
    record('suspect', { state: 'suspect', stateChangedAt: 0 }),
    record('old dead', { state: 'dead', stateChangedAt: 10 }),
    record('old left', { state: 'left', stateChangedAt: 5 }),
    record('young dead', { state: 'dead', stateChangedAt: 11 }),
  ]);
  const reaped: string[] = [];
  for (let i = 0; i < 5; i += 1) {
    table.nextProbeTarget(() => reaped.push(...table.reap(10)));
  }
  assert.deepEqual(reaped.sort(), ['old dead', 'old left']);
  assert.equal(table.size, 4);
  assert.equal(table.get('old dead'), undefined);
  assert.equal(table.get('young dead')?.state, 'dead');
  assert.equal(table.memberCount(), 2);
});

test('reaping in the middle of a round skips no member permanently', () => {
  const table = tableOf(
    Array.from({ length: 10 }, (_, i) => record(`n${i}`, i < 5 ? { state: 'dead' } : {})),
  );
  for (let i = 0; i < 3; i += 1) table.nextProbeTarget(noEnd);
  table.reap(100);
  const seen = new Set(Array.from({ length: 10 }, () => table.nextProbeTarget(noEnd)?.name));
  assert.equal(seen.size, 5);
});

test('a new node enters the probe order at a random position', () => {
  const places = new Set<number>();
  for (let seed = 1; seed <= 60; seed += 1) {
    const table = tableOf(
      Array.from({ length: 8 }, (_, i) => record(`n${i}`)),
      seed,
    );
    table.insert(record('new'));
    places.add(table.all().findIndex(({ name }) => name === 'new'));
  }
  assert.equal(places.size, 8, 'any place but the last, where the displaced one went');
});

test('many departed members are reaped in batches, and no live member misses a probe', () => {
  const records = Array.from({ length: 5000 }, (_, i) =>
    record(`n${i}`, i % 50 === 0 ? {} : { state: 'left' }),
  );
  const table = tableOf(records);
  const probed = Array.from({ length: 30 }, () => table.nextProbeTarget(noEnd)!.name);
  let turns = 0;
  let longest = 0;
  for (let isMore = true; isMore; turns += 1) {
    const before = table.size;
    isMore = table.reap(0).length > 0;
    longest = Math.max(longest, before - table.size);
  }
  assert.equal(table.size, 100);
  assert.ok(turns >= 5 && longest <= 1024, `${turns} turns, ${longest} at once`);
  for (let i = 0; i < 70; i += 1) probed.push(table.nextProbeTarget(noEnd)!.name);
  assert.equal(new Set(probed).size, 100, 'the round goes on where it was');
});

slow('picking a member checks few records, however many have left', () => {
  for (const members of [3, 40]) {
    const table = tableOf(
      Array.from({ length: 20_000 }, (_, i) =>
        record(`n${i}`, i < members ? {} : { state: 'left' }),
      ),
    );
    let looks = 0;
    const picked = table.pick(3, ({ state }) => {
      looks += 1;
      return state === 'alive';
    });
    assert.equal(new Set(picked).size, 3);
    assert.ok(looks < 250, `${looks} looks`);
  }
});

test('the death of a member does not scan all members', () => {
  let reads = 0;
  const counted = (name: string, isLocal = false): MemberRecord => {
    const made = record(name, { isLocal });
    const facts = { ...made.facts };
    Object.defineProperty(facts, 'name', {
      get: () => {
        reads += 1;
        return name;
      },
    });
    made.facts = facts;
    return made;
  };
  const names = Array.from({ length: 5000 }, (_, i) => `n${String(i).padStart(4, '0')}`);
  const table = tableOf(names.map((name) => counted(name, name === 'n2500')));
  reads = 0;
  for (let i = 1; i <= 500; i += 1) {
    const next = table.get(`n${2500 + i}`)!;
    next.enter('dead', 0);
    table.changed(next);
  }
  assert.ok(reads < 500 * 100, `${reads / 500} names were read for each death`);
});

test('names such as __proto__ work like any other name', () => {
  const table = tableOf([record('__proto__'), record('constructor')]);
  assert.equal(table.get('__proto__')?.name, '__proto__');
  assert.equal(table.get('toString'), undefined);
  assert.equal(table.size, 2);
});

test('pick returns each matching node at most once, and misses none in a small cluster', () => {
  for (const size of [1, 3, 9, 15, 40, 200]) {
    const records = Array.from({ length: size }, (_, i) =>
      record(`n${i}`, i % 3 === 0 ? { state: 'dead' } : {}),
    );
    const table = tableOf(records);
    const wantedCount = records.filter(({ state }) => state === 'alive').length;
    for (const count of [0, 1, 3, 10]) {
      const picked = table.pick(count, ({ state }) => state === 'alive');
      assert.equal(new Set(picked).size, picked.length);
      assert.ok(picked.every(({ state }) => state === 'alive'));
      assert.ok(picked.length <= count);
      if (size < 16) assert.equal(picked.length, Math.min(count, wantedCount));
    }
  }
});

test('pick chooses uniformly', () => {
  const table = tableOf(Array.from({ length: 30 }, (_, i) => record(`n${i}`)));
  const hits = new Map<string, number>();
  for (let i = 0; i < 3000; i += 1) {
    for (const { name } of table.pick(3, () => true)) hits.set(name, (hits.get(name) ?? 0) + 1);
  }
  for (const [name, count] of hits) assert.ok(count > 200 && count < 400, `${name}: ${count}`);
  assert.equal(hits.size, 30);
});
