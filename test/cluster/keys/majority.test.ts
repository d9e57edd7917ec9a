import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { SimNode, World } from '../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../src/simulator/index.ts';
import { admits } from '../../support/admits.ts';
import { firstAndLast, seedsUpTo, slow } from '../../support/slow.ts';

/* A revocation needs a majority, however it is ordered. */

const [OLD, NEW] = ['11'.repeat(32), '22'.repeat(32)];
const config = { encryption: { keys: [OLD] } };
const BLOCKED = { code: 'ERR_ROTATION_BLOCKED' };
const NOTICED_MS = 30_000;

const revoke = ({ db }: SimNode) => db.rotateKey({ revoke: true, key: NEW });
const ringOf = ({ db }: SimNode): string =>
  db.keyring
    .list()
    .map(({ fingerprint }) => fingerprint)
    .join();

async function cutOff(world: World, ...nodes: (string | SimNode)[]): Promise<void> {
  world.partition([nodes]);
  await world.sleep(NOTICED_MS);
}

async function heal(world: World): Promise<void> {
  world.heal();
  await world.until(() =>
    world.nodes.every(({ db }) => db.members().length === world.nodes.length),
  );
}

// @shows keys-5
test('neither the smaller side nor one of two halves can revoke, and nothing changes', async () => {
  for (const nodes of [4, 5])
    await simulate({ nodes, config }, async (world) => {
      const caller = world.node('n1');
      const before = ringOf(caller);
      await cutOff(world, 'n1', 'n2');
      let saves = 0;
      const members = ['n3', 'n4', 'n5'].slice(0, nodes - 2);
      const call = caller.db.rotateKey({ revoke: true, save: () => (saves += 1) });
      await assert.rejects(call, { ...BLOCKED, fields: { members } });
      assert.deepEqual([ringOf(caller), saves], [before, 0]);
      await heal(world);
    });
});

slow(
  'a caller that is cut off after all have the new key does not revoke the old one alone',
  async () => {
    await simulate({ nodes: 3, config }, async (world) => {
      const caller = world.node('n1');
      const before = ringOf(caller);
      const call = revoke(caller);
      while (ringOf(caller).startsWith(before)) await world.sleep(0.05);
      world.partition([['n1']]);
      await assert.rejects(call, BLOCKED);
      assert.equal(caller.db.keyring.list().length, 2);
      await heal(world);
      await world.sleep(NOTICED_MS);
      assert.deepEqual([await admits(world, OLD), await admits(world, NEW)], [false, true]);
    });
  },
);

test('a short timeout on the smaller side names the lack of a majority', async () => {
  await simulate({ nodes: 3, config }, async (world) => {
    await cutOff(world, 'n1');
    const call = world.node('n1').db.rotateKey({ revoke: true, key: NEW, timeoutMs: 2_000 });
    await assert.rejects(call, { code: 'ERR_TIMEOUT', message: /no majority/ });
  });
});

slow(
  'a member that joins just before a partition makes no witnesses of the newcomers after it',
  async () => {
    await simulate({ nodes: 4, config }, async (world) => {
      await world.sleep(10_000);
      await world.spawn();
      await world.sleep(100);
      const side = [world.node('n1'), world.node('n2')];
      for (let count = 0; count < 4; count += 1) await spawnBeside(world, side);
      await world.sleep(NOTICED_MS);
      await assert.rejects(revoke(world.node('n1')), BLOCKED);
    });
  },
);

slow('members that a scale-up has just added do not count as replacements', async () => {
  await simulate({ nodes: 3, config }, async (world) => {
    await world.sleep(120_000);
    const added = await world.spawnMany(2);
    await world.sleep(10_000);
    await cutOff(world, 'n1', added[0]!);
    await assert.rejects(revoke(world.node('n1')), BLOCKED);
    assert.deepEqual((await revoke(world.node('n2'))).missing, ['n1', 'n4']);
  });
});

slow(
  'a job that joins the smaller side to rotate the key does not give it a majority',
  async () => {
    await simulate({ nodes: 5, config }, async (world) => {
      await cutOff(world, 'n1', 'n2');
      await world.sleep(120_000);
      const job = await world.spawn({ join: false });
      world.partition([['n1', 'n2', job]]);
      await job.db.join([world.node('n1').host]);
      await assert.rejects(revoke(job), { ...BLOCKED, fields: { members: ['n3', 'n4', 'n5'] } });
      await heal(world);
      assert.ok(await admits(world, OLD));
    });
  },
);

slow('a job that joins the larger side learns from the members whom it shuts out', async () => {
  await simulate({ nodes: 5, config }, async (world) => {
    await cutOff(world, 'n4', 'n5');
    await world.spawn();
    const job = await world.spawn();
    // The two pass for replacements by now.
    await world.sleep(90_000);
    assert.deepEqual((await job.db.keyring.status({ key: OLD })).silent, ['n4', 'n5']);
    assert.deepEqual((await revoke(job)).missing, ['n4', 'n5']);
  });
});

/** Starts a member on the side of these, whose only seed is the first of them. */
async function spawnBeside(world: World, side: SimNode[]): Promise<SimNode> {
  const node = await world.spawn({ join: false });
  side.push(node);
  world.partition([side]);
  await node.db.join([side[0]!.host]);
  return node;
}

slow('no number of newcomers gives a half or the smaller side a majority', async () => {
  for (const [nodes, few, newcomers] of firstAndLast([
    [2, 1, 1],
    [4, 2, 1],
    [3, 1, 4],
  ] as const))
    for (const [beforeMs, afterMs] of [
      [0, 0],
      [NOTICED_MS, 0],
      [NOTICED_MS, 120_000],
    ] as const)
      await simulate({ nodes, config }, async (world) => {
        await world.sleep(10_000);
        const side = world.nodes.slice(0, few);
        world.partition([side]);
        await world.sleep(beforeMs);
        while (side.length < few + newcomers) await spawnBeside(world, side);
        await world.sleep(afterMs);
        for (const caller of [side.at(-1)!, side[0]!])
          await assert.rejects(revoke(caller), BLOCKED);
        for (const isRevoking of [true, false]) {
          const call = side.at(-1)!.db.rotateKey({ revoke: isRevoking, save: () => assert.fail() });
          await assert.rejects(call, BLOCKED);
        }
        await heal(world);
      });
});

slow('newcomers do not outvote the silent seeds of members that have restarted', async () => {
  await simulate({ nodes: 4, config }, async (world) => {
    const seeds = world.nodes.map(({ host }) => host);
    const side: SimNode[] = [];
    for (const node of world.nodes.slice(0, 2)) await node.stop();
    for (const host of seeds.slice(0, 2)) side.push(await world.spawn({ host, join: false }));
    world.partition([side]);
    for (const { db } of side) await db.join(seeds);
    await assert.rejects(revoke(await spawnBeside(world, side)), BLOCKED);
  });
});

// @shows limit-6
test('the smaller side revokes once all its members have started anew, if its seeds list no other', async () => {
  await simulate({ nodes: 3, config }, async (world) => {
    const side = [world.node('n1')];
    await cutOff(world, ...side);
    const heir = await spawnBeside(world, side);
    await side[0]!.stop();
    await assert.rejects(revoke(heir), BLOCKED);
    await heir.stop();
    const newcomer = await world.spawn({ join: false });
    await revoke(newcomer);
    assert.notEqual(ringOf(newcomer), ringOf(world.node('n2')));
  });
});

slow('machines that die one by one and are replaced never block a revocation', async () => {
  for (const stepMs of [15_000, 120_000])
    await simulate({ nodes: 3, config }, async (world) => {
      const running = [...world.nodes];
      for (let count = 0; count < 6; count += 1) {
        await world.sleep(stepMs);
        running.shift()!.pause(36_000_000);
        const node = await world.spawn({ join: false });
        await node.db.join([running[0]!.host]);
        running.push(node);
      }
      await world.sleep(90_000);
      await revoke(running[0]!);
    });
});

slow('a member that was cut off does not block the others after a death meanwhile', async () => {
  await simulate({ nodes: 5, config }, async (world) => {
    await cutOff(world, 'n1');
    world.node('n5').pause(36_000_000);
    await world.sleep(300_000);
    world.heal();
    await world.until(() => world.node('n1').db.members().length === 4);
    assert.deepEqual((await revoke(world.node('n1'))).missing, ['n5']);
  });
});

slow(
  'a revocation looks for closed ports itself when most of many members have crashed',
  async () => {
    await simulate({ nodes: 20, config }, async (world) => {
      for (const node of world.nodes.slice(2)) node.crash();
      await revoke(world.node('n1'));
    });
  },
);

slow('the keyring revokes nothing on the smaller side, but still rolls step 1 back', async () => {
  await simulate({ nodes: 3, config }, async (world) => {
    const node = world.node('n1');
    const { keyring } = node.db;
    await cutOff(world, node);
    keyring.add(NEW);
    keyring.remove(NEW);
    keyring.add(NEW);
    keyring.use(NEW);
    const before = ringOf(node);
    assert.throws(() => keyring.remove(OLD), BLOCKED);
    assert.throws(() => keyring.replaceKeys([NEW], NEW), BLOCKED);
    assert.equal(ringOf(node), before);
  });
});

slow('a member that a revocation has shut out returns through replaceKeys()', async () => {
  await simulate({ nodes: 3, config }, async (world) => {
    const node = world.node('n3');
    await cutOff(world, node);
    await revoke(world.node('n1'));
    world.heal();
    await world.sleep(NOTICED_MS);
    await assert.rejects(node.db.rotateKey({ revoke: true, key: '33'.repeat(32) }), BLOCKED);
    node.db.keyring.replaceKeys([NEW], NEW);
    await heal(world);
  });
});

slow('step 2 in the files of the smaller side waits, and ends after the healing', async () => {
  await simulate({ config: { encryption: { keyFile: '/keys' } } }, async (world) => {
    while (world.nodes.length < 5) {
      const files = new MemoryFiles();
      files.set('/keys', `${OLD},${NEW}`);
      await world.spawn({ files });
    }
    const few = world.nodes.slice(0, 2);
    const before = few.map(ringOf);
    const warnings: string[] = [];
    for (const { db } of few) db.on('warning', ({ message }) => warnings.push(message));
    await cutOff(world, ...few);
    for (const { files } of few) files.set('/keys', `${NEW},${OLD}`);
    await world.sleep(60_000);
    assert.deepEqual(few.map(ringOf), before);
    assert.match(warnings.join(), /needs a majority/);
    await heal(world);
    await world.sleep(60_000);
    assert.deepEqual([await admits(world, OLD), await admits(world, NEW)], [false, true]);
  });
});

slow('a member that starts behind a partition counts its silent seeds', async () => {
  await simulate({ nodes: 3, config }, async (world) => {
    const seeds = world.nodes.map(({ host }) => host);
    const job = await world.spawn({ join: false });
    world.partition([[job]]);
    await assert.rejects(job.db.join(seeds), { code: 'ERR_JOIN_FAILED' });
    await assert.rejects(revoke(job), { ...BLOCKED, fields: { members: seeds } });
  });
});

slow("the smaller side never saves a list that lacks the larger side's key", async () => {
  for (const waitMs of [0, NOTICED_MS])
    await simulate({ nodes: 3, config }, async (world) => {
      let stored = [OLD];
      world.partition([['n1']]);
      await world.sleep(waitMs);
      const save = (keys: string[]) => (stored = keys);
      await Promise.allSettled([world.node('n1').db.rotateKey({ revoke: false, save })]);
      assert.match(stored.join(), new RegExp(OLD));
    });
});

test('no rotation brings a revoked key back', async () => {
  await simulate({ nodes: 1, config }, async (world) => {
    await revoke(world.node('n1'));
    const call = world.node('n1').db.rotateKey({ revoke: true, key: OLD });
    await assert.rejects(call, { code: 'ERR_KEY_INVALID', message: /is revoked/ });
  });
});

slow(
  'a member that fails just as its side rejoins the larger one blocks no revocation',
  async () => {
    await simulate({ nodes: 4, config }, async (world) => {
      const caller = world.node('n1');
      await cutOff(world, 'n1', 'n2');
      await world.sleep(NOTICED_MS);
      await cutOff(world, 'n2');
      await world.until(() => caller.db.members().length === 3);
      assert.deepEqual((await revoke(caller)).missing, ['n2']);
    });
  },
);

slow(
  'a newcomer gives no half a majority for step 3 in the files, whoever notices the partition first',
  async () => {
    // With these, the last failure is noticed just before the step is overdue.
    for (const seed of new Set([8, 27, ...seedsUpTo(9)]))
      await simulate({ seed, nodes: 0, network: { latencyMs: 5, jitterMs: 40 } }, async (world) => {
        const files = new MemoryFiles();
        files.set('/keys', OLD);
        const typed = { files, config: { encryption: { keyFile: '/keys' } } };
        const old = await world.spawnMany(6, { config });
        await world.sleep(10_000);
        for (const { db } of old) db.keyring.add(NEW);
        world.partition([old.slice(3)]);
        files.set('/keys', `${OLD},${NEW}`);
        const newcomer = await world.spawn({ ...typed, join: false });
        await newcomer.db.join([old[0]!.host]);
        files.set('/keys', NEW);
        await world.sleep(NOTICED_MS);
        assert.equal(newcomer.db.keyring.list().length, 2);
      });
  },
);

slow('a job that joins while the other side is only suspected takes it into account', async () => {
  for (const away of [['n4'], ['n3', 'n4']])
    await simulate({ nodes: 4, config }, async (world) => {
      const seed = world.node('n1');
      await world.sleep(10_000);
      world.partition([away]);
      const suspects = () => seed.db.members().filter(({ state }) => state === 'suspect');
      await world.until(() => suspects().length === away.length);
      const job = await world.spawn({ join: false });
      world.partition([away]);
      await job.db.join([seed.host]);
      if (away.length === 1) assert.deepEqual((await revoke(job)).missing, away);
      else await assert.rejects(revoke(job), BLOCKED);
    });
});

test('a newcomer takes step 3 at its first call, once the ports of the failed half are closed', async () => {
  await simulate({ nodes: 4, config }, async (world) => {
    await world.sleep(10_000);
    const [side, others] = [world.nodes.slice(0, 2), world.nodes.slice(2)];
    await cutOff(world, ...side);
    await spawnBeside(world, side);
    await world.sleep(NOTICED_MS);
    for (const it of others) it.crash();
    world.heal();
    await world.sleep(NOTICED_MS);
    for (const step of ['add', 'use'] as const) {
      for (const { db } of side) db.keyring[step](NEW);
      await world.sleep(1_000);
    }
    for (const { db } of side) db.keyring.remove(OLD);
    assert.equal(await admits(world, OLD), false);
  });
});

test('a revocation names whom it shuts out, also after a deploy has replaced all witnesses', async () => {
  await simulate({ nodes: 5, config }, async (world) => {
    for (const { db } of world.nodes) await db.joinNetwork('shop');
    await world.sleep(10_000);
    const side = world.nodes.slice(0, 3);
    await cutOff(world, ...side);
    for (const old of [...side]) {
      await (await spawnBeside(world, side)).db.joinNetwork('shop');
      await old.stop();
      side.shift();
      await world.sleep(10_000);
    }
    assert.deepEqual((await revoke(side[0]!)).missing, ['n4', 'n5']);
  });
});

test('a job does not name a member that had crashed before it came', async () => {
  await simulate({ nodes: 3, config }, async (world) => {
    for (const { db } of world.nodes) await db.joinNetwork('shop');
    await world.sleep(10_000);
    world.node('n3').crash();
    await world.sleep(NOTICED_MS);
    assert.deepEqual((await revoke(await world.spawn())).missing, []);
  });
});

test('a member that suspects all others saves no list', async () => {
  await simulate({ nodes: 3, config }, async (world) => {
    const { db } = world.node('n1');
    await world.sleep(10_000);
    world.partition([['n1']]);
    await world.until(() => db.members().filter(({ state }) => state === 'alive').length === 1);
    const lists: string[][] = [];
    await assert.rejects(db.rotateKey({ revoke: true, save: (keys) => lists.push(keys) }), BLOCKED);
    assert.deepEqual(lists, []);
  });
});
