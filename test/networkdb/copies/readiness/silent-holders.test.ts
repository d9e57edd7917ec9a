// Nobody starts a network whose lasting entries a silent member holds, and joinNetwork() waits for that.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { programOf } from '../../../../testkit/released-program.ts';
import { LAST_RELEASE } from '../../../../testkit/released.ts';
import { needs } from '../../../support/releases.ts';
import { fullOnly, slow, smallOr } from '../../../support/slow.ts';

const DAY_MS = 86_400_000;
/** Otherwise a keeper would answer for the silent holder. */
const ONE_COPY = { tables: { copies: 1 } } as const;
const AT_ONCE = { waitForSync: false } as const;
const policies = (network: Network) => network.table('policies', utf8(), { lifetime: 'network' });

/** Lets a third host set a policy on `tenant`, runs `prepare`, and cuts that host off until it counts as failed. */
async function withSilentHolder(
  run: (world: World, next: SimNode, holder: SimNode) => Promise<void>,
  prepare: (held: Network) => void = () => undefined,
  createDb?: World['createDb'],
): Promise<void> {
  await simulate({ seed: 1, nodes: 2, maxVirtualMs: 2 * DAY_MS }, async (world) => {
    world.createDb = createDb;
    const holder = await world.spawn({ name: 'holder', config: createDb ? {} : ONE_COPY });
    world.createDb = undefined;
    for (const { db } of world.nodes) db.on('warning', () => undefined);
    for (const { db } of world.nodes) await db.joinNetwork('hosts');
    const held = await holder.db.joinNetwork('tenant');
    policies(held).set('ingress', 'deny');
    await world.sleep(1_000);
    prepare(held);
    await world.sleep(10_000);
    world.partition([[holder]]);
    await world.sleep(20_000);
    await run(world, world.node('n2'), holder);
  });
}

async function waitsAndGetsPolicy(world: World, { db }: SimNode, waitMs = 300_000): Promise<void> {
  const seen = db.joinNetwork('tenant').then((network) => policies(network).get('ingress'));
  await world.sleep(waitMs);
  assert.equal(db.network('tenant')?.standing, 'joining');
  world.heal();
  assert.equal(await seen, 'deny');
}

slow('a join waits for a silent holder that is newer than its answer from DNS', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const start = async (at: number): Promise<SimNode> => {
      const hosts = Array.from({ length: at }, (_, n) => `10.0.1.${n + 1}`);
      world.names.set('members', hosts);
      const node = await world.spawn({
        host: hosts.at(-1)!,
        join: at > 1 && ['members'],
        config: ONE_COPY,
      });
      node.db.on('warning', () => undefined);
      await node.db.joinNetwork('hosts');
      return node;
    };
    const [, next, holder] = [await start(1), await start(2), await start(3)];
    policies(await holder.db.joinNetwork('tenant')).set('ingress', 'deny');
    await world.sleep(1_000);
    world.partition([[holder]]);
    await waitsAndGetsPolicy(world, next, 120_000);
  });
});

for (const [what, config, silentMs] of [
  ['the file of a holder', { tables: { file: '/tables', copies: 1 } }, 200_000],
  ['a holder that has just failed, and', ONE_COPY, 0],
] as const) {
  slow(`a join waits for ${what} that DNS has dropped`, async () => {
    await simulate({ seed: 1 }, async (world) => {
      const hosts = ['10.0.1.1', '10.0.1.2'] as const;
      world.names.set('members', [...hosts]);
      const next = await world.spawn({ host: hosts[0], join: false });
      const holder = await world.spawn({ host: hosts[1], join: ['members'], config });
      await next.db.on('warning', () => undefined).join(['members']);
      await next.db.joinNetwork('hosts');
      policies(await holder.db.joinNetwork('tenant')).set('ingress', 'deny');
      await world.sleep(60_000);
      world.partition([[holder]]);
      world.names.set('members', [hosts[0]]);
      await world.sleep(silentMs);
      await waitsAndGetsPolicy(world, next, 110_000);
    });
  });
}

// @shows joins-20
slow('a join waits for a silent member or keeper, and resolves with its entries', async () => {
  await withSilentHolder((world, next) => waitsAndGetsPolicy(world, next));
  await withSilentHolder(
    (world, next) => waitsAndGetsPolicy(world, next),
    (held) => held.leave(),
  );
});

slow(
  'a joiner that has missed the news of the entries hears of their silent holder from the others',
  async () => {
    for (const [knowsJoin, silentMs] of [
      [true, 0],
      [false, 0],
      [false, 15_000],
    ] as const)
      await simulate({ seed: 1, nodes: 4, checks: true, config: ONE_COPY }, async (world) => {
        const [next, holder] = [world.node('n1'), world.node('n4')];
        for (const { db } of world.nodes) db.on('warning', () => undefined);
        if (knowsJoin) await holder.db.joinNetwork('tenant');
        await world.sleep(3_000);
        world.partition([[next]]);
        const held =
          holder.db.network('tenant') ?? (await holder.db.joinNetwork('tenant', AT_ONCE));
        policies(held).set('ingress', 'deny');
        await world.sleep(3_000);
        world.heal();
        world.partition([[holder]]);
        await world.sleep(silentMs);
        await waitsAndGetsPolicy(world, next, 20_000);
      });
  },
);

slow(
  'a join waits for a member that stalls right after the first lasting write of its network',
  async () => {
    for (const leaves of [false, true])
      await simulate({ seed: 1, nodes: 3, checks: true, config: ONE_COPY }, async (world) => {
        const [holder, next] = [world.node('n1'), world.node('n2')];
        for (const { db } of world.nodes) db.on('warning', () => undefined);
        await next.db.joinNetwork('hosts');
        const held = await holder.db.joinNetwork('tenant');
        await world.sleep(3_000);
        policies(held).set('ingress', 'deny');
        if (leaves) held.leave();
        holder.pause(20_000);
        assert.equal(policies(await next.db.joinNetwork('tenant')).get('ingress'), 'deny');
      });
  },
);

// @shows limit-10
test('a join that cannot reach the only member says how to end its wait', async () => {
  await simulate({ seed: 1, nodes: 3, config: ONE_COPY }, async (world) => {
    const [{ db }, third, member] = [world.node('n1'), world.node('n2'), world.node('n3')];
    for (const node of world.nodes) node.db.on('warning', () => undefined);
    policies(await member.db.joinNetwork('tenant')).set('ingress', 'deny');
    world.cut('n1', 'n3');
    await assert.rejects(db.joinNetwork('tenant', { timeoutMs: 30_000 }), /host that reaches both/);
    await third.db.joinNetwork('tenant');
    await db.network('tenant')?.ready({ timeoutMs: 60_000 });
  });
});

slow('a process that has started since the failure waits too', async () => {
  await withSilentHolder(async (world) => waitsAndGetsPolicy(world, await world.spawn()));
});

fullOnly('the only holder is remembered for over a day, whether or not a join waits', async () => {
  await withSilentHolder(async (world, next) => {
    await world.node('n1').db.stop();
    const later = await world.spawn();
    await world.sleep(DAY_MS + 60_000);
    for (const { db } of [next, later])
      await assert.rejects(db.joinNetwork('tenant', { timeoutMs: 10_000 }), /forget holder/);
    await world.sleep(3_600_000);
    assert.equal(next.db.network('tenant')?.standing, 'joining');
  });
});

slow('a joiner of the last release waits for a silent holder', needs(LAST_RELEASE), async () => {
  const { create } = await programOf(LAST_RELEASE);
  await withSilentHolder(async (world, next, holder) => {
    world.createDb = create;
    const join = [next.host, holder.host];
    const { db } = await world.spawn({ join });
    db.on('warning', () => undefined);
    const network = await db.joinNetwork('tenant', { waitForSync: false });
    await assert.rejects(network.ready({ timeoutMs: 300_000 }), { code: 'ERR_TIMEOUT' });
    world.heal();
    await network.ready();
    assert.equal(policies(network).get('ingress'), 'deny');
  });
});

slow(
  'a join does not wait for a member that had deleted or forgotten its entries, nor on another network',
  async () => {
    for (const [name, prepare] of [
      ['tenant', (held: Network) => void policies(held).delete('ingress')],
      ['tenant', (held: Network) => held.leave({ forget: true })],
      ['other', undefined],
    ] as const)
      await withSilentHolder(async (_, { db }) => {
        assert.equal((await db.joinNetwork(name, { timeoutMs: 1_000 })).standing, 'ready');
      }, prepare);
  },
);

slow(
  'the wait names the member and its cure, in a warning and in a timeout, and the network stays joined',
  async () => {
    await withSilentHolder(async (_, { db }) => {
      const messages: string[] = [];
      db.on('warning', ({ code, message }) => code === 'WARN_JOINING' && messages.push(message));
      const cure = /networkdb forget holder/;
      const joined = db.joinNetwork('tenant', { timeoutMs: 15_000 });
      await assert.rejects(joined, { code: 'ERR_TIMEOUT', message: cure });
      assert.match(messages.join(), cure);
      assert.equal(db.network('tenant')?.standing, 'joining');
    });
  },
);

slow('the wait ends when the port of the member is closed', async () => {
  await withSilentHolder(async (world, { db }, holder) => {
    const network = await db.joinNetwork('tenant', AT_ONCE);
    holder.crash();
    await world.sleep(30_000);
    assert.equal(network.standing, 'joining');
    world.heal();
    await network.ready({ timeoutMs: 10_000 });
  });
});

slow(
  'a join waits for the member to which a holder that stopped behind a partition has handed the entries',
  async () => {
    await simulate({ seed: 1, nodes: 4, checks: true, config: ONE_COPY }, async (world) => {
      const [{ db }, heir, holder] = [world.node('n1'), world.node('n3'), world.node('n4')];
      for (const node of world.nodes) node.db.on('warning', () => undefined);
      await db.joinNetwork('hosts');
      policies(await holder.db.joinNetwork('tenant')).set('ingress', 'deny');
      await world.sleep(1_000);
      world.partition([[heir, holder]]);
      await world.sleep(20_000);
      await holder.stop();
      world.heal();
      world.partition([[heir]]);
      await waitsAndGetsPolicy(world, world.node('n1'), 30_000);
    });
  },
);

test('the wait ends when the operator has the member forgotten, and the checkers accept that', async () => {
  await simulate({ seed: 1, nodes: 2, checks: true, config: ONE_COPY }, async (world) => {
    const [{ db }, holder] = [world.node('n1'), world.node('n2')];
    db.on('warning', () => undefined);
    policies(await holder.db.joinNetwork('tenant')).set('ingress', 'deny');
    await world.sleep(1_000);
    world.partition([[holder]]);
    holder.crash();
    const network = await db.joinNetwork('tenant', AT_ONCE);
    await world.sleep(20_000);
    assert.equal(network.standing, 'joining');
    const { host, port } = db.localMember;
    for await (const line of db.queries.ask({ host, port }, { ask: 'forget', name: 'n2' }))
      assert.deepEqual(line, { wasFailed: true });
    await network.ready({ timeoutMs: 5_000 });
  });
});

/** Lets a host with a tables file set a policy on `tenant`, perhaps leave that, and crash. */
async function withCrashedSaver(
  leaves: boolean,
  run: (world: World, saver: SimNode) => Promise<void>,
): Promise<void> {
  await simulate({ seed: 1, nodes: 2, checks: true, config: ONE_COPY }, async (world) => {
    const saver = await world.spawn({
      name: 'saver',
      config: { tables: { file: '/tables', copies: 1 } },
    });
    for (const { db } of world.nodes) db.on('warning', () => undefined);
    const held = await saver.db.joinNetwork('tenant');
    policies(held).set('ingress', 'deny');
    if (leaves) held.leave();
    await world.sleep(3_000);
    saver.crash();
    await run(world, saver);
  });
}

slow(
  'a join waits for the restart of a crashed member or keeper that has a tables file',
  async () => {
    for (const leaves of [false, true])
      for (const downMs of smallOr([8_000], [0, 50, 1_000, 8_000, 100_000]))
        for (const joinMs of smallOr([7_000], [0, downMs / 2, downMs, downMs + 20]))
          for (const isNew of [false, true])
            await withCrashedSaver(leaves, async (world, saver) => {
              const restarted = world.sleep(downMs).then(() => world.restart(saver));
              await world.sleep(joinMs);
              const { db } = isNew ? await world.spawn() : world.node('n2');
              const seen = policies(await db.joinNetwork('tenant')).get('ingress');
              assert.equal(seen, 'deny', JSON.stringify({ leaves, downMs, joinMs, isNew }));
              await restarted;
            });
  },
);

// @shows limit-3
slow('that wait ends two minutes after its port was found closed, with a warning', async () => {
  await withCrashedSaver(true, async (world) => {
    await world.sleep(20_000);
    const { db } = world.node('n2');
    const network = await db.joinNetwork('tenant', AT_ONCE);
    await world.sleep(115_000);
    assert.equal(network.standing, 'joining');
    const messages: string[] = [];
    db.on('warning', ({ code, message }) => code === 'WARN_READY_ALONE' && messages.push(message));
    await network.ready({ timeoutMs: 10_000 });
    assert.match(messages.join(), /has ended \(saver\)/);
  });
});

test('a join that waits rejects when the member leaves the network, or stops', async () => {
  await withSilentHolder(async (world, { db }) => {
    const first = assert.rejects(db.joinNetwork('tenant'), { code: 'ERR_NETWORK_NOT_JOINED' });
    await world.sleep(1_000);
    db.network('tenant')?.leave();
    await first;
    const second = assert.rejects(db.joinNetwork('tenant'), { code: 'ERR_LEFT' });
    await world.sleep(1_000);
    await db.stop();
    await second;
  });
});

test('a join with { existing: true } never starts its network, and the option holds for that join alone', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const { db } = world.node('n1');
    db.on('warning', () => undefined);
    const waiting = db.joinNetwork('tenant', { existing: true, timeoutMs: 60_000 });
    await assert.rejects(waiting, { code: 'ERR_TIMEOUT', message: /existing: true/ });
    db.network('tenant')?.leave();
    assert.equal((await db.joinNetwork('tenant')).standing, 'ready');
    await assert.rejects(db.joinNetwork('other', { existing: 'yes' as never }), {
      code: 'ERR_ARGUMENT_INVALID',
    });
  });
});
