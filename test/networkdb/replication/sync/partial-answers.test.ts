import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace, decodeBulkSync, decodeGossip } from '../../../../src/codec/index.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster, view } from '../../../../testkit/peers/fake-membership.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { slow } from '../../../support/slow.ts';

/* A message that leaves out entries must not complete a sync that needs them. */

const tables = { bulkSyncIntervalMs: false } as const;
const at = (key: string) => ({ keyspace: asKeyspace('prod'), table: 't', key });

test('entries pushed after a large write do not count as the answer to a joiner', () => {
  const cluster = new FakeCluster({ tables, features: 'go' });
  const [a] = cluster.startOn('prod', ['a']) as [FakeNode];
  a.engine.writer.set(at('large'), new Uint8Array(5_000));
  const late = cluster.start('late');
  cluster.join(late);
  // The real answer stalls.
  const send = a.sendStream.bind(a);
  a.sendStream = () => undefined;
  late.engine.joinNetwork('prod');
  cluster.clock.runFor(400);
  a.sendStream = send;
  cluster.clock.runFor(200);
  assert.deepEqual(Object.keys(view(late)), ['large']);
  assert.equal(late.engine.stats().pendingSyncs, 1);
});

test('an answer that is repeated for a restarted joiner ignores the checksums of the old process', () => {
  const cluster = new FakeCluster({ tables });
  for (const { engine, localName } of cluster.startOn('prod', ['a', 'b']))
    engine.writer.set(at(localName), encode(`written by ${localName}`));
  cluster.clock.runFor(20_000);
  const late = cluster.start('late');
  cluster.join(late);
  // Without a confirmation, the joiner sends its checksums in a request.
  cluster.packet = () => undefined;
  late.engine.joinNetwork('prod');
  cluster.clock.runFor(100);
  cluster.crash(late);
  cluster.clock.runFor(2_100);
  const answers: [string, boolean][] = [];
  cluster.stream = ({ localName }, _to, bytes) => {
    if (decodeBulkSync(decodeGossip(bytes).data).isRequest) return;
    answers.push([localName, Buffer.from(bytes).includes(`written by ${localName}`)]);
  };
  cluster.join(cluster.start('late'));
  cluster.clock.runFor(10);
  assert.deepEqual(answers, [
    ['a', true],
    ['b', true],
  ]);
});

/** `b` has written to a second network, and nothing tells `a` that `b` is on it. Packets are lost, so it is asked by stream. */
function unknownMember() {
  const cluster = new FakeCluster({ tables, delayMs: 10 });
  const [a, b] = cluster.startOn('prod', ['a', 'b']) as [FakeNode, FakeNode];
  cluster.packet = () => undefined;
  cluster.partition(['b']);
  b.engine.joinNetwork('second');
  b.engine.writer.set({ ...at('k'), keyspace: asKeyspace('second') }, encode('x'));
  cluster.clock.runFor(100);
  cluster.heal();
  b.engine.state.tableClock.witness(10_000);
  /** Returns what `a` sees at the moment when its join ends. */
  const join = async (network = 'second'): Promise<unknown> => {
    let seen: unknown;
    a.engine.joinNetwork(network, { done: () => (seen = view(a, network)) });
    await cluster.sleep(400);
    return seen;
  };
  return { cluster, a, b, join };
}

test('a repair whose last chunk has no entries does not end the join of another network', async () => {
  const { cluster, a, b, join } = unknownMember();
  const { repairs, state } = b.engine;
  // The last of these entries fills the first chunk.
  const entries = ['1', '2', '3', '4', '5'].flatMap((key) => {
    const version = { time: state.tableClock.increment(), owner: 'b', isDeleted: false };
    state.replica.write(at(key), { ...PLAIN, ...version, value: 'x'.repeat(60_000) }, 0, 'remote');
    return state.store.get(asKeyspace('prod'), 't', key) ?? [];
  });
  repairs.server.send('a', entries);
  cluster.clock.runFor(5);
  assert.deepEqual(await join(), { k: 'x' });
  assert.equal(a.engine.state.counters.get('tables.dropped.malformed'), 0);
});

test('a request for another network does not end a join', async () => {
  const { b, join } = unknownMember();
  b.engine.joinNetwork('third');
  assert.deepEqual(await join(), { k: 'x' });
  b.engine.joinNetwork('fourth');
  assert.deepEqual(await join('empty'), {});
});

test('an answer about another network does not end a join', async () => {
  for (const isOnThird of [false, true]) {
    const { cluster, a, b } = unknownMember();
    if (isOnThird) b.engine.joinNetwork('third');
    cluster.clock.runFor(100);
    const seen: Record<string, unknown> = {};
    for (const network of ['third', 'second', 'empty'])
      a.engine.joinNetwork(network, { done: () => (seen[network] = view(a, network)) });
    b.engine.state.tableClock.witness(20_000);
    await cluster.sleep(500);
    assert.deepEqual(seen, { third: {}, second: { k: 'x' }, empty: {} });
  }
});

slow('a join waits for a slow answer that follows the answer about another network', async () => {
  const { cluster, a, b } = unknownMember();
  const send = b.sendStream.bind(b);
  b.sendStream = (...message) => void cluster.clock.schedule(600, () => send(...message));
  let seen: unknown;
  a.engine.joinNetwork('empty');
  a.engine.joinNetwork('second', { done: () => (seen = view(a, 'second')) });
  await cluster.sleep(3_000);
  assert.deepEqual(seen, { k: 'x' });
});
