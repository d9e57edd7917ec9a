// A reconciliation of a large table finds every difference, and costs only what differs.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { WRITES_KIND } from '../../../../src/codec/index.ts';
import { checkRanges } from '../../../../src/networkdb/replication/flush/reconcile-ranges.ts';
import { reconcile } from '../../../../src/networkdb/replication/flush/reconcile.ts';
import { runSteps } from '../../../../src/networkdb/replication/steps.ts';
import type { StoredEntry } from '../../../../src/networkdb/store/entry.ts';
import { NEVER, keyspaceOf } from '../../../../src/networkdb/store/keyspaces.ts';
import { randomBelow, SeededRandom } from '../../../../src/runtime/index.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { seedsUpTo, slow } from '../../../support/slow.ts';
import { BareNode } from '../bare-node.ts';
import { BareOutboxes } from '../spread/outboxes/bare-outboxes.ts';

const KEYSPACE = keyspaceOf('prod', 'network');

function put(
  { state }: BareNode,
  key: number,
  time: number,
  { owner = 'self', isDeleted = false, table = 't' } = {},
): StoredEntry {
  const group = state.store.group(KEYSPACE, owner, 'present');
  return state.store.put(
    group,
    { table, key: `${key}` },
    { ...PLAIN, time, isDeleted, value: 'v' },
    isDeleted ? NEVER : 0,
  );
}

/** A node and a member that start with the same entries. */
class Pair {
  readonly node = new BareOutboxes();
  readonly member = new BareNode();
  /** How many entries the reconciliation has read. */
  readCount = 0;
  onRanges: (() => void) | null = null;

  constructor(count: number, ownerOf: (key: number) => string = () => 'self') {
    for (const side of [this.node, this.member])
      for (let key = 1; key <= count; key += 1) put(side, key, key, { owner: ownerOf(key) });
    this.node.links.ackFor = ({ kind, body }) => {
      if (kind !== WRITES_KIND.ranges)
        return kind === WRITES_KIND.checksumOfAll ? { lacking: [0] } : {};
      const lacking: number[] = [];
      Array.from(checkRanges(this.member.state, body, lacking));
      this.onRanges?.();
      return { lacking };
    };
  }

  /** Runs a reconciliation. @returns the listed entries, each as `key@time` */
  reconcile(table?: string): string[] {
    const { links, outbox, state } = this.node;
    const outcomes: string[] = [];
    const includes = (): boolean => (this.readCount += 1) > 0;
    runSteps(reconcile(state, outbox, { isHandOver: false, table, includes }), (it) =>
      outcomes.push(it),
    );
    this.node.run(1_000);
    assert.deepEqual(outcomes, ['holds']);
    return links.carried.flatMap(({ writes }) => writes);
  }
}

slow('a reconciliation reads and lists only the neighbours of an entry that differs', () => {
  const pair = new Pair(20_000);
  put(pair.member, 12_345, 30_000);
  const listed = pair.reconcile();
  assert.ok(listed.includes('12345@12345'));
  assert.equal(listed.length, 8);
  assert.ok(pair.readCount < 200, `read ${pair.readCount} entries`);
  const bytes = pair.node.links.carried.reduce((sum, { body }) => sum + body.length, 0);
  assert.ok(bytes < 3_000, `sent ${bytes} bytes`);
});

slow(
  'a reconciliation lists nothing to a member that only has further entries, however many owners there are',
  () => {
    const pair = new Pair(3_000, (key) => `owner-${key % 1_500}`);
    put(pair.member, 4_000, 4_000, { owner: 'owner-7' });
    assert.deepEqual(pair.reconcile(), []);
  },
);

test('a reconciliation lists a delete that no longer counts for comparisons, unless the member has it', () => {
  for (const hasIt of [false, true]) {
    const pair = new Pair(1_000);
    const tombstone = put(pair.node, 5, 2_000, { isDeleted: true });
    tombstone.group.entries.uncount(tombstone);
    if (hasIt) put(pair.member, 5, 2_000, { isDeleted: true });
    assert.equal(pair.reconcile().includes('5@2000'), !hasIt);
  }
});

test('a reconciliation of one table lists no entry of another, and compares no ranges for a small one', () => {
  for (const count of [3, 300]) {
    const pair = new Pair(0);
    for (let key = 1; key <= 1_000; key += 1) put(pair.node, key, 2 * key);
    for (let key = 1; key <= count; key += 1) put(pair.node, key, 2 * key + 1, { table: 'flags' });
    assert.equal(pair.reconcile('flags').length, count);
    assert.equal(
      pair.node.links.carried.some(({ kind }) => kind === WRITES_KIND.ranges),
      count > 3,
    );
  }
});

slow(
  'a reconciliation lists every entry that the member lacked, also if it is overwritten meanwhile',
  () => {
    for (const seed of seedsUpTo(20)) {
      const random = new SeededRandom(seed);
      const pair = new Pair(10_000, (key) => `owner-${key % 2}`);
      const { store } = pair.member.state;
      const lacked = [
        ...new Set(Array.from({ length: 60 }, () => 1 + randomBelow(random, 10_000))),
      ];
      for (const key of lacked) store.remove(store.get(KEYSPACE, 't', `${key}`) as StoredEntry);
      let time = 10_000;
      pair.onRanges = () => {
        for (const key of lacked)
          if (randomBelow(random, 3) === 0) put(pair.node, key, (time += 1));
      };
      const listed = pair.reconcile();
      assert.deepEqual(
        lacked.filter((key) => !listed.includes(`${key}@${key}`)),
        [],
      );
      assert.ok(listed.length <= 8 * lacked.length);
    }
  },
);
