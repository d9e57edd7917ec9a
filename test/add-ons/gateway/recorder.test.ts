import assert from 'node:assert/strict';
import { test } from 'node:test';

import { SimFleet } from '../../../testkit/agents/fleet.ts';
import { Etcd } from '../../../src/coordination/etcd/etcd.ts';
import { decodeAgent } from '../../../src/coordination/etcd/agents.ts';
import type { AgentInfo, AgentStore } from '../../../src/add-ons/gateway/index.ts';
import { Recorder } from '../../../src/add-ons/gateway/recorder.ts';
import type { SimNode } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { FakeEtcd } from '../../../testkit/peers/fake-etcd.ts';
import { slow } from '../../support/slow.ts';

/*
 * Agents in etcd's node list.
 */

slow('a store receives status changes in batches, and no heartbeats', async () => {
  await simulate({ nodes: 3, maxVirtualMs: 200_000_000 }, async (world) => {
    const fake = new FakeEtcd(world.network.clock);
    const storeOf = ({ runtime: { clock, random } }: SimNode): Etcd => {
      const parts = { clock, random, rpc: fake.connect(), prefix: 'networkdb/' };
      return new Etcd({ ...parts, today: () => 0, onProblem: () => undefined });
    };
    const stores = world.nodes.map(storeOf);
    const fleet = new SimFleet(world);
    for (const [at, node] of world.nodes.entries()) await fleet.serve(node, { store: stores[at]! });
    const agents = Array.from({ length: 250 }, (_, at) => fleet.connect(`a${at}`));
    await world.sleep(3_000);
    const counts = async (): Promise<Record<string, number>> => {
      const found: Record<string, number> = {};
      for (const { role, status } of await stores[2]!.nodes()) {
        found[`${role} ${status}`] = (found[`${role} ${status}`] ?? 0) + 1;
      }
      return found;
    };
    assert.deepEqual(await counts(), { 'agent up': 250 });
    const written = fake.calls.filter((call) => call === 'txn').length;
    assert.ok(written < 40, String(written));
    await world.sleep(60_000);
    assert.equal(fake.calls.filter((call) => call === 'txn').length, written);
    fake.isAway = true;
    for (const agent of agents.slice(0, 50)) agent.close();
    await world.sleep(10_000);
    fake.isAway = false;
    await world.sleep(30_000);
    assert.deepEqual(await counts(), { 'agent up': 200, 'agent down': 50 });
    // All gateways and agents die at once. A new gateway cleans up their records.
    for (const agent of agents) agent.close();
    for (const gateway of fleet.gateways) fleet.sockets.kill(gateway);
    const late = await world.spawn({ join: false, name: 'late' });
    await fleet.serve(late, { store: storeOf(late) });
    stores[2] = storeOf(late);
    await world.sleep(30_000);
    assert.deepEqual(await counts(), { 'agent down': 250 });
    await world.sleep(86_400_000);
    assert.deepEqual(await counts(), {});
  });
});

test('version 1 agent records can be decoded', () => {
  const agent = { status: 'up', gateway: 'api-1', since: 1_797_580_800_000 };
  const sample = '{"version":1,"status":"up","gateway":"api-1","since":1797580800000}';
  assert.deepEqual(decodeAgent(sample), agent);
  for (const wrong of ['', 'null', '{}', sample.replace('1', '2'), sample.replace('up', 'x')]) {
    assert.equal(decodeAgent(wrong), null, wrong);
  }
});

slow('the backlog of a store outage is capped, and stale records are corrected later', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const stored = new Map<string, string>();
    let isAway = false;
    const store: AgentStore = {
      recordAgents: (batch) => {
        if (isAway) return Promise.reject(new Error('away'));
        for (const { id, status } of batch) stored.set(id, status);
        return Promise.resolve();
      },
      nodes: () =>
        Promise.resolve(
          [...stored].map(([name, status]) => ({ name, status, role: 'agent', gateway: 'n1' })),
        ),
    };
    const info = (id: string, status: 'up' | 'down'): AgentInfo => ({
      id,
      status,
      gateway: 'n1',
      since: 0,
      state: null,
    });
    async function* watch(): AsyncGenerator<AgentInfo> {
      await world.sleep(2_000);
      yield info('old', 'up');
      await world.sleep(1_000);
      isAway = true;
      for (let at = 0; at < 12_000; at += 1) yield* [info(`a${at}`, 'up'), info(`a${at}`, 'down')];
      yield* [info('new', 'up'), info('old', 'down')];
      await world.sleep(1_000);
      isAway = false;
    }
    const get = (id: string): AgentInfo | undefined => (id === 'new' ? info(id, 'up') : undefined);
    const network = await world.node('n1').db.joinNetwork('prod');
    new Recorder(
      { store, network, agents: { get, watch }, gateways: new Set(['n1']), graceMs: 1_000 },
      new AbortController().signal,
    );
    await world.sleep(30_000);
    assert.deepEqual([stored.size, stored.get('old'), stored.get('new')], [10_001, 'down', 'up']);
  });
});

slow(
  'the store shows the agents of a lost gateway as unknown, then down, and up if it returns',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const fake = new FakeEtcd(world.network.clock);
      const stores = world.nodes.map(({ runtime: { clock, random } }) => {
        const parts = { clock, random, rpc: fake.connect(), prefix: 'networkdb/' };
        return new Etcd({ ...parts, today: () => 0, onProblem: () => undefined });
      });
      const fleet = new SimFleet(world, { heartbeatMs: 60_000, graceMs: 30_000 });
      for (const [at, node] of world.nodes.entries())
        await fleet.serve(node, { store: stores[at]! });
      const { url, node } = fleet.gateways[2]!;
      fleet.connect('ann', { gateways: [url] });
      const statusAfter = async (ms: number): Promise<unknown> => {
        await world.sleep(ms);
        return (await stores[0]!.nodes())[0]?.status;
      };
      assert.equal(await statusAfter(2_000), 'up');
      node.pause(20_000);
      assert.equal(await statusAfter(15_000), 'unknown');
      assert.equal(fake.get('networkdb/lost/n3'), '{"version":1}');
      assert.equal(await statusAfter(15_000), 'up');
      world.partition([[node], world.nodes.slice(0, 2)]);
      assert.equal(await statusAfter(50_000), 'down');
      world.heal();
      assert.equal(await statusAfter(70_000), 'up');
    });
  },
);

slow('a store that has lost its data, or went back to older data, is put right', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const fake = new FakeEtcd(world.network.clock);
    const { clock, random } = world.node('n1').runtime;
    const parts = { clock, random, rpc: fake.connect(), prefix: 'networkdb/' };
    const store = new Etcd({ ...parts, today: () => 0, onProblem: () => undefined });
    const fleet = new SimFleet(world);
    for (const node of world.nodes) await fleet.serve(node, { store });
    fleet.connect('ann', { gateways: [fleet.gateways[0]!.url] });
    fleet.connect('bob', { gateways: [fleet.gateways[1]!.url] });
    await world.sleep(30_000);
    const before = [...(await store.nodes())];
    assert.equal(before.length, 2);
    fake.wipe();
    await world.sleep(61_000);
    assert.deepEqual([...(await store.nodes())], before);

    await store.recordAgents([
      { id: 'ann', status: 'down', gateway: 'n1', since: 1 },
      { id: 'bob', status: 'up', gateway: 'n9', since: 1 },
      { id: 'cy', status: 'up', gateway: 'n2', since: 1 },
    ]);
    await world.sleep(61_000);
    const [ann, bob, cy] = await store.nodes();
    assert.deepEqual([ann, bob, cy?.status], [...before, 'down']);
  });
});

slow(
  "a lost gateway's agents are recorded as down, although a member of the network is no gateway",
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const stored = new Map<string, string>();
      const store: AgentStore = {
        recordAgents: async (batch) => batch.forEach(({ id, status }) => stored.set(id, status)),
        nodes: async () => [],
      };
      const fleet = new SimFleet(world);
      for (const node of world.nodes.slice(0, 2)) await fleet.serve(node, { store });
      await world.node('n3').db.joinNetwork('networkdb.agents');
      const lost = fleet.gateways[0]!;
      const agents = Array.from({ length: 12 }, (_, at) =>
        fleet.connect(`a${at}`, { gateways: [lost.url] }),
      );
      await world.sleep(3_000);
      fleet.sockets.kill(lost);
      for (const agent of agents) agent.close();
      await world.sleep(40_000);
      assert.deepEqual(
        [...stored.values()],
        agents.map(() => 'down'),
      );
    });
  },
);
