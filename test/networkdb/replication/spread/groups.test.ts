// Large networks: groups and zones. No member compares tables here, so every write must arrive by its transport.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace, encodeCapabilities, encodeProfile } from '../../../../src/codec/index.ts';
import { LOCAL_FEATURES } from '../../../../src/networkdb/replica/peers/kinds.ts';
import { groupsOf, membersAmong } from '../../../../src/networkdb/replication/spread/groups.ts';
import type { Audience } from '../../../../src/networkdb/replication/spread/audience.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import { atMost } from '../../../support/costs.ts';
import { slow } from '../../../support/slow.ts';

const LARGE = 3_000;
const NAMES = Array.from({ length: 36 }, (_, at) => `n${10 + at}`);
const zoneOf = (name: string): string => `z${Number(name.slice(1)) % 3}`;
const at = (key: string) => ({ keyspace: asKeyspace('prod'), table: 't', key });

/** Three zones of twelve. `n10` writes, and asks `n11` and `n12` first to serve the other zones. */
function start(featuresOf: (name: string) => number | 'go' = () => LOCAL_FEATURES) {
  const cluster = new FakeCluster({ detectMs: 10_000, tables: { bulkSyncIntervalMs: false } });
  const nodes = NAMES.map((name) => {
    const node = cluster.start(name);
    const profile = { hostname: '', tags: { zone: zoneOf(name) }, isDraining: false };
    const features = featuresOf(name);
    node.metadata =
      features === 'go' ? new Uint8Array(0) : encodeCapabilities(features, encodeProfile(profile));
    node.engine.events.nodeUpdated(node.asClusterNode());
    cluster.join(node);
    node.engine.joinNetwork('prod');
    cluster.clock.runFor(20);
    return node;
  });
  cluster.clock.runFor(6_000);
  const [writer, head] = nodes as [FakeNode, FakeNode];
  return {
    ...{ cluster, nodes, writer, head },
    write: (key: string, bytes = LARGE) => writer.engine.writer.set(at(key), new Uint8Array(bytes)),
    /** Lets time pass. @returns the running members that lack a key */
    lacking: (key: string, afterMs: number): string[] => {
      cluster.clock.runFor(afterMs);
      return nodes.flatMap((node) => (node.isUp && !node.get(at(key)) ? node.localName : []));
    },
  };
}

const counted = (nodes: readonly FakeNode[], name: string): number =>
  nodes.reduce((sum, { engine }) => sum + (engine.stats().counters[name] ?? 0), 0);

test('the ranges of the groups name each member once, whatever list a member has', () => {
  const audienceOf = (names: string[]) =>
    ({ ownZone: '', peers: names, zones: new Map([['', names]]) }) as unknown as Audience;
  const all = Array.from({ length: 200 }, (_, n) => `m${100 + n}`);
  const { ownGroup, others } = groupsOf(audienceOf(all.filter((_, n) => n % 7 !== 0)), 'writer');
  assert.ok(others.every(({ members }) => members.length >= 12 && members.length <= 24));
  const served = others.flatMap(({ recipients }) => membersAmong(audienceOf(all), recipients));
  const belowOwnGroup = all.filter((name) => name < (ownGroup[0] as string));
  assert.deepEqual(served, belowOwnGroup);
});

// @shows saving-11
slow('a write enters each other zone once by link', () => {
  const { nodes, writer, write, lacking } = start();
  write('large');
  assert.deepEqual(lacking('large', 50), []);
  atMost(counted([writer], 'tables.sent.events'), 11 + 2, 'copies from the writer');
  atMost(counted(nodes, 'tables.sent.events'), 35, 'copies');
});

// @shows convergence-3
slow('another member serves a group when the one that was asked crashes or is cut off', () => {
  const { cluster, nodes, writer, head, write, lacking } = start();
  write('first');
  cluster.clock.runFor(2_000);
  write('in flight');
  cluster.crash(head);
  assert.deepEqual(lacking('in flight', 1_500), []);
  write('later');
  assert.deepEqual(lacking('later', 50), []);
  const canReach = cluster.canReach.bind(cluster);
  const pair = [writer, nodes[2]];
  cluster.canReach = (a, b) => canReach(a, b) && !(pair.includes(a) && pair.includes(b));
  cluster.clock.runFor(2_000);
  write('cut');
  assert.deepEqual(lacking('cut', 1_500), []);
});

slow('a write reaches the members of other groups that its writer has not heard of', () => {
  const { nodes, writer, write, lacking } = start();
  for (const unknown of [nodes[1], nodes[35]] as FakeNode[]) {
    writer.engine.events.nodeGone(unknown.asClusterNode());
  }
  write('large');
  assert.deepEqual(lacking('large', 50), []);
});

slow('a Go member is served, and never asked to serve a group', () => {
  const isGo = (name: string): boolean => zoneOf(name) === 'z0' || name === 'n11';
  const { nodes, write, lacking } = start((name) => (isGo(name) ? 'go' : LOCAL_FEATURES));
  write('large');
  assert.deepEqual(lacking('large', 50), []);
  const older = nodes.filter(({ localName }) => isGo(localName));
  assert.equal(counted(older, 'tables.sent.events'), 0);
});
