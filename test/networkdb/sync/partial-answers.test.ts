import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeBulkSync, decodeGossip } from '../../../src/codec/index.ts';
import type { FakeNode } from '../../support/peers/fake-membership.ts';
import { encode, FakeCluster, FIRST_FEATURES, view } from '../../support/peers/fake-membership.ts';

/* A message that leaves out entries must not complete a sync that needs them. */

const tables = { bulkSyncIntervalMs: false } as const;
const at = (key: string) => ({ network: 'prod', table: 't', key });

test('entries pushed after a large write do not count as the answer to a joiner', () => {
  const cluster = new FakeCluster({ tables, features: FIRST_FEATURES });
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

test('an answer that is repeated for a restarted joiner ignores the sums of the old process', () => {
  const cluster = new FakeCluster({ tables });
  for (const { engine, localName } of cluster.startOn('prod', ['a', 'b']))
    engine.writer.set(at(localName), encode(`written by ${localName}`));
  cluster.clock.runFor(20_000);
  const late = cluster.start('late');
  cluster.join(late);
  // Without a confirmation, the joiner sends its sums in a request.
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
