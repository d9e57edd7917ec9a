import assert from 'node:assert/strict';
import { test } from 'node:test';

import { SimFleet } from '../../../testkit/agents/fleet.ts';
import { json } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import type { TestSocket } from './test-socket.ts';
import { gatewayOf } from './test-socket.ts';

const leader = (): string => 'n2';

function answers({ sent }: TestSocket): string[] {
  return sent.filter((text) => text.startsWith('{"answer"'));
}

slow('a late answer does not reach another agent after the gateway restarts', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const onRequest = (id: string): Promise<string> => world.sleep(5_000).then(() => `for ${id}`);
    await new SimFleet(world).serve(world.node('n2'), { leader, onRequest });
    const old = await gatewayOf(world, { leader });
    (await old.enter('ann')).handlers?.message('{"ask":1}');
    await world.sleep(500);
    old.gateway.close();
    const bob = await (await gatewayOf(world, { leader })).enter('bob');
    bob.handlers?.message('{"ask":1}');
    await world.sleep(6_000);
    assert.deepEqual(answers(bob), ['{"answer":1,"body":"for bob"}']);
  });
});

test('an answer that JSON cannot represent fails the request', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const socket = await (await gatewayOf(world, { onRequest: () => leader })).enter('ann');
    socket.handlers?.message('{"ask":1}');
    await world.sleep(1);
    assert.deepEqual(answers(socket), ['{"answer":1,"error":"ERR_REQUEST_FAILED"}']);
  });
});

slow('an agent may send a request while it downloads its first snapshot', async (t) => {
  await simulate({ nodes: 1 }, async (world) => {
    const table = (await world.node('n1').db.joinNetwork('prod')).table('news', json());
    for (let at = 0; at < 400; at += 1) table.set(`k${at}`, 'x'.repeat(800));
    const { open } = await gatewayOf(world, { tables: () => [{ table }], onRequest: () => 1 });
    const socket = open();
    const send = t.mock.method(socket, 'send', ({ length }: string | Uint8Array) => {
      socket.waitingBytes += length;
    });
    socket.handlers?.message('{"hello":{"token":"ann","session":"s","dial":1}}');
    await world.sleep(1);
    send.mock.restore();
    socket.handlers?.message('{"ask":1}');
    await world.sleep(1);
    assert.deepEqual(answers(socket), ['{"answer":1,"body":1}']);
  });
});

for (const nodes of [1, 2]) {
  slow(
    `every request runs once and is answered while one of ${nodes} gateways drains`,
    async () => {
      await simulate({ nodes }, async (world) => {
        let runs = 0;
        const onRequest = (_: string, body: unknown): Promise<unknown> => {
          runs += 1;
          return world.sleep(200).then(() => body);
        };
        const fleet = new SimFleet(world, { onRequest });
        const { gateway } = await fleet.serve(world.node('n1'));
        const agents = Array.from({ length: 16 }, (_, at) => fleet.connect(`a${at}`));
        if (nodes > 1) await fleet.serve(world.node('n2'));
        await world.sleep(2_000);
        const work = [...agents, ...agents].map(async (agent, at) => {
          await world.sleep(7 * at);
          for (let step = 0; step < 10; step += 1) assert.equal(await agent.request(step), step);
        });
        await gateway.drain();
        if (nodes > 1) gateway.close();
        await Promise.all(work);
        assert.equal(runs, 320);
      });
    },
  );
}

slow('drain waits for a hanging request only until it times out', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const onRequest = (): Promise<never> => new Promise(() => undefined);
    const { gateway, enter } = await gatewayOf(world, { heartbeatMs: 60_000, onRequest });
    const socket = await enter('ann');
    socket.handlers?.message('{"ask":1}');
    await gateway.drain();
    assert.deepEqual(answers(socket), ['{"answer":1,"error":"ERR_REQUEST_LOST"}']);
    assert.equal(socket.end, '4000 ');
  });
});

slow('an answer above 256 KiB fails the request, whether local or relayed', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const fleet = new SimFleet(world, { leader, onRequest: (_, size) => 'x'.repeat(Number(size)) });
    for (const node of world.nodes) await fleet.serve(node);
    await world.sleep(1_000);
    for (const { url, node } of fleet.gateways) {
      const agent = fleet.connect(node.name, { gateways: [url] });
      assert.equal((await agent.request<string>(262_000)).length, 262_000);
      await assert.rejects(agent.request(262_144), { code: 'ERR_REQUEST_FAILED' });
    }
  });
});

slow('a leader that is no member, or runs no gateway, is unknown after 30 s', async () => {
  for (const nodes of [1, 2]) {
    await simulate({ nodes }, async (world) => {
      const socket = await (await gatewayOf(world, { leader, heartbeatMs: 60_000 })).enter('ann');
      socket.handlers?.message('{"ask":1}');
      await world.sleep(29_900);
      assert.deepEqual(answers(socket), []);
      await world.sleep(200);
      assert.deepEqual(answers(socket), ['{"answer":1,"error":"ERR_LEADER_UNKNOWN"}']);
    });
  }
});

slow(
  'requests wait through a handover in which gateways disagree, and run once and in order',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const believed: Record<string, string | undefined> = { n1: 'n2', n2: 'n2', n3: 'n2' };
      const ran: unknown[] = [];
      const fleet = new SimFleet(world, { onRequest: (_, body) => ran.push(body) });
      for (const node of world.nodes)
        await fleet.serve(node, { leader: () => believed[node.name] });
      await world.sleep(1_000);
      const agent = fleet.connect('ann', { gateways: [fleet.gateways[0]!.url] });
      await agent.request(0);
      believed['n2'] = believed['n3'] = undefined;
      const asked = [1, 2, 3].map((body) => agent.request(body));
      await world.sleep(3_000);
      believed['n1'] = undefined;
      await world.sleep(3_000);
      asked.push(agent.request(4));
      await world.sleep(9_000);
      assert.equal(fleet.gateways[0]?.gateway.stats().heldRequests, 4);
      believed['n1'] = believed['n3'] = 'n3';
      await Promise.all(asked);
      assert.deepEqual(ran, [0, 1, 2, 3, 4]);
    });
  },
);

test('a held request does not run once its agent is gone', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const leaders: string[] = [];
    let runs = 0;
    const options = { leader: () => leaders[0], onRequest: () => (runs += 1) };
    const { gateway, enter } = await gatewayOf(world, options);
    (await enter('ann')).handlers?.message('{"ask":1}');
    await gateway.disconnect('ann');
    leaders.push('n1');
    await world.sleep(1_000);
    assert.deepEqual([runs, gateway.stats().pendingRequests], [0, 0]);
  });
});

slow('when the leader crashes, only the request that it had is lost', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    let name = 'n2';
    const ran: unknown[] = [];
    const onRequest = (_: string, body: unknown): Promise<unknown> => {
      ran.push(body);
      return world.sleep(100).then(() => body);
    };
    const fleet = new SimFleet(world, { leader: () => name, onRequest });
    for (const node of world.nodes) await fleet.serve(node);
    await world.sleep(1_000);
    const agent = fleet.connect('ann', { gateways: [fleet.gateways[0]!.url] });
    const ask = (body: number): Promise<unknown> =>
      agent.request(body).catch((error: unknown) => (error as { code: string }).code);
    await ask(0);
    const asked = [ask(1)];
    await world.sleep(50);
    fleet.sockets.kill(fleet.gateways[1]!);
    // etcd names the dead leader until its lease ends.
    for (let body = 2; body < 32; body += 1)
      asked.push(world.sleep(500 * body - 950).then(() => ask(body)));
    await world.sleep(15_000);
    name = 'n3';
    const bodies = Array.from({ length: 32 }, (_, at) => at);
    assert.deepEqual(await Promise.all(asked), ['ERR_REQUEST_LOST', ...bodies.slice(2)]);
    assert.deepEqual(ran, bodies);
  });
});

slow(
  'a draining member gives up its agents and takes none until it resumes, unless it is the last',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const fleet = new SimFleet(world, {
        onRequest: (_, body) => world.sleep(300).then(() => body),
      });
      for (const node of world.nodes) await fleet.serve(node);
      const connectedAfter = async (ms: number): Promise<number[]> => {
        await world.sleep(ms);
        return fleet.gateways.map(({ gateway }) => gateway.stats().connected);
      };
      const gateways = [fleet.gateways[0]!.url];
      const work = ['ann', 'bob', 'cy'].map(async (id) => {
        const agent = fleet.connect(id, { gateways });
        for (let step = 0; step < 40; step += 1) assert.equal(await agent.request(step), step);
      });
      assert.deepEqual(await connectedAfter(1_000), [3, 0]);
      world.node('n1').db.drain();
      assert.deepEqual(await connectedAfter(3_000), [0, 3]);
      const late = fleet.connect('dee', { gateways });
      assert.deepEqual(await connectedAfter(1_000), [0, 3]);
      late.close();
      world.node('n2').db.drain();
      assert.deepEqual(await connectedAfter(3_000), [0, 3]);
      world.node('n1').db.resume();
      assert.deepEqual(await connectedAfter(4_000), [3, 0]);
      await Promise.all(work);
    });
  },
);

slow(
  'a former leader drains only once it has answered the requests of other gateways',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      let office = 'n2';
      const fleet = new SimFleet(world, {
        leader: () => office,
        onRequest: (_, body) =>
          body === 'hang' ? new Promise(() => undefined) : world.sleep(3_000).then(() => body),
      });
      await fleet.serve(world.node('n1'));
      const agent = fleet.connect('ann');
      const { gateway, node } = await fleet.serve(world.node('n2'));
      await world.sleep(1_000);
      const hanging = assert.rejects(agent.request('hang'), { code: 'ERR_REQUEST_LOST' });
      await world.sleep(29_000);
      const answer = agent.request('work');
      await world.sleep(100);
      office = 'n1';
      await gateway.drain();
      gateway.close();
      await node.stop();
      assert.equal(await answer, 'work');
      await hanging;
    });
  },
);
