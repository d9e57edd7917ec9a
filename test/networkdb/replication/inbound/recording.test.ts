// A whole cluster restarts with the same keys, names and addresses but no state. An outsider then
// replays traffic recorded before the restart.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../../src/codec/index.ts';
import type { Network, Table } from '../../../../src/networkdb/index.ts';
import { utf8 } from '../../../../src/networkdb/index.ts';
import type { ClusterNode } from '../../../../testkit/cluster.ts';
import { DbCluster } from '../../../../testkit/cluster.ts';
import { FakeCluster, encode, view } from '../../../../testkit/peers/fake-membership.ts';
import { RawPeer } from '../../../../testkit/peers/raw-peer.ts';
import { slow } from '../../../support/slow.ts';

const NAMES = ['a', 'b', 'c'];
const hostOf = (name: string): string => `10.7.0.${NAMES.indexOf(name) + 1}`;

interface Life {
  readonly tables: Table<string>[];
  leaveNetwork(at: number): void;
  stop(): Promise<void>;
}

async function startAll(cluster: DbCluster): Promise<Life> {
  const encryption = { keys: [new Uint8Array(32).fill(9)] };
  const nodes: ClusterNode[] = [];
  for (const nodeName of NAMES) {
    nodes.push(await cluster.spawnDb({ nodeName, encryption }, hostOf(nodeName)));
  }
  for (const { db } of nodes.slice(1)) await cluster.settle(db.join([hostOf('a')]));
  const networks: Network[] = [];
  for (const { db } of nodes) networks.push(await cluster.settle(db.joinNetwork('n')));
  cluster.runFor(1_000);
  return {
    tables: networks.map((network) => network.table('t', utf8())),
    leaveNetwork: (at) => networks[at]?.leave(),
    stop: async () => {
      for (const { db } of nodes) await cluster.settle(db.close());
    },
  };
}

slow(
  'traffic replayed after a full cluster restart overwrites no live entry and leaves no trace',
  async () => {
    const cluster = new DbCluster();
    const earlier = await startAll(cluster);
    const [, b] = earlier.tables as [Table<string>, Table<string>];
    for (let i = 0; i < 200; i += 1) b.set('busy', `x${i}`);
    cluster.runFor(500);
    const recorded: Uint8Array[] = [];
    cluster.network.onPacket = (_from, _to, bytes) => recorded.push(bytes.slice());
    b.set('replaced', 'old value of b');
    b.set('deleted', 'old value of b');
    cluster.runFor(300);
    b.delete('deleted');
    cluster.runFor(500);
    earlier.leaveNetwork(1);
    cluster.runFor(500);
    cluster.network.onPacket = null;
    await earlier.stop();
    assert.ok(recorded.length > 10);

    const today = await startAll(cluster);
    const [first, second] = today.tables as [Table<string>, Table<string>];
    const expected = { replaced: 'value of a', deleted: 'value of a', own: 'value of b' };
    first.set('replaced', expected.replaced);
    first.set('deleted', expected.deleted);
    second.set('own', expected.own);
    cluster.runFor(500);
    const raw = await RawPeer.start(cluster, { host: '10.9.0.1' });
    const all = (table: Table<string>): object =>
      Object.fromEntries([...table.entries()].map(({ key, value }) => [key, value]));
    // A replayed key with no newer write is visible until its owner corrects it.
    const checkLive = (): void => {
      for (const table of today.tables)
        assert.deepEqual({ ...all(table), ...expected }, all(table));
    };
    for (const datagram of recorded) {
      for (const name of NAMES) raw.sendBytes({ host: hostOf(name) }, datagram);
      cluster.runFor(5);
      checkLive();
    }
    for (let i = 0; i < 30; i += 1) {
      cluster.runFor(1_000);
      checkLive();
    }
    for (const table of today.tables) assert.deepEqual(all(table), expected);
    await cluster.close();
    await cluster.settle(raw.close());
  },
);

test('each write beats those its writer has seen, even if wall clocks are years apart or unset', () => {
  const dates: Record<string, number> = {
    right: Date.UTC(2026, 6, 1),
    unset: 0,
    ahead: Date.UTC(2049, 0, 1),
    absurd: Date.UTC(2300, 0, 1),
  };
  const cluster = new FakeCluster({ dateOf: (name) => dates[name] ?? 0 });
  const nodes = cluster.startOn('prod', Object.keys(dates));
  const at = { keyspace: asKeyspace('prod'), table: 't', key: 'k' };
  for (let round = 0; round < 2; round += 1) {
    for (const writer of nodes) {
      writer.engine.writer.set(at, encode(`${round} of ${writer.localName}`));
      cluster.clock.runFor(1_000);
      for (const node of nodes) {
        assert.deepEqual(view(node), { k: `${round} of ${writer.localName}` });
        assert.deepEqual(node.warnings, []);
      }
    }
  }
});
