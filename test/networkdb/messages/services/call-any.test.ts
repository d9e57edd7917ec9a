import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Service } from '../../../../src/index.ts';
import { json, utf8 } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import { serviceOf, spread, withServers } from './cluster.ts';

const refusalsOf = (world: World, name: string): number =>
  world.node(name).db.stats().tables.counters['services.refused'] ?? 0;

slow(
  'callAny() gives the servers turns, and asks a member that does not serve only now and then',
  async () => {
    await withServers(['n1', 'n2', 'n3'], async (world) => {
      assert.deepEqual(await spread(world, 30), { n1: 10, n2: 10, n3: 10 });
      assert.equal(refusalsOf(world, 'n4'), 1);
      serviceOf(world, 'n4').serve(() => 'n4');
      await world.sleep(1_000);
      await spread(world, 10);
      assert.deepEqual(await spread(world, 8), { n1: 2, n2: 2, n3: 2, n4: 2 });
    });
  },
);

// @shows messages-14
test('callAny() tries another member only if the request has not run', async () => {
  await withServers([], async (world) => {
    const caller = serviceOf(world, 'n1');
    const fields = { service: 's', reason: 'unserved', mayHaveRun: false };
    await assert.rejects(caller.callAny(), { code: 'ERR_CALL_REFUSED', fields });
    const runs: unknown[] = [];
    for (const name of ['n2', 'n3']) {
      serviceOf(world, name).serve((request) => {
        runs.push(request);
        if (request === 'throw') throw new Error('a bug');
        world.node(name).crash();
        return name;
      });
    }
    await assert.rejects(caller.callAny('throw'), { code: 'ERR_CALL_FAILED' });
    await assert.rejects(caller.callAny('crash'), { code: 'ERR_CALL_LOST' });
    assert.deepEqual(runs, ['throw', 'crash']);
  });
});

slow(
  'a frozen server costs one call, however short the timeout, and is used again afterwards',
  async () => {
    await withServers(['n2', 'n3', 'n4'], async (world) => {
      await spread(world, 6);
      world.node('n2').pause(3_000);
      assert.equal((await spread(world, 250, 50))['ERR_TIMEOUT'], 1);
      await world.sleep(3_000);
      assert.deepEqual(await spread(world, 6), { n2: 2, n3: 2, n4: 2 });
    });
  },
);

slow(
  'a request that cannot be sent goes to another server, or waits if there is none',
  async () => {
    for (const servers of [['n2', 'n3'], ['n2']]) {
      await withServers(servers, async (world) => {
        world.node('n2').pause(900);
        assert.deepEqual(await spread(world, 4, 1_000), { [servers.at(-1)!]: 4 });
        await world.sleep(2_000);
        const served = servers.map(
          (name) => world.node(name).db.stats().tables.counters['services.served'],
        );
        assert.equal((served[0] ?? 0) + (served[1] ?? 0), 4);
      });
    }
  },
);

slow('a frozen member that has refused before costs no call', async () => {
  await withServers(['n2'], async (world) => {
    await spread(world, 5);
    await world.sleep(2_000);
    world.node('n3').pause(3_000);
    assert.deepEqual(await spread(world, 50), { n2: 50 });
  });
});

slow('a slow server gets fewer calls', async () => {
  await withServers(['n2'], async (world) => {
    serviceOf(world, 'n3').serve(() => world.sleep(200).then(() => 'n3'));
    const { n3 = 0 } = await spread(world, 100);
    assert.ok(n3 >= 4 && n3 <= 6, String(n3));
  });
});

slow('draining members come after the others, and suspects after those', async () => {
  await withServers(['n2', 'n3'], async (world) => {
    world.node('n2').db.drain();
    await world.sleep(1_000);
    assert.deepEqual(await spread(world, 6), { n3: 6 });
    world.node('n3').pause(20_000);
    await world.until(() => world.node('n1').db.node.isSuspect('n3'));
    assert.deepEqual(await spread(world, 6), { n2: 6 });
  });
});

slow(
  'a member that joins and does not serve delays no call, nor does a server that stops',
  async () => {
    await withServers(['n2', 'n3'], async (world) => {
      const calls = spread(world, 400, 50);
      await (await world.spawn()).db.joinNetwork('n');
      await world.sleep(100);
      await world.node('n2').db.stop();
      assert.deepEqual(Object.keys(await calls).sort(), ['n2', 'n3']);
    });
  },
);

slow('beyond 4,096 services, it learns again who serves the oldest', async () => {
  await withServers(['n2'], async (world) => {
    await spread(world, 3);
    const network = world.node('n1').db.network('n')!;
    const stop = new AbortController();
    const calls = Array.from({ length: 4_096 }, (_, at) =>
      network.service(`${at}`, json()).callAny(1, { signal: stop.signal }),
    );
    stop.abort();
    await Promise.allSettled(calls);
    assert.deepEqual([await spread(world, 3), refusalsOf(world, 'n3')], [{ n2: 3 }, 2]);
  });
});

slow('one timeout covers all attempts', async () => {
  await withServers([], async (world) => {
    await spread(world, 1);
    world.setLinks({ latencyMs: 40 });
    const startedAt = world.now;
    await assert.rejects(serviceOf(world, 'n1').callAny(1, { timeoutMs: 200 }), /within 200 ms/);
    assert.equal(Math.round(world.now - startedAt), 200);
  });
});

test('a call needs no request, unless the schema of either side wants one', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('n');
    const plain = network.service('plain', json());
    plain.serve((request) => String(request));
    const replies = [await plain.call('n1'), await plain.callAny(), await plain.callAny(null)];
    assert.deepEqual(replies, ['undefined', 'undefined', 'null']);
    const optional = network.service<number | undefined, string>('plain', json());
    assert.equal(await optional.callAny(), 'undefined');

    const strict = network.service(
      'strict',
      json((value) => (value as string).trim()),
    );
    strict.serve(() => assert.fail('it ran'));
    // @ts-expect-error -- the request is required
    await assert.rejects(strict.call('n1'), { code: 'ERR_TABLE_CODEC' });
    const absent = network.service<undefined, string>('strict', json());
    await assert.rejects(absent.callAny(), /could not read the request/);

    const texts = network.service('texts', utf8());
    texts.serve((text) => `(${text})`);
    // @ts-expect-error -- only JavaScript can leave this one out
    assert.equal(await texts.callAny(), '()');
    assert.equal((texts satisfies Service<unknown, unknown>).name, 'texts');
  });
});

slow('on busy hosts, a first call does not skip one healthy server after another', async () => {
  await simulate({ seed: 1, nodes: 8, network: { latencyMs: 5 } }, async (world) => {
    const [own, ...others] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    for (const network of others) network.service('s', json()).serve(() => 'done');
    await world.sleep(1_500);
    for (const node of world.nodes) node.every(1, () => node.pause(130));
    own!.table('t', json()).set('key', 1);
    const service = own!.service('s', json(), { afterWrites: true });
    assert.equal(await service.callAny(1, { timeoutMs: 4_000 }), 'done');
  });
});

slow('a frozen server is avoided although the others have more calls running', async () => {
  await withServers([], async (world) => {
    for (const name of ['n2', 'n3', 'n4']) {
      const { clock } = world.node(name).db.node;
      serviceOf(world, name).serve(
        () => new Promise((reply) => clock.schedule(3_000, () => reply(name))),
      );
    }
    const before = spread(world, 400, 10_000);
    await world.sleep(4_000);
    world.node('n4').pause(60_000);
    const { n2 = 0, n3 = 0 } = await spread(world, 400, 10_000);
    assert.ok(n2 + n3 >= 392, `${n2 + n3} of 400`);
    assert.ok((await before)['n2']! > 125);
  });
});

test('a fake or a wrapper of call() needs no annotations', async () => {
  type Call = Service<string, number>['call'];
  const fake: Call = (member, sku) => Promise.resolve(member.length + sku.length);
  const named: Call = (member, sku, wait) => fake(member, sku, wait);
  const passing: Call = (...all) => named(...all);
  assert.equal(await passing('n1', 'lamp'), 6);
});
