import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  asKeyspace,
  encodeNetworkEvent,
  GOSSIP_TYPE,
  wrapGossip,
} from '../../../../src/codec/index.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import { slow } from '../../../support/slow.ts';

/*
 * A node that joins or leaves a network notifies the members directly, so that they accept its first
 * writes or drop its entries immediately. Gossip covers the rest of the cluster and any lost packets.
 */

const ADDRESS = { keyspace: asKeyspace('prod'), table: 't', key: 'k' };

slow('all members see a leave and drop its entries within 5 ms', () => {
  const cluster = new FakeCluster({ seed: 3 });
  const names = Array.from({ length: 40 }, (_, at) => `node${at}`);
  const nodes = cluster.startOn('prod', names);
  const leaver = nodes[7];
  leaver?.engine.writer.create(ADDRESS, encode('v'));
  cluster.clock.runFor(2_000);
  const others = nodes.filter((node) => node !== leaver);
  assert.ok(others.every((node) => node.get(ADDRESS) !== undefined));
  leaver?.engine.leaveNetwork('prod');
  cluster.clock.runFor(5);
  const behind = others.filter((node) => {
    return node.engine.peers('prod').includes('node7') || node.get(ADDRESS) !== undefined;
  });
  assert.deepEqual(
    behind.map(({ localName }) => localName),
    [],
  );
});

slow('all members see a join within 5 ms, without a gossip tick', () => {
  const cluster = new FakeCluster({ seed: 3 });
  const names = Array.from({ length: 40 }, (_, at) => `node${at}`);
  const members = cluster.startOn('prod', names);
  const late = cluster.start('late');
  cluster.join(late);
  cluster.clock.runFor(2_000);
  const told: string[] = [];
  const sendPackets = late.sendPackets.bind(late);
  late.sendPackets = (to, message) => {
    told.push(...to);
    sendPackets(to, message);
  };
  late.engine.joinNetwork('prod');
  assert.deepEqual(told.sort(), names.sort(), 'each of them, and not itself');
  cluster.clock.runFor(5);
  const behind = members.filter(({ engine }) => !engine.peers('prod').includes('late'));
  assert.deepEqual(
    behind.map(({ localName }) => localName),
    [],
  );
});

test('a leave is sent directly to at most 128 members, once each', () => {
  const cluster = new FakeCluster({ seed: 4 });
  const [leaver] = cluster.startOn('prod', ['leaver']) as [FakeNode];
  for (let at = 0; at < 140; at += 1) {
    const name = `node${at}`;
    const address = { host: `10.9.0.${at + 1}`, port: 7946 };
    const metadata = new Uint8Array(0);
    leaver.engine.events.nodeJoined({ name, address, metadata, hasLeft: false });
    const joined = encodeNetworkEvent({ kind: 'join', time: 5, node: name, network: 'prod' });
    leaver.engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.networkEvent, joined));
  }
  assert.equal(leaver.engine.peers('prod').length, 141);
  const told: string[] = [];
  leaver.sendPackets = (names) => {
    told.push(...names);
  };
  leaver.engine.leaveNetwork('prod');
  assert.equal(told.length, 128);
  assert.equal(new Set(told).size, 128);
  assert.equal(told.includes('leaver'), false);
});

slow('members that miss the leave packet learn of it by gossip', () => {
  const cluster = new FakeCluster({ seed: 5, loss: 0.5 });
  const names = Array.from({ length: 12 }, (_, at) => `node${at}`);
  const [leaver, ...others] = cluster.startOn('prod', names) as [FakeNode, ...FakeNode[]];
  leaver.engine.leaveNetwork('prod');
  cluster.clock.runFor(2);
  const isBehind = ({ engine }: FakeNode): boolean => engine.peers('prod').includes('node0');
  assert.ok(others.some(isBehind));
  cluster.clock.runFor(3_000);
  assert.equal(others.some(isBehind), false);
});
