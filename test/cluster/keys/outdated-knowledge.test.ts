import assert from 'node:assert/strict';
import { test } from 'node:test';

import { keyFingerprint } from '../../../src/codec/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

/* Changes of key by and beside processes that have missed something: a rotation, a freeze, a partition or a leave. */

const keyOf = (byte: string): string => `hex:${byte.repeat(32)}`;
const [A, B, C, X] = [keyOf('a1'), keyOf('b2'), keyOf('c3'), keyOf('d4')];
const config = { encryption: { keys: [A] } };
const BLOCKED = { code: 'ERR_ROTATION_BLOCKED' };
const primaryOf = ({ db }: SimNode): string | undefined => db.keyring.list()[0]?.fingerprint;

async function assertAdmits(world: World, keys: readonly string[], seed: SimNode): Promise<void> {
  const visitor = await world.spawn({ join: false, config: { encryption: { keys } } });
  await visitor.db.join([seed.host]);
  await visitor.stop();
}

/** Rotates to B and then to C, and lets processes with these lists come and go together. */
async function assertVisitChangesNothing(lists: string[][], latencyMs = 1): Promise<void> {
  await simulate({ nodes: 2, config, network: { latencyMs } }, async (world) => {
    const first = world.node('n1');
    for (const key of [B, C]) await first.db.rotateKey({ revoke: false, key });
    const visitors: SimNode[] = [];
    for (const keys of lists) {
      const join = [(visitors.at(-1) ?? first).host];
      visitors.push(await world.spawn({ join, config: { encryption: { keys } } }));
    }
    await world.sleep(10_000);
    for (const visitor of visitors) await visitor.stop();
    await world.sleep(10_000);
    assert.equal(primaryOf(first), keyFingerprint(C));
    for (const key of [A, B, C]) await assertAdmits(world, [key], first);
  });
}

slow(
  'a process that comes and goes with a further key leaves the cluster on its rotated key',
  async () => {
    await assertVisitChangesNothing([[A, X]]);
  },
);

slow('so it does with every list that lets it join, and beside a second such process', async () => {
  for (const keys of [
    [A, X],
    [X, A],
    [C, X],
    [X, C],
    [A, C, X],
    [X, C, B, A],
  ]) {
    await assertVisitChangesNothing([keys]);
    await assertVisitChangesNothing([keys, keys], 100);
  }
});

slow(
  'a key that was fetched under the further key of a visitor is retired when that leaves',
  async () => {
    for (const keys of [
      [A, X],
      [X, A],
    ]) {
      await simulate({ nodes: 2, config }, async (world) => {
        const first = world.node('n1');
        await first.db.rotateKey({ revoke: false, key: B });
        const visitor = await world.spawn({ config: { encryption: { keys } } });
        const holder = await world.spawn({
          join: [visitor.host],
          config: { encryption: { keys: [X] } },
        });
        const fetched = primaryOf(holder);
        assert.equal(fetched, primaryOf(first));
        await visitor.stop();
        await world.sleep(30_000);
        assert.deepEqual(
          first.db.keyring.list().map((it) => it.fingerprint),
          [keyFingerprint(A)],
        );
        assert.equal(first.db.members().length, 2);
      });
    }
  },
);

slow('a visitor with a further key leaves the scheduled rotations to the members', async () => {
  const scheduled = (keys: string[]) => ({
    config: { encryption: { keys, rotateEveryMs: 60_000 } },
  });
  await simulate({ nodes: 1, ...scheduled([A]) }, async (world) => {
    const first = world.node('n1');
    await first.db.rotateKey({ revoke: false, key: B });
    const visitor = await world.spawn(scheduled([A, X]));
    await world.sleep(400_000);
    await visitor.stop();
    await world.sleep(10_000);
    await assertAdmits(world, [B], first);
  });
});

slow('the three steps lead from a saved key to the next, and end all earlier keys', async () => {
  await simulate({ nodes: 3, config }, async (world) => {
    await world.node('n1').db.rotateKey({ revoke: false, key: B });
    await world.node('n1').db.rotateKey({ revoke: false });
    for (const keys of [[B, C], [C, B], [C]]) {
      for (const old of [...world.nodes]) {
        await world.spawn({ config: { encryption: { keys } } });
        await old.stop();
        await world.sleep(10_000);
      }
    }
    await world.sleep(30_000);
    const [seed] = world.nodes as [SimNode];
    for (const node of world.nodes) assert.equal(primaryOf(node), keyFingerprint(C));
    for (const key of [A, B]) await assert.rejects(assertAdmits(world, [key], seed));
  });
});

slow('a controller that wakes from a freeze does not overwrite a later key', async () => {
  let freezes = 0;
  for (let afterMs = 1; afterMs < 400; afterMs += Math.ceil(afterMs / 3)) {
    await simulate({ nodes: 3, config }, async (world) => {
      const [frozen, other] = world.nodes as [SimNode, SimNode];
      let stored = [A];
      const save = (keys: string[]): void => void (stored = keys);
      await world.sleep(3000);
      frozen.db.rotateKey({ revoke: true, key: B, save }).catch(() => undefined);
      await world.sleep(afterMs);
      frozen.pause(60_000);
      await world.sleep(20_000);
      await other.db.rotateKey({ revoke: true, save }).catch(() => undefined);
      await other.db.rotateKey({ revoke: true, key: C, save });
      await world.sleep(90_000);
      await assertAdmits(world, stored, other);
      freezes += 1;
    });
  }
  assert.ok(freezes > 10);
});

/** Cuts off two of five members, and replaces both. @returns the new ones */
async function deployOnSmallerSide(world: World, surges: boolean): Promise<SimNode[]> {
  const side = world.nodes.slice(0, 2);
  await world.sleep(3000);
  const others = world.nodes.slice(2);
  world.partition([others]);
  await world.sleep(30_000);
  for (const at of [0, 1]) {
    const old = side[at] as SimNode;
    if (!surges) await old.stop();
    side[at] = await world.spawn({ join: [side[1 - at]!.host] });
    if (surges) await old.stop();
    await world.sleep(10_000);
  }
  return side;
}

slow('a deploy does not let the smaller side revoke, until the partition ends', async () => {
  for (const surges of [false, true]) {
    await simulate({ nodes: 5, config }, async (world) => {
      const [{ db }] = (await deployOnSmallerSide(world, surges)) as [SimNode];
      const members = ['n3', 'n4', 'n5'];
      await assert.rejects(db.rotateKey({ revoke: true, key: B }), (error: { fields: object }) => {
        assert.deepEqual(error.fields, { members });
        return true;
      });
      world.heal();
      await db.join([world.node('n3').host]);
      await world.sleep(30_000);
      assert.deepEqual((await db.rotateKey({ revoke: true, key: B })).missing, []);
    });
  }
});

slow('inherited failures stop counting once their ports are closed', async () => {
  await simulate({ nodes: 5, config }, async (world) => {
    const [{ db }] = (await deployOnSmallerSide(world, false)) as [SimNode];
    await assert.rejects(db.rotateKey({ revoke: true, key: B }), BLOCKED);
    for (const name of ['n3', 'n4', 'n5']) world.node(name).crash();
    world.heal();
    await world.sleep(15_000);
    await db.rotateKey({ revoke: true, key: B });
  });
});

slow(
  'seeds whose members left before a process started do not count against a revocation',
  async () => {
    await simulate({ nodes: 3, config }, async (world) => {
      const gone = world.nodes.map(({ host }) => host);
      const hosts = [1, 2].map((place) => `10.7.0.${place}`);
      const start = async (host: string): Promise<SimNode> =>
        world.spawn({ host, join: [...gone, ...hosts].filter((it) => it !== host) });
      const old = [...world.nodes];
      const [stayer, restarted] = [await start(hosts[0]!), await start(hosts[1]!)];
      for (const node of old) await node.stop();
      world.partition([gone]);
      await restarted.stop();
      const { db } = await start(hosts[1]!);
      await world.sleep(60_000);
      await db.rotateKey({ revoke: true, key: B });
      await stayer.db.rotateKey({ revoke: true, key: C });
    });
  },
);

test('a revocation resolves only when every member has saved it', async () => {
  await simulate({}, async (world) => {
    const disks = [1, 2, 3].map(() => new MemoryFiles());
    for (const files of disks) {
      const encryption = { keys: [A], keyFile: '/keys' };
      const { runtime } = await world.spawn({ files, config: { encryption } });
      const write = runtime.files.write.bind(runtime.files);
      runtime.files.write = (...args) => void runtime.clock.schedule(200, () => write(...args));
    }
    await world.node('n1').db.rotateKey({ revoke: true, key: B });
    for (const files of disks) assert.doesNotMatch(files.get('/keys') ?? A, /a1a1a1a1/);
  });
});

slow('all members start after a power cut at any moment of a revocation', async () => {
  for (const afterMs of [30, 70, 110, 150, 250, null]) {
    await simulate({}, async (world) => {
      const disks = [1, 2, 3].map(() => new MemoryFiles({ syncMs: 60 }));
      const options = { config: { encryption: { keyFile: '/keys' } } };
      for (const files of disks) {
        files.set('/keys', A);
        await world.spawn({ ...options, files });
      }
      const revoked = world.node('n1').db.rotateKey({ revoke: true, key: B });
      revoked.catch(() => undefined);
      await (afterMs === null ? revoked : world.sleep(afterMs));
      for (const node of [...world.nodes]) node.crash();
      for (const files of disks) {
        files.cutPower();
        const node = await world.spawn({ ...options, files, join: false });
        if (afterMs === null) assert.equal(primaryOf(node), keyFingerprint(B));
      }
      assert.equal(world.nodes.length, 3);
    });
  }
});

test('a rotation settles if its caller crashes during the last write of its key file', async () => {
  await simulate({}, async (world) => {
    const files = new MemoryFiles({ syncMs: 300 });
    files.set('/keys', A);
    const node = await world.spawn({ config: { encryption: { keyFile: '/keys' } }, files });
    let isSettled = false;
    void Promise.allSettled([node.db.rotateKey({ revoke: false })]).then(() => (isSettled = true));
    await world.sleep(100);
    assert.ok(primaryOf(node) !== keyFingerprint(A) && !isSettled);
    node.crash();
    await world.until(() => isSettled, { withinMs: 2_000 });
  });
});

test('no list is saved without the present key while the new one is only added', async () => {
  await simulate({ nodes: 2, config }, async (world) => {
    const files = new MemoryFiles();
    files.set('/keys', A);
    const first = await world.spawn({ files, config: { encryption: { keyFile: '/keys' } } });
    const second = world.node('n1');
    const lists: string[][] = [];
    // This write is so slow that the other change begins meanwhile, and its key file follows the store.
    const save = (keys: string[]) => second.sleep(5_000).then(() => lists.push(keys));
    await Promise.allSettled([
      second.db.rotateKey({ revoke: true, key: C, save }),
      first.db.rotateKey({ revoke: true, key: B, save: (keys) => files.set('/keys', keys.join()) }),
    ]);
    assert.deepEqual(lists.slice(0, 2), [
      [A, C],
      [A, B],
    ]);
  });
});
