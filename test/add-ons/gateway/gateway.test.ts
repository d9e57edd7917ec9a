import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { SimGateway } from '../../../testkit/agents/sockets.ts';
import { SimFleet } from '../../../testkit/agents/fleet.ts';
import type { Agent, AgentEvent } from '../../../src/add-ons/agent/index.ts';
import { GatewayDirectory } from '../../../src/add-ons/gateway/directory.ts';
import type { GatewayOptions } from '../../../src/add-ons/gateway/gateway.ts';
import type { Network } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

/*
 * Gateways and agents in virtual time.
 */

async function served(
  world: World,
  options: Partial<GatewayOptions> = {},
): Promise<{ fleet: SimFleet; gateways: SimGateway[] }> {
  const fleet = new SimFleet(world, options);
  const gateways = await Promise.all(world.nodes.map((node) => fleet.serve(node)));
  return { fleet, gateways };
}

function connected(agents: readonly Agent[]): boolean {
  return agents.every(({ status }) => status === 'connected');
}

/** Every change of an agent's status at one gateway. */
function follow(world: World, { gateway }: SimGateway): string[] {
  const lines: string[] = [];
  const read = async (): Promise<void> => {
    for await (const { id, status } of gateway.agents.watch()) lines.push(`${id} ${status}`);
  };
  read().catch((error: unknown) => {
    world.fail(error);
  });
  return lines;
}

slow('agents see tables as live maps, and members see agents with their state', async () => {
  await simulate({ nodes: 2, checks: true }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('prod')));
    const tasks = networks.map((network) => network.table('tasks', json<string>()));
    tasks[0]!.set('ann/1', 'first');
    tasks[0]!.set('anna/1', 'of another');
    const tables = ({ id }: { id: string }) => [{ table: tasks[1]!, prefix: `${id}/` }];
    const fleet = new SimFleet(world, { tables });
    const second = await fleet.serve(world.node('n2'));
    const ann = fleet.connect('ann', { state: { page: '/' } });
    const seen: AgentEvent[] = [];
    ann.listen((event) => seen.push(event));
    const map = ann.table<string>('tasks');
    await world.until(() => map.size === 1);
    assert.deepEqual([...map], [['ann/1', 'first']]);
    tasks[0]!.set('ann/2', 'second');
    tasks[0]!.delete('ann/1');
    await world.until(() => map.has('ann/2') && !map.has('ann/1'));
    const { gateway } = second;
    assert.deepEqual(gateway.agents.get('ann')?.state, { page: '/' });
    for (const page of ['/a', '/b', '/c']) ann.set({ page });
    await world.sleep(1_000);
    assert.deepEqual(gateway.agents.list()[0]?.state, { page: '/c' });
    assert.deepEqual(
      seen.map((event) => ('keys' in event ? event.keys.join() : event.kind)),
      ['status', 'ann/1', 'ann/2,ann/1'],
    );
    ann.close();
    await world.sleep(500);
    assert.deepEqual(gateway.agents.list(), []);
    for (const node of world.nodes) await node.close();
  });
});

slow(
  'agents of a killed gateway reconnect within a second, and none is reported down',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const { fleet, gateways } = await served(world);
      const agents = Array.from({ length: 60 }, (_, at) => fleet.connect(`a${at}`));
      await world.until(() => connected(agents));
      const counts = gateways.map(({ gateway }) => gateway.stats().agents);
      assert.ok(
        counts.every((count) => count > 5),
        counts.join(),
      );
      await world.sleep(2_000);
      const reported = follow(world, gateways[1]!);
      await world.sleep(100);
      fleet.sockets.kill(gateways[0]!);
      await world.sleep(10);
      assert.ok(!connected(agents));
      const since = world.now;
      await world.until(() => connected(agents));
      assert.ok(world.now - since < 1_000, String(world.now - since));
      await world.sleep(60_000);
      assert.deepEqual(
        reported.filter((line) => line.endsWith('down')),
        [],
      );
      assert.equal(gateways[1]!.gateway.agents.list().length, 60);
      assert.ok(gateways[1]!.gateway.agents.list().every(({ status }) => status === 'up'));
    });
  },
);

slow('a silent agent is down after three heartbeats, and up again when it reconnects', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { fleet, gateways } = await served(world);
    const reported = follow(world, gateways[1]!);
    const [first] = gateways;
    fleet.connect('ann', { gateways: [first!.url], allowedHosts: ['n1.test'] });
    await world.sleep(1_000);
    // Cut the socket without notifying either side.
    fleet.sockets.cut.add(first!.url);
    await world.sleep(10_000);
    assert.deepEqual(reported, ['ann up']);
    await world.until(() => reported.length > 1, { withinMs: 8_000 });
    assert.deepEqual(reported, ['ann up', 'ann down']);
    fleet.sockets.cut.clear();
    await world.until(() => reported.length > 2, { withinMs: 60_000 });
    assert.equal(reported[2], 'ann up');
  });
});

slow(
  'the heartbeat interval applies to all gateways and outlives the gateway that set it',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const { fleet, gateways } = await served(world);
      gateways[0]!.gateway.setHeartbeat(60_000);
      await world.sleep(1_000);
      fleet.sockets.kill(gateways[0]!);
      await world.sleep(20_000);
      const later = await fleet.serve(await world.spawn({ name: 'late' }));
      const reported = follow(world, later);
      fleet.connect('ann', { gateways: [later.url], allowedHosts: ['late.test'] });
      await world.sleep(1_000);
      fleet.sockets.cut.add(later.url);
      await world.sleep(170_000);
      assert.deepEqual(reported, ['ann up']);
      await world.sleep(12_000);
      assert.deepEqual(reported, ['ann up', 'ann down']);
    });
  },
);

slow(
  'a drained gateway loses its agents to the others, and gets none until its weight is back',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const { fleet, gateways } = await served(world);
      const agents = Array.from({ length: 30 }, (_, at) => fleet.connect(`a${at}`));
      await world.until(() => connected(agents));
      await world.sleep(2_000);
      const reported = follow(world, gateways[1]!);
      await gateways[0]!.gateway.drain({ overMs: 3_000 });
      await world.sleep(3_000);
      assert.ok(agents.every(({ gateway }) => gateway !== gateways[0]!.url));
      assert.ok(connected(agents));
      assert.equal(gateways[0]!.gateway.stats().agents, 0);
      gateways[0]!.gateway.setWeight(1_000);
      await world.sleep(500);
      await gateways[1]!.gateway.drain();
      await world.sleep(3_000);
      assert.ok(gateways[0]!.gateway.stats().agents > 0);
      assert.deepEqual(
        reported.filter((line) => line.endsWith('down')),
        [],
      );
    });
  },
);

slow('the leader answers requests, and agents stay connected when it changes', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    let leader: string | undefined = 'n1';
    const held: (() => void)[] = [];
    const onRequest = async (id: string, body: unknown): Promise<unknown> => {
      if (body === 'wrong') throw new Error('secret');
      if (body === 'large') return 10n;
      if (body === 'hold') await new Promise<void>((resolve) => held.push(resolve));
      return { id, body, by: leader };
    };
    const { fleet, gateways } = await served(world, { onRequest, leader: () => leader });
    const ann = fleet.connect('ann', { gateways: [gateways[1]!.url] });
    // The request waits for the connection.
    assert.deepEqual(await ann.request('x'), { id: 'ann', body: 'x', by: 'n1' });
    const failed = async (body: string, code: string, message = /./): Promise<void> => {
      await assert.rejects(ann.request(body), (error: Error & { code?: string }) => {
        assert.doesNotMatch(error.message, /secret/);
        assert.match(error.message, message);
        return error.code === code;
      });
    };
    await failed('wrong', 'ERR_REQUEST_FAILED');
    await failed('large', 'ERR_REQUEST_FAILED');
    leader = undefined;
    await failed('x', 'ERR_LEADER_UNKNOWN');
    leader = 'n1';
    const lost = failed('hold', 'ERR_REQUEST_LOST');
    await world.until(() => held.length === 1);
    fleet.sockets.kill(gateways[0]!);
    await lost;
    assert.equal(ann.status, 'connected');
    leader = 'n3';
    assert.deepEqual(await ann.request('y'), { id: 'ann', body: 'y', by: 'n3' });
    const controller = new AbortController();
    const aborted = ann.request('hold', { signal: controller.signal });
    controller.abort(new Error('enough'));
    await assert.rejects(aborted, /enough/);
    const many = Array.from({ length: 70 }, () => ann.request('hold'));
    const outcomes = Promise.allSettled(many);
    await world.sleep(100);
    ann.close();
    const codes = (await outcomes).map((each) => {
      return each.status === 'rejected' ? (each.reason as { code: string }).code : 'answered';
    });
    assert.equal(codes.filter((code) => code === 'ERR_AGENT_LIMIT').length, 7);
    assert.ok(codes.includes('ERR_CLOSED'));
  });
});

slow('a second agent with the same id replaces the first', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { fleet, gateways } = await served(world);
    const at = (index: number): { gateways: string[] } => ({ gateways: [gateways[index]!.url] });
    const errors: unknown[] = [];
    const watchEnd = (agent: Agent): Agent => {
      agent.listen((event) => {
        if (event.kind === 'status' && event.error) errors.push(event.error.code);
      });
      return agent;
    };
    const first = watchEnd(fleet.connect('ann', at(0)));
    await world.sleep(2_000);
    const second = fleet.connect('ann', at(0));
    await world.sleep(100);
    assert.deepEqual([first.status, second.status], ['closed', 'connected']);
    const third = fleet.connect('ann', at(1));
    watchEnd(second);
    await world.sleep(10_000);
    assert.deepEqual([second.status, third.status], ['closed', 'connected']);
    assert.deepEqual(errors, ['ERR_AGENT_REPLACED', 'ERR_AGENT_REPLACED']);
    await world.sleep(60_000);
    assert.equal(third.status, 'connected');
    assert.equal(gateways[0]!.gateway.agents.list().length, 1);
  });
});

slow('a paused gateway reports no live agent down', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { fleet, gateways } = await served(world);
    const agents = Array.from({ length: 20 }, (_, at) => fleet.connect(`a${at}`));
    await world.until(() => connected(agents));
    const reported = follow(world, gateways[0]!);
    for (const ms of [900, 4_000, 20_000]) {
      world.node('n1').pause(ms);
      await world.sleep(40_000);
    }
    assert.deepEqual(
      reported.filter((line) => line.endsWith('down')),
      [],
    );
    assert.ok(connected(agents));
  });
});

slow('agents of a closed gateway move without being reported down', async () => {
  await simulate({ nodes: 2, checks: true }, async (world) => {
    const { fleet, gateways } = await served(world);
    const agents = Array.from({ length: 20 }, (_, at) => fleet.connect(`a${at}`));
    await world.until(() => connected(agents));
    await world.sleep(1_000);
    const reported = follow(world, gateways[1]!);
    gateways[0]!.gateway.close();
    gateways[0]!.gateway.close();
    assert.throws(() => gateways[0]!.gateway.setWeight(1), { code: 'ERR_CLOSED' });
    await world.sleep(30_000);
    assert.equal(gateways[1]!.gateway.agents.list().length, 20);
    assert.deepEqual(
      reported.filter((line) => line.endsWith('down')),
      [],
    );
    // The node can run a new gateway.
    await fleet.serve(world.node('n1'));
    for (const agent of agents) agent.close();
    await world.sleep(1_000);
    assert.deepEqual(gateways[1]!.gateway.agents.list(), []);
    for (const node of world.nodes) await node.close();
  });
});

test('a view that is too large is refused, and the others are sent', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const prod: Network = await world.node('n1').db.joinNetwork('prod');
    const [large, small] = ['large', 'small'].map((name) => prod.table(name, json<unknown>()));
    for (let at = 0; at < 12; at += 1) large!.set(`k${at}`, 'x'.repeat(100_000));
    small!.set('a', 1);
    let views = [large!, small!].map((table) => ({ table, prefix: '' }));
    const { fleet } = await served(world, { tables: () => views });
    const ann = fleet.connect('ann');
    const errors: string[] = [];
    ann.listen((event) => {
      if (event.kind === 'table' && 'error' in event)
        errors.push(`${event.table} ${event.error.code}`);
    });
    await world.until(() => ann.table('small').size === 1);
    assert.deepEqual(errors, ['large ERR_AGENT_LIMIT']);
    assert.equal(ann.table('large').size, 0);
    // The gateway's log advises a longer prefix.
    views = [{ table: large!, prefix: 'k1' }];
    const bob = fleet.connect('bob');
    await world.until(() => bob.table('large').size === 3);
  });
});

slow('reconnecting agents choose gateways by their latest weights', async () => {
  await simulate({ nodes: 4 }, async (world) => {
    const { fleet, gateways } = await served(world);
    const agents = Array.from({ length: 200 }, (_, at) =>
      fleet.connect(`a${at}`, { gateways: [gateways[0]!.url] }),
    );
    await world.sleep(1_000);
    gateways[1]!.gateway.setWeight(4);
    gateways[3]!.gateway.setWeight(0);
    await world.sleep(1_000);
    fleet.sockets.kill(gateways[0]!);
    await world.sleep(1_000);
    const [, heavy, light, none] = gateways.map(({ gateway }) => gateway.stats().agents);
    assert.ok(connected(agents));
    assert.ok(heavy! > 135 && light! > 15 && none === 0, `${heavy}, ${light}, ${none}`);
  });
});

slow(
  'after a failover a gateway accepts the agents first and publishes them within a second',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const { fleet, gateways } = await served(world);
      const agents = Array.from({ length: 100 }, (_, at) =>
        fleet.connect(`a${at}`, { gateways: [gateways[0]!.url] }),
      );
      await world.sleep(2_000);
      const reported = follow(world, gateways[1]!);
      const moved = (): number =>
        gateways[1]!.gateway.agents.list().filter(({ gateway }) => gateway === 'n2').length;
      fleet.sockets.kill(gateways[0]!);
      await world.sleep(200);
      assert.ok(connected(agents) && moved() < 100);
      await world.sleep(1_000);
      assert.equal(moved(), 100);
      await world.sleep(60_000);
      assert.ok(reported.every((line) => line.endsWith('up')));
    });
  },
);

test('authorize sees the claimed id and decides the real one', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { fleet, gateways } = await served(world, {
      authorize: ({ id, token }) => `${token}:${id}`,
    });
    fleet.connect('ann', { id: 'phone' });
    await world.sleep(100);
    assert.equal(gateways[0]!.gateway.agents.list()[0]?.id, 'ann:phone');
  });
});

test('set sends a mutated object again, and undefined as null', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { fleet, gateways } = await served(world);
    const state = { count: 0 };
    const ann = fleet.connect<unknown>('ann', { state });
    await world.sleep(100);
    state.count = 1;
    for (const next of [state, undefined]) {
      ann.set(next);
      await world.sleep(200);
      assert.deepEqual(gateways[0]!.gateway.agents.get('ann')?.state, next ?? null);
    }
  });
});

test('an agent retries when its token function throws', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { fleet } = await served(world);
    let calls = 0;
    const token = (): string => {
      if ((calls += 1) === 1) throw new Error('not logged in');
      return 'ann';
    };
    const ann = fleet.connect('ann', { token });
    await world.sleep(1_000);
    assert.equal(ann.status, 'connected');
  });
});

test("a repeated heartbeat interval beats another gateway's earlier one", async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('gateways')));
    const [a, b] = networks.map((network) => new GatewayDirectory(network, 'ws://a.test', 20_000));
    a!.setHeartbeat(5_000);
    await world.sleep(100);
    world.partition([['n1']]);
    b!.setHeartbeat(60_000);
    await world.sleep(100);
    a!.setHeartbeat(5_000);
    world.heal();
    await world.sleep(5_000);
    b!.refresh();
    assert.equal(b!.heartbeatMs, 5_000);
  });
});
