// A broken link or an overdue confirmation ends the wait for a member early, and brings no dead claim about one that lives.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Sidecar } from '../../../testkit/peers/sidecar.ts';
import type { FlushOptions, FlushResult } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';

const SKIP = { suspects: 'skip' } as const;

function write(node: SimNode, options?: FlushOptions): Promise<FlushResult> {
  const network = node.db.network('web')!;
  network.table('times', json()).set(node.name, network.node.clock.now());
  return network.flush(options);
}

/** Opens all links. The earlier of two nodes dials. @returns the events from now on */
async function link(world: World, nodes = world.nodes): Promise<string[]> {
  await Promise.all(nodes.map(({ db }) => db.joinNetwork('web')));
  await world.sleep(6_000);
  for (const node of nodes) await write(node);
  const events: string[] = [];
  for (const { db, name: by } of nodes) {
    for (const kind of ['suspect', 'fail'] as const)
      db.on(kind, ({ name }) => events.push(`${by}: ${kind} ${name}`));
  }
  return events;
}

for (const end of ['dialled', 'accepted']) {
  slow(`a flush skips a killed process at once, whose link it had ${end}`, async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const [writer, , killed] = world.nodes as [SimNode, SimNode, SimNode];
      await link(world, end === 'dialled' ? world.nodes : world.nodes.toReversed());
      killed.crash();
      const { holders, missing, tookMs } = await write(writer, SKIP);
      assert.deepEqual([holders.length, missing], [1, [killed.name]]);
      assert.ok(tookMs < 30, `${tookMs} ms`);
      // Its address goes before a helper can dial it.
      world.network.partition([[killed.host]]);
      assert.ok((await write(writer)).tookMs < 700);
    });
  });
}

slow('a flush skips a silent member after one probe, which is reported once', async () => {
  await simulate({ nodes: 6 }, async (world) => {
    const [writer, frozen] = world.nodes as [SimNode, SimNode];
    const events = await link(world);
    frozen.pause(60_000);
    const { missing, tookMs } = await write(writer, SKIP);
    assert.deepEqual(missing, [frozen.name]);
    assert.ok(tookMs >= 1_000 && tookMs < 1_260, `${tookMs} ms`);
    assert.ok((await write(writer)).tookMs > 3_500);
    assert.deepEqual(
      events.filter((event) => event.startsWith(writer.name)),
      ['suspect', 'fail'].map((kind) => `${writer.name}: ${kind} ${frozen.name}`),
    );
  });
});

slow(
  'a suspicion after a broken link is not gossiped, and ends when the member answers',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const [writer, busy] = world.nodes as [SimNode, SimNode];
      const events = await link(world);
      busy.pause(900);
      const restarted = new Sidecar(busy).restart(world.sleep(950));
      assert.ok((await write(writer, SKIP)).tookMs < 30);
      assert.equal(writer.db.node.detector.reasonFor(busy.name), 'closed');
      await restarted;
      assert.deepEqual((await write(writer, SKIP)).missing, []);
      await world.sleep(6_000);
      assert.deepEqual(events, []);
    });
  },
);

slow(
  'a port that refuses only for a moment does not get a stalled member declared dead',
  async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const busy = world.nodes[2]!;
      const events = await link(world);
      busy.pause(900);
      world.network.dropDial = (_, { host }) => host === busy.host && 'refuse';
      await new Sidecar(busy).restart(world.sleep(100));
      world.network.dropDial = null;
      await world.sleep(3_000);
      assert.deepEqual(events, []);
    });
  },
);

slow('a busy member stays although its proxy resets every other connection', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const busy = await world.spawn();
    const events = await link(world);
    let count = 0;
    new Sidecar(busy).resets = () => (count += 1) % 2 === 1;
    busy.every(1, () => busy.pause(420));
    await world.sleep(20_000);
    assert.ok(count > 10);
    assert.deepEqual(events, []);
  });
});

const KEYED = { encryption: { keys: [new Uint8Array(32).fill(7)] } };

slow('the links that a key rotation closes start no probes', async () => {
  await simulate({ nodes: 4, config: KEYED }, async (world) => {
    await link(world);
    const probes = (): number =>
      world.nodes.reduce(
        (sum, { db }) => sum + (db.stats().membership.counters['probes.started'] ?? 0),
        0,
      );
    const before = probes();
    const measured = world.sleep(2_000);
    await world.nodes[0]!.db.rotateKey({ revoke: false });
    for (const node of world.nodes) await write(node);
    await measured;
    // Each member probes once a second in any case.
    assert.equal(probes() - before, 8);
  });
});

slow('a kill is noticed at once on links that have been idle since a key rotation', async () => {
  await simulate({ nodes: 4, config: KEYED }, async (world) => {
    const [observer, killed] = world.nodes as [SimNode, SimNode];
    await link(world);
    await world.sleep(2_000);
    await observer.db.rotateKey({ revoke: false });
    const probes = (): number => observer.db.stats().membership.counters['probes.started'] ?? 0;
    // Begin just after a periodic probe, so that the next is a second away.
    const before = probes();
    await world.until(() => probes() > before);
    await world.sleep(10);
    killed.crash();
    await world.sleep(100);
    assert.ok(probes() > before + 1, 'the closed links have started no probe');
  });
});

slow('a flush skips a member that froze before its link was reopened for a new key', async () => {
  await simulate({ nodes: 8, config: KEYED }, async (world) => {
    const [writer, frozen] = world.nodes as [SimNode, SimNode];
    await link(world);
    await writer.db.rotateKey({ revoke: false });
    frozen.pause(60_000);
    const { missing, tookMs } = await write(writer, SKIP);
    assert.deepEqual(missing, [frozen.name]);
    assert.ok(tookMs < 1_300, `${tookMs} ms`);
  });
});

slow('busy members suspect nobody in key rotations and graceful stops', async () => {
  for (const seed of seedsUpTo(3)) {
    await simulate({ seed, nodes: 5, config: KEYED }, async (world) => {
      const events = await link(world);
      for (const [at, node] of world.nodes.entries()) {
        node.every(700 + 50 * at, () => node.pause(250));
        node.every(
          300,
          () =>
            void node
              .sleep(0)
              .then(() => write(node))
              .catch(() => undefined),
        );
      }
      for (const node of world.nodes.slice(2)) {
        await node.db.rotateKey({ revoke: false });
        await node.stop();
      }
      await world.sleep(3_000);
      assert.deepEqual(events, []);
    });
  }
});

for (const [keeps, start] of [
  ['nothing', {}],
  ['its address', { host: '10.0.2.2' }],
  ['its name', { host: '10.0.2.2', name: 'looping' }],
] as const) {
  slow(`no suspicion waits for a crash loop that keeps ${keeps}`, async () => {
    await simulate({ nodes: 3 }, async (world) => {
      const [first, second, frozen] = world.nodes as [SimNode, SimNode, SimNode];
      const events = await link(world);
      const isAlive = (): boolean =>
        first.db.members().some(({ name, state }) => name === frozen.name && state === 'alive');
      // Eleven steps outlast the shortest suspicion among 20 members, as dead processes pile up.
      for (let step = 0, left = 11; left > 0 && step < 60; step += 1) {
        if (step === 4) frozen.pause(60_000);
        if (!isAlive()) left -= 1;
        const looping = await world.spawn({ ...start, join: [first, second] });
        await world.sleep(400);
        looping.crash();
        await world.sleep(100);
      }
      assert.ok(events.includes(`${first.name}: fail ${frozen.name}`));
    });
  });
}

test('suspects takes two words, and skips only in a flush to all', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.nodes[0]!.db.joinNetwork('web');
    for (const options of [{ suspects: 'ignore' as never }, { ...SKIP, members: 1 }])
      await assert.rejects(network.flush(options), { code: 'ERR_ARGUMENT_INVALID' });
    await network.flush({ suspects: 'wait', members: 'majority', majorityOf: 1 });
  });
});
