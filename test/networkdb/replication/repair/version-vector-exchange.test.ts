// When a node adopts a peer's version vectors, and how often it asks for them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { queryObjects } from 'node:v8';

import type { Keyspace, KeyspaceVectors } from '../../../../src/codec/index.ts';
import { VersionVectorExchange } from '../../../../src/networkdb/replication/repair/version-vector-exchange.ts';
import { keyspaceOf } from '../../../../src/networkdb/store/keyspaces.ts';
import { slow } from '../../../support/slow.ts';
import type { SentComparison } from '../sync/scripted-node.ts';
import { LASTING, names, nodeWith, only } from '../sync/scripted-node.ts';

function memoryOf(serial: number, entries = 0, keyspace: Keyspace = LASTING): KeyspaceVectors {
  const table = { keyspace, table: 't', cutoff: 0, seen: [[serial, serial] as const], date: 0 };
  return { keyspace, entries, tables: [table] };
}

function scene() {
  const node = nodeWith(['a']);
  const exchange = new VersionVectorExchange(node.state, node.repairs.client);
  /** A chunk with so many lasting entries has been applied. Only the last one has a memory. */
  const chunk = (count: number, vectors?: KeyspaceVectors, from = 'a'): void => {
    const memories = vectors === undefined ? [] : [vectors];
    exchange.synced(from, { counts: new Map([[LASTING, count]]), memories }, vectors !== undefined);
  };
  /** Lets time pass up to a reaper tick. @returns the questions that it sends */
  const tick = (ms = 5_000): SentComparison[] => {
    node.run(ms);
    exchange.tick();
    return node.comparisons();
  };
  const answer = (question: SentComparison, serial: number): void =>
    node.answerComparison(question, { memories: [memoryOf(serial)] });
  const seen = (): number[] =>
    node.state.versionVectors.list().flatMap((table) => table.seen.map(([first]) => first));
  return { node, exchange, chunk, tick, answer, seen };
}

test('the version vectors of a sync are adopted if all its chunks have arrived, however long that took', () => {
  const { exchange, chunk, tick, seen } = scene();
  for (const serial of [10, 20]) {
    for (let at = 0; at < 3; at += 1) {
      chunk(2);
      tick(20_000);
    }
    exchange.want(LASTING);
    chunk(1, memoryOf(serial, 7));
  }
  assert.deepEqual([seen(), tick()], [[10, 20], []]);
});

test('the version vectors of a sync that lacks a chunk are not adopted, and the node asks for them', () => {
  const { chunk, tick, seen } = scene();
  chunk(1, memoryOf(10, 3));
  assert.deepEqual([seen(), only(tick()).wantsMemory], [[], true]);
});

test('entries that an offer has left out count only for the process that held them, and still does', () => {
  const { node, chunk, seen } = scene();
  const { versionVectors, random } = node.state;
  const storeId = versionVectors.storeId(random);
  chunk(1, { ...memoryOf(10, 3), omitted: 2, storeId: storeId - 7 });
  chunk(1, { ...memoryOf(20, 3), omitted: 2, storeId });
  assert.deepEqual(seen(), [20]);
  versionVectors.drop(LASTING);
  chunk(1, { ...memoryOf(30, 3), omitted: 2, storeId });
  assert.deepEqual(seen(), []);
});

test('the chunks of a sync that broke off do not count for the next one', () => {
  const { chunk, tick, seen } = scene();
  chunk(2);
  tick(30_001);
  chunk(1, memoryOf(10, 3));
  assert.deepEqual(seen(), []);
});

test('no memory is adopted if this node has dropped entries since the sync began, or since it asked', () => {
  const { node, chunk, tick, answer, seen } = scene();
  chunk(2);
  node.state.versionVectors.drop(LASTING);
  chunk(1, memoryOf(10, 3));
  const question = only(tick());
  node.state.versionVectors.drop(LASTING);
  answer(question, 20);
  assert.deepEqual(seen(), []);
});

test('a node asks at each tick until it is answered, and again after 30 s only if it learnt something', () => {
  const { node, exchange, tick, answer, seen } = scene();
  exchange.want(LASTING);
  node.answerComparison(only(tick()));
  answer(only(tick()), 10);
  assert.deepEqual(tick(29_999), []);
  answer(only(tick(1)), 10);
  assert.deepEqual([tick(30_000), seen()], [[], [10]]);
});

test('news from the second member that answers make a node ask again', () => {
  const { node, exchange, chunk, tick, answer } = scene();
  node.add(['b']);
  chunk(0, memoryOf(10));
  exchange.want(LASTING);
  for (const [at, question] of tick().entries()) answer(question, 10 + 10 * at);
  assert.equal(tick(30_000).length, 2);
});

test('an answer counts only until the next tick', () => {
  const { exchange, tick, answer, seen } = scene();
  exchange.want(LASTING);
  const question = only(tick());
  tick();
  answer(question, 10);
  assert.deepEqual(seen(), []);
});

test('a tick asks about eight networks, each in turn, and none that this node is not on', () => {
  const { node, exchange, tick } = scene();
  for (const network of names(11)) {
    if (network !== 'm0') node.join(network);
    node.attach('a', network);
    exchange.want(keyspaceOf(network, 'network'));
  }
  const asked = [tick(), tick()].map((sent) => sent.map(({ keyspaces }) => only(keyspaces).name));
  assert.deepEqual([asked[0]?.length, asked[1]?.length, new Set(asked.flat()).size], [7, 8, 10]);
});

test("an adopted memory is dated, so that this node's wrong date cannot pass for a delete later", () => {
  const { node, exchange } = scene();
  const keyspace = keyspaceOf('prod', 'network', true);
  node.run(1_000);
  exchange.synced('a', { counts: new Map(), memories: [memoryOf(10, 0, keyspace)] }, true);
  assert.equal(only(node.state.versionVectors.list(keyspace)).date, node.state.expiry.now());
});

slow('questions that are never answered do not pile up', () => {
  const { exchange, tick } = scene();
  exchange.want(LASTING);
  const before = queryObjects(Function, { format: 'count' });
  for (let at = 0; at < 1_000; at += 1) only(tick());
  assert.ok(queryObjects(Function, { format: 'count' }) - before < 500);
  only(tick());
});
