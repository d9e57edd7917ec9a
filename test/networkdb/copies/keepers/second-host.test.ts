// With a healthy spare host in reach, a flush that has resolved is on two hosts.
import assert from 'node:assert/strict';

import type { FlushOptions, Network, NetworkDBOptions } from '../../../../src/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { seedsUpTo, slow } from '../../../support/slow.ts';
import type { Hosts } from './tenant.ts';
import { ingressAt, keepersIn, policies, vanish } from './tenant.ts';

interface Scene {
  readonly world: World;
  readonly hosts: Hosts;
  readonly held: Network;
  readonly warnings: string[];
}

const WITH_FILE: NetworkDBOptions = { tables: { file: '/tables' } };

/** Runs a test with hosts that are on no network, except for the first, which is on `tenant` and has written nothing. */
async function withHosts(
  run: (scene: Scene) => Promise<void>,
  { seed = 1, configs = [{}, {}, {}, {}] }: { seed?: number; configs?: NetworkDBOptions[] } = {},
): Promise<void> {
  await simulate({ seed }, async (world) => {
    for (const config of configs) await world.spawn({ config });
    const hosts = [...world.nodes] as Hosts;
    const warnings: string[] = [];
    hosts[0].db.on('warning', ({ code }) => warnings.push(code));
    await run({ world, hosts, held: await hosts[0].db.joinNetwork('tenant'), warnings });
  });
}

async function flushed(held: Network, value: string, options?: FlushOptions) {
  policies(held).set('ingress', value);
  return held.flush(options);
}

/** Flushes a write and loses its writer. The next host must find it. @returns how long the flush took */
async function expectOutlasts(
  { held, hosts, warnings, world }: Scene,
  options?: FlushOptions,
): Promise<number> {
  const { holders, tookMs } = await flushed(held, 'allow', options);
  assert.notDeepEqual(holders, []);
  assert.ok(!warnings.includes('WARN_ONE_COPY'));
  vanish(world, hosts[0]);
  const joined = await hosts[3].db.joinNetwork('tenant', { timeoutMs: 60_000 });
  assert.equal(policies(joined).get('ingress'), 'allow');
  return tookMs;
}

function fill(held: Network, count: number, bytes: number): void {
  let state = 1;
  const letter = (): number =>
    48 + (((state = Math.imul(state, 1_103_515_245) + 12_345) >>> 16) % 75);
  for (let at = 0; at < count; at += 1)
    policies(held).set(`${at}`, Buffer.from(Uint8Array.from({ length: bytes }, letter)).toString());
}

const FAULTS: Record<string, (world: World, writer: SimNode, keeper: SimNode) => unknown> = {
  'a path that has been cut for minutes': (world, writer, keeper) => {
    world.cut(writer, keeper);
    return world.sleep(180_000);
  },
  'a path that stalls': (world, writer, keeper) => world.clog(writer, keeper, 700),
  'a keeper that stalls': (_, __, keeper) => keeper.pause(700),
  'a keeper that has just crashed': (_, __, keeper) => keeper.crash(),
  'a keeper that is stopping': (_, __, keeper) => void keeper.db.stop(),
  'two frozen hosts': (world) => world.nodes.slice(1, 3).map((it) => it.pause(3_000)),
};
for (const [name, fault] of Object.entries(FAULTS))
  for (const members of ['all', 1] as const)
    slow(`a flush to ${members} turns to another host beside ${name}`, async () => {
      await withHosts(async (scene) => {
        const { held, hosts, world } = scene;
        await flushed(held, 'deny');
        await fault(world, hosts[0], hosts[1]);
        assert.ok((await expectOutlasts(scene, { members })) < 1_300);
      });
    });

slow('a keeper behind a firewall that passes only pings delays one flush', async () => {
  await withHosts(async (scene) => {
    const { held, hosts, world } = scene;
    await flushed(held, 'deny');
    world.cut(hosts[0], hosts[1], 'both', 'streams');
    assert.notDeepEqual((await flushed(held, 'log')).holders, []);
    assert.ok((await expectOutlasts(scene)) < 1_000);
  });
});

for (const isFirst of [true, false])
  slow(
    `a flush waits for a megabyte to reach its ${isFirst ? 'first ' : ''}keeper over a slow uplink`,
    async () => {
      await withHosts(async (scene) => {
        const { held, hosts, world } = scene;
        if (!isFirst) await flushed(held, 'deny');
        world.network.setBandwidth(hosts[0].host, 125_000);
        fill(held, 100, 10_000);
        await flushed(held, 'log');
        assert.deepEqual(keepersIn(world), [hosts[1].name]);
        await expectOutlasts(scene);
      });
    },
  );

slow('a first flush waits for a keeper that is 300 ms away', async () => {
  await withHosts(async (scene) => {
    scene.world.setLinks({ latencyMs: 150 });
    await expectOutlasts(scene);
  });
});

for (const seed of seedsUpTo(3))
  slow(`first flushes have a keeper on links that lose 5 %, seed ${seed}`, async () => {
    await withHosts(
      async ({ hosts, world }) => {
        world.setLinks({ latencyMs: 20, lossRate: 0.05, streamLossRate: 0.05 });
        for (let at = 0; at < 12; at += 1) {
          const network = await hosts[at % 4]!.db.joinNetwork(`new-${at}`);
          assert.notDeepEqual((await flushed(network, 'deny')).holders, [], network.name);
        }
      },
      { seed },
    );
  });

for (const options of [{}, { suspects: 'skip' }, { members: 1 }] as const)
  slow(
    `a flush with ${JSON.stringify(options)} asks a keeper when the second member is cut off`,
    async () => {
      await withHosts(async (scene) => {
        const { held, hosts, world } = scene;
        await hosts[1].db.joinNetwork('tenant');
        await flushed(held, 'deny');
        await world.sleep(40_000);
        world.partition([[hosts[1]]]);
        assert.notDeepEqual((await flushed(held, 'allow', options)).holders, []);
        assert.deepEqual(keepersIn(world), [hosts[2].name]);
      });
    },
  );

for (const [state, options, cutMs] of [
  ['is silent', { members: 1 }, 0],
  ['has failed', {}, 15_000],
] as const)
  slow(`a flush that only a worker on its own host confirms warns that the other ${state}`, () =>
    withHosts(
      async ({ held, hosts: [writer, other], world }) => {
        const messages: string[] = [];
        writer.db.on('warning', (it) => it.code === 'WARN_ONE_COPY' && messages.push(it.message));
        const worker = await world.spawn({ host: writer.host, config: { bindPort: 0 } });
        for (const { db } of [other, worker]) await db.joinNetwork('tenant');
        await flushed(held, 'deny');
        world.partition([[other]]);
        await world.sleep(cutMs);
        assert.deepEqual((await flushed(held, 'allow', options)).holders, [worker.name]);
        assert.match(messages.join(), new RegExp(`\\(${other.name}\\).* members: 2 to fail`));
        await assert.rejects(flushed(held, 'log', { members: 2, timeoutMs: 3_000 }), {
          code: 'ERR_TIMEOUT',
        });
      },
      { configs: [{}, {}] },
    ),
  );

slow(
  "a script's first write outlasts the loss of the only member just after the script's stop",
  () =>
    withHosts(async ({ hosts: [member, , , joiner], world }) => {
      await world.sleep(10_000);
      const script = await world.spawn();
      const { holders } = await flushed(await script.db.joinNetwork('tenant'), 'allow');
      assert.deepEqual(holders, [member.name]);
      await script.stop();
      await world.sleep(1_000);
      vanish(world, member);
      assert.equal(await ingressAt(joiner), 'allow');
    }),
);

slow('the delete of a last entry reaches a second host beside a silent keeper', async () => {
  await withHosts(async ({ held, hosts: [writer, keeper, , joiner], world }) => {
    await flushed(held, 'deny');
    world.cut(writer, keeper);
    policies(held).delete('ingress');
    assert.notDeepEqual((await held.flush()).holders, []);
    vanish(world, writer);
    assert.equal(await ingressAt(joiner), undefined);
  });
});

slow(
  'a flush gives up with a warning if no host answers, and waits again once one does',
  async () => {
    await withHosts(async ({ held, hosts, warnings, world }) => {
      await flushed(held, 'deny');
      for (const it of hosts.slice(1)) it.pause(2_500);
      const results = [await flushed(held, 'a'), await flushed(held, 'b')];
      assert.deepEqual(
        results.map(({ holders, tookMs }) => [holders, Math.floor(tookMs / 500)]),
        [
          [[], 3],
          [[], 0],
        ],
      );
      assert.deepEqual(warnings, ['WARN_ONE_COPY']);
      await world.sleep(1_100);
      assert.notDeepEqual((await flushed(held, 'c')).holders, []);
    });
  },
);

for (const call of ['flush', 'stop'])
  slow(`a host that has restarted under its name takes the copy at a ${call}`, async () => {
    await withHosts(
      async ({ held, hosts: [writer, keeper], world }) => {
        world.setLinks({ latencyMs: 10 });
        await flushed(held, 'deny');
        await world.sleep(5_000);
        await keeper.db.stop();
        await keeper.stop();
        const again = await world.restart(keeper);
        await world.sleep(30);
        if (call === 'stop') await writer.db.stop();
        else await flushed(held, 'deny');
        assert.deepEqual(keepersIn(world).at(-1), again.name);
      },
      { configs: [{}, {}] },
    );
  });

slow('the keeper is a host with a file, although that is on no network', async () => {
  await withHosts(
    async ({ held, hosts }) => {
      const { saved } = await flushed(held, 'deny', { durable: true });
      assert.deepEqual(saved, [hosts[2].name]);
    },
    { configs: [{}, {}, WITH_FILE, WITH_FILE] },
  );
});

slow("a keeper's file saves a flush that has waited long for the keeper", async () => {
  await withHosts(
    async ({ held, hosts, world }) => {
      await flushed(held, 'deny');
      world.network.setBandwidth(hosts[0].host, 125_000);
      fill(held, 30, 10_000);
      assert.deepEqual((await flushed(held, 'log')).saved, [hosts[1].name]);
    },
    { configs: [{}, WITH_FILE] },
  );
});

slow('a durable flush asks a host with a file if no holder has one', async () => {
  await withHosts(async ({ held, hosts, world }) => {
    await hosts[1].db.joinNetwork('tenant');
    await assert.rejects(flushed(held, 'deny', { durable: true }), { code: 'ERR_FILE' });
    const { name } = await world.spawn({ config: WITH_FILE });
    assert.deepEqual((await flushed(held, 'log', { durable: true })).saved, [name]);
  });
});

slow('a writer warns when its network outgrows the room of every other host', async () => {
  const small = { limits: { maxKeptBytes: 10_000 } };
  await withHosts(
    async ({ held, warnings, world }) => {
      await flushed(held, 'deny');
      fill(held, 50, 10);
      await world.sleep(10_000);
      assert.deepEqual([keepersIn(world), warnings], [[], ['WARN_ONE_COPY']]);
    },
    { configs: [{}, small, small] },
  );
});
