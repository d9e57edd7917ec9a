// Go's NetworkDB announces a protocol level in its first metadata byte. Go must be able to read our
// level, and the peer's level decides what we include in a bulk sync.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { GossipMessage } from '../../../../src/codec/index.ts';
import {
  asKeyspace,
  decodeBulkSync,
  decodeGossip,
  decodeNetworkEvent,
  GOSSIP_TYPE,
} from '../../../../src/codec/index.ts';
import { encodeCapabilities } from '../../../../src/networkdb/index.ts';
import { LOCAL_FEATURES } from '../../../../src/networkdb/replica/peers/kinds.ts';
import { decodeCapabilities } from '../../../../testkit/capabilities.ts';
import { DbCluster } from '../../../../testkit/cluster.ts';
import { encode } from '../../../../testkit/peers/fake-membership.ts';
import { MixedCluster } from '../../../../testkit/peers/go-node.ts';
import { compoundParts } from '../../../../testkit/peers/messages.ts';

const NO_BYTES = new Uint8Array(0);

/** Returns the messages in each bulk sync sent to a peer with this metadata. */
function syncsTo(metadata: Uint8Array): readonly (readonly GossipMessage[])[] {
  const cluster = new MixedCluster();
  const nodes = cluster.startOn('prod', ['a', 'b']);
  const peer = cluster.startGo('peer', Uint8Array.from(metadata));
  for (const { engine, localName } of nodes) {
    engine.writer.set(
      { keyspace: asKeyspace('prod'), table: 't', key: localName },
      encode(localName),
    );
  }
  cluster.clock.runFor(2_000);
  cluster.toGo.length = 0;
  // Each request triggers one reply.
  peer.sync('a');
  peer.sync('b');
  cluster.clock.runFor(1_000);
  for (const node of nodes) node.kill();
  return cluster.toGo
    .map(({ bytes }) => decodeGossip(bytes))
    .filter(({ type }) => type === GOSSIP_TYPE.bulkSync)
    .map(({ data }) => decodeGossip(decodeBulkSync(data).payload))
    .map(({ data }) => [...compoundParts(data)].map((part) => decodeGossip(part)));
}

const ofType = (sync: readonly GossipMessage[], type: number): readonly GossipMessage[] =>
  sync.filter((part) => part.type === type);

const kinds: readonly (readonly [string, Uint8Array, boolean])[] = [
  ['of Go that announces nothing, as Docker 29.7.2 does', NO_BYTES, false],
  ['of Go at level 0', Uint8Array.of(0), false],
  ['of Go at level 1', Uint8Array.of(1), true],
  ['of Go at a later level', Uint8Array.of(2), true],
  ['of ours', encodeCapabilities(LOCAL_FEATURES, NO_BYTES), true],
  ['of ours on the memberlist wire', encodeCapabilities(LOCAL_FEATURES, NO_BYTES, 1), true],
];

for (const [kind, metadata, areTold] of kinds) {
  const verb = areTold ? 'carries attachments' : 'carries entries only';
  test(`a bulk sync to a node ${kind} ${verb}`, () => {
    const syncs = syncsTo(metadata);
    assert.equal(syncs.length, 2);
    for (const sync of syncs) {
      assert.equal(ofType(sync, GOSSIP_TYPE.tableEvent).length, 2);
      const told = ofType(sync, GOSSIP_TYPE.networkEvent).map(({ data }) =>
        decodeNetworkEvent(data),
      );
      assert.deepEqual(told.map(({ node }) => node).sort(), areTold ? ['a', 'b'] : []);
    }
  });
}

test('on the memberlist wire the level precedes our feature bits, so Go reads 1 and not 247', async () => {
  for (const [wire, first] of [
    ['memberlist', 1],
    ['protobuf', 0xf7],
  ] as const) {
    const cluster = new DbCluster();
    const [a, b] = await cluster.spawnJoinedDbs(2, { wire });
    const metadata = a?.db.member(b?.db.name ?? '')?.metadata ?? NO_BYTES;
    assert.equal(metadata[0], first, wire);
    const { goLevel, user, ...read } = decodeCapabilities(metadata);
    assert.deepEqual(read, { features: LOCAL_FEATURES, isOurs: true });
    assert.equal(user.length, 7, 'a profile with only the start time');
    assert.equal(goLevel, wire === 'memberlist' ? 1 : 0);
    await cluster.close();
  }
});
