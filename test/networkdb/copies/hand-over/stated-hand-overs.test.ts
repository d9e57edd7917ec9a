// The last holder of a network's lasting entries leaves while other members are joining, or go back to joining.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { firstAndLast, quickOr, slow } from '../../../support/slow.ts';

const AT_ONCE = { waitForSync: false } as const;
/** More than one item of a hand-over carries. */
const COUNT = 600;
const VALUE = 'v'.repeat(500);
const settingsOf = (network: Network) => network.table('settings', utf8(), { lifetime: 'network' });

async function sizeWhenReady(network: Network): Promise<number> {
  await network.ready({ timeoutMs: 10_000 });
  return settingsOf(network).size;
}

/** Fills the network on n1, lets all other nodes join it, and returns as soon as n1 lists them. */
async function holderAndJoiners(world: World): Promise<[Network, ...Network[]]> {
  const held = await world.node('n1').db.joinNetwork('tenant');
  for (let at = 0; at < COUNT; at += 1) settingsOf(held).set(`${at}`, VALUE);
  await world.sleep(2_000);
  const others = world.nodes.slice(1);
  const joiners = await Promise.all(others.map(({ db }) => db.joinNetwork('tenant', AT_ONCE)));
  await world.until(() => held.peers().length === world.nodes.length);
  return [held, ...joiners];
}

// @shows joins-21
test('neither a joiner nor the last holder is ready without the entries if that one leaves and joins again at once', async () => {
  for (const latencyMs of quickOr([1], firstAndLast([1, 5, 20, 60]))) {
    for (const nodes of [2, 3]) {
      await simulate({ nodes, network: { latencyMs } }, async (world) => {
        const [held, ...joiners] = await holderAndJoiners(world);
        held.leave();
        const again = await world.node('n1').db.joinNetwork('tenant', AT_ONCE);
        const sizes = await Promise.all([again, ...joiners].map(sizeWhenReady));
        assert.deepEqual(new Set(sizes), new Set([COUNT]), `${nodes} nodes, ${latencyMs} ms`);
      });
    }
  }
});

slow(
  'a joiner waits for a hand-over of which it hears only in a sync, while the holder stalls',
  async () => {
    await simulate({ nodes: 2, network: { latencyMs: 20 } }, async (world) => {
      const [held, joiner] = await holderAndJoiners(world);
      world.cut('n1', 'n2', 'oneWay', 'packets');
      held.leave();
      const size = sizeWhenReady(joiner!);
      await world.until(() => joiner!.peers().length === 1);
      world.mend('n1', 'n2', 'oneWay', 'packets');
      world.node('n1').pause(700);
      assert.equal(await size, COUNT);
    });
  },
);

slow('a member that joins during a hand-over waits for it too', async () => {
  await simulate({ nodes: 2, network: { latencyMs: 20 } }, async (world) => {
    const [held] = await holderAndJoiners(world);
    world.network.setBandwidth(world.node('n1').host, 100_000);
    held.leave();
    await world.node('n1').db.joinNetwork('tenant', AT_ONCE);
    await world.sleep(300);
    const { db } = await world.spawn({ join: [world.node('n2')] });
    assert.equal(await sizeWhenReady(await db.joinNetwork('tenant', AT_ONCE)), COUNT);
  });
});

slow('a holder that joins again has its entries, although the heir has crashed', async () => {
  await simulate({ nodes: 2, network: { latencyMs: 20 } }, async (world) => {
    const [held] = await holderAndJoiners(world);
    const { db } = world.node('n1');
    const warnings: string[] = [];
    db.on('warning', ({ code }) => warnings.push(code));
    held.leave();
    world.node('n2').crash();
    assert.equal(await sizeWhenReady(await db.joinNetwork('tenant', AT_ONCE)), COUNT);
    assert.doesNotMatch(warnings.join(), /WARN_LASTING/);
  });
});

// @shows joins-21
slow(
  'a member that started alone and goes back to joining inherits the entries, however their holder goes',
  async () => {
    for (const ending of ['leave', 'leave and stop', 'stop']) {
      for (const isWriter of [true, false]) {
        for (const latencyMs of firstAndLast([1, 10, 40])) {
          await simulate({ nodes: 2, network: { latencyMs } }, async (world) => {
            const [holder, other] = [world.node('n1'), world.node('n2')];
            const held = await holder.db.joinNetwork('tenant');
            const written = isWriter ? held : await other.db.joinNetwork('tenant');
            settingsOf(written).set('plan', 'gold');
            await written.flush();
            await other.db.stop();
            const { db } = await world.spawn({ join: false });
            const heir = await db.joinNetwork('tenant');
            await world.sleep(1_000);
            const joined = db.join([holder.host]);
            await world.until(() => held.peers().length > 1);
            if (ending !== 'stop') held.leave();
            if (ending !== 'leave') await holder.db.stop();
            await joined;
            await world.sleep(3_000);
            const label = `${ending}, ${isWriter}, ${latencyMs} ms`;
            assert.deepEqual(
              [heir.standing, settingsOf(heir).get('plan')],
              ['ready', 'gold'],
              label,
            );
          });
        }
      }
    }
  },
);
