// An outsider opens a few large envelopes on the memberlist wire and never finishes them. That wire
// authenticates only complete streams, so they fill the shared memory budget. Joins must still work.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { writeUint32 } from '../../src/codec/bytes/bytes.ts';
import { MESSAGE_TYPE } from '../../src/codec/index.ts';
import type { MemberlistOptions } from '../../src/memberlist/index.ts';
import { RawPeer } from '../../testkit/peers/raw-peer.ts';
import { MemberCluster } from '../../testkit/memberlists.ts';

const LARGEST_BYTES = 1_048_576;
const OPTIONS: MemberlistOptions = {
  wire: 'memberlist',
  encryption: { keys: [new Uint8Array(32).fill(9)] },
  limits: { maxStreamMessageBytes: LARGEST_BYTES },
};

test('unfinished outsider streams do not block a join on the memberlist wire', async () => {
  const cluster = new MemberCluster();
  const target = await cluster.spawn(OPTIONS);
  const outsider = await RawPeer.start(cluster, { host: '10.9.0.1' });
  const unfinished = new Uint8Array(LARGEST_BYTES);
  unfinished[0] = MESSAGE_TYPE.sealed;
  writeUint32(unfinished, 1, LARGEST_BYTES);
  let ended = 0;
  for (let i = 0; i < 5; i += 1) {
    const connection = outsider.transport.dial(
      { host: target.host, port: 7946 },
      { onData: () => undefined, onEnd: () => connection.end(), onClose: () => (ended += 1) },
    );
    connection.write(unfinished);
    // Send one at a time. Streams that arrive together are all rejected, which frees the budget.
    cluster.runFor(500);
  }
  const refused = target.member.stats().counters['streams.rejected.memory'] ?? 0;
  assert.equal(refused, 1, 'one stream should exceed the memory budget');
  const joiner = await cluster.spawn(OPTIONS);
  const startedAt = cluster.clock.now();
  assert.equal(await cluster.settle(joiner.member.join([target.host])), 1);
  assert.ok(cluster.clock.now() - startedAt < 1000);
  assert.equal(ended, refused, 'the other streams should stay open');
  await cluster.close();
  await cluster.settle(outsider.close());
});
