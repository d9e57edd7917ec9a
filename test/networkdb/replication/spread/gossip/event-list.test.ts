import assert from 'node:assert/strict';
import { test } from 'node:test';
import { queryObjects } from 'node:v8';

import type { TakeBudget } from '../../../../../src/networkdb/replication/spread/gossip/broadcasts.ts';
import { EventList } from '../../../../../src/networkdb/replication/spread/gossip/broadcasts.ts';
import { randomBelow, SeededRandom } from '../../../../../src/runtime/index.ts';
import { slow } from '../../../../support/slow.ts';

/* Event queues: ordering, packet budgets, caps, and the cost per operation at any length. */

const put = (
  list: EventList,
  key: string,
  o: { table?: string; size?: number; sends?: number; at?: number } = {},
) => {
  list.put({
    table: o.table ?? 't',
    key,
    message: new Uint8Array(o.size ?? 10),
    sends: o.sends ?? 0,
    sentAt: o.at ?? 0,
  });
};

const ignore = (): void => undefined;
const bytesOf = (list: EventList): number => list.freshBytes + list.repeatBytes;
const fresh = (limitBytes: number): TakeBudget => ({ limitBytes });
const keysOf = (list: EventList, budget: TakeBudget): string[] =>
  list.take(budget).map(({ key }) => key);

test('fresh events are taken oldest first, skipping any that do not fit', () => {
  const list = new EventList(100, ignore);
  put(list, 'a', { size: 40 });
  put(list, 'large', { size: 90 });
  put(list, 'b', { size: 50 });
  assert.deepEqual(keysOf(list, fresh(100)), ['a', 'b']);
  assert.deepEqual(keysOf(list, fresh(100)), ['large']);
  assert.deepEqual(keysOf(list, fresh(100)), []);
  assert.equal(bytesOf(list), 0);
});

test('events that no longer fit in a packet are dropped and do not block others', () => {
  const list = new EventList(100, ignore);
  for (let i = 0; i < 40; i += 1) put(list, `large ${i}`, { size: 90 });
  put(list, 'again', { size: 90, sends: 1 });
  put(list, 'small', { size: 10 });
  assert.deepEqual(keysOf(list, { ...fresh(80), maxEventBytes: 80 }), ['small']);
  const repeats = { ...fresh(80), maxEventBytes: 80, sentUntil: 0 };
  assert.deepEqual(keysOf(list, repeats), []);
  assert.deepEqual([list.length, bytesOf(list)], [0, 0]);
});

test('retransmits are taken least-sent first, and only when due', () => {
  const list = new EventList(100, ignore);
  put(list, 'new');
  put(list, 'twice', { sends: 2, at: 5 });
  put(list, 'once', { sends: 1, at: 10 });
  put(list, 'just now', { sends: 1, at: 90 });
  const budget = { overheadBytes: 0, limitBytes: 1_000, sentUntil: 50 };
  assert.deepEqual(keysOf(list, budget), ['once', 'twice']);
  assert.equal(list.length, 2);
  assert.equal(list.freshBytes, 10);
});

test('only the latest event per key is kept', () => {
  const list = new EventList(100, ignore);
  put(list, 'k', { size: 10 });
  put(list, 'k', { size: 20, sends: 1 });
  assert.equal(list.length, 1);
  assert.deepEqual([bytesOf(list), list.freshBytes], [20, 0]);
  assert.ok(list.delete({ table: 't', key: 'k' }));
  assert.ok(!list.delete({ table: 't', key: 'k' }));
  assert.equal(bytesOf(list), 0);
});

test('the same key in two tables makes two events', () => {
  const list = new EventList(100, ignore);
  put(list, 'k', { table: 'one', size: 10 });
  put(list, 'k', { table: 'two', size: 20 });
  assert.ok(list.delete({ table: 'one', key: 'k' }));
  assert.deepEqual([list.length, bytesOf(list)], [1, 20]);
});

test('a full list drops the most-sent event, oldest first', () => {
  let dropped = 0;
  const list = new EventList(3, () => (dropped += 1));
  put(list, 'often', { sends: 3 });
  put(list, 'a');
  put(list, 'b');
  put(list, 'c');
  put(list, 'd');
  assert.equal(dropped, 2);
  assert.deepEqual(keysOf(list, fresh(1_000)), ['b', 'c', 'd']);
});

slow('an operation costs the same whether 100 or 100,000 events are queued', () => {
  const costOf = (count: number): { put: number; take: number } => {
    const list = new EventList(200_000, ignore);
    for (let i = 0; i < count; i += 1) put(list, `k${i}`, { size: 250 });
    const before = list.work;
    for (let i = 0; i < 100; i += 1) put(list, `more${i}`, { size: 250 });
    const putWork = list.work - before;
    const beforeTake = list.work;
    for (let i = 0; i < 10; i += 1) list.take(fresh(1_350));
    return { put: putWork, take: list.work - beforeTake };
  };
  const few = costOf(100);
  const many = costOf(100_000);
  assert.ok(few.put > 0 && few.take > 0, 'the work is counted');
  assert.equal(many.put, few.put);
  assert.equal(many.take, few.take);
});

slow('draining a long list costs a few steps per event, even after many deletes', () => {
  const list = new EventList(200_000, ignore);
  const count = 20_000;
  for (let i = 0; i < count; i += 1) put(list, `k${i}`, { size: 250 });
  for (let i = 0; i < count; i += 2) list.delete({ table: 't', key: `k${i}` });
  while (list.length > 0) list.take(fresh(1_350));
  assert.ok(list.work < count * 8, `${list.work} steps for ${count} events`);
});

test('length and byte count stay correct under random operations', () => {
  const random = new SeededRandom(5);
  const list = new EventList(50, ignore);
  const model = new Map<string, number>();
  for (let i = 0; i < 5_000; i += 1) {
    const key = `k${randomBelow(random, 40)}`;
    const action = randomBelow(random, 10);
    if (action < 6) {
      const size = 1 + randomBelow(random, 300);
      put(list, key, { size, sends: randomBelow(random, 3) });
      model.set(key, size);
    } else if (action < 8) assert.equal(list.delete({ table: 't', key }), model.delete(key));
    else {
      const limitBytes = randomBelow(random, 800);
      const taken = list.take({ overheadBytes: 3, limitBytes });
      const used = taken.reduce((sum, { message }) => sum + message.length + 3, 0);
      assert.ok(used <= limitBytes);
      for (const event of taken) assert.equal(event.message.length, model.get(event.key));
      for (const event of taken) model.delete(event.key);
    }
    const bytes = [...model.values()].reduce((sum, size) => sum + size, 0);
    assert.deepEqual([list.length, bytesOf(list)], [model.size, bytes]);
  }
});

slow('a list keeps nothing for a table whose events have all been sent', () => {
  const list = new EventList(100, ignore);
  const before = queryObjects(Map, { format: 'count' });
  for (let at = 0; at < 1_000; at += 1) {
    put(list, 'key', { table: `table-${at}` });
    list.take(fresh(100));
  }
  assert.ok(queryObjects(Map, { format: 'count' }) - before < 100);
  assert.equal(list.length, 0);
});
