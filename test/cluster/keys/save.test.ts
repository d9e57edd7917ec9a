import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';

import { keyFingerprint } from '../../../src/codec/index.ts';
import { MemoryFiles, simulate } from '../../../src/simulator/index.ts';
import { admits } from '../../support/admits.ts';
import { KeyCluster } from '../../support/key-cluster.ts';
import * as KEYS from '../../support/key-events.ts';
import { slow } from '../../support/slow.ts';

/* What a program needs to rotate by itself: `save`, `keyring.status()`, and one change at a time. */

const [OLD, NEW, OTHER] = ['11', '22', '33'].map((byte) => `hex:${byte.repeat(32)}`) as [
  string,
  string,
  string,
];
const options = { nodes: 3, network: { latencyMs: 2 }, config: { encryption: { keys: [OLD] } } };

test('rotateKey() must be told whether to revoke', async () => {
  await simulate({ ...options, nodes: 1 }, async (world) => {
    for (const given of [undefined, { key: NEW }, { revoke: 'no' }])
      await assert.rejects(world.node('n1').db.rotateKey(given as never), {
        code: 'ERR_ARGUMENT_INVALID',
        fields: { argument: 'revoke' },
      });
  });
});

// @shows keys-6
test('save gets both keys before any member has the new one, and the new one alone at the end', async () => {
  await simulate(options, async (world) => {
    const { db } = world.node('n1');
    const seen: unknown[] = [];
    const save = async (keys: string[]): Promise<void> => {
      const { lacking, using } = await db.keyring.status({ key: keys.at(-1)! });
      seen.push([keys, lacking.length, using.length]);
    };
    await db.rotateKey({ revoke: false, key: NEW, save });
    await db.rotateKey({ revoke: true, key: OTHER, save });
    assert.deepEqual(seen, [
      [[OLD, NEW], 3, 0],
      [[NEW], 0, 3],
      [[NEW, OTHER], 3, 0],
      [[OTHER], 0, 3],
    ]);
  });
});

slow(
  'a save that fails stops the rotation before it begins, or says that the store is outdated',
  async () => {
    await simulate(options, async (world) => {
      for (const [failingLength, message, isRevoked] of [
        [2, /sealed; the old key stays/, false],
        [1, /sealed; the stored list is outdated/, true],
      ] as const) {
        const save = (keys: string[]) => keys.length !== failingLength || assert.fail('sealed');
        const call = world.node('n1').db.rotateKey({ revoke: true, key: NEW, save });
        await assert.rejects(call, { code: 'ERR_STORE_FAILED', message });
        assert.deepEqual(
          [await admits(world, NEW), await admits(world, OLD)],
          [isRevoked, !isRevoked],
        );
      }
    });
  },
);

slow(
  "a controller whose last write arrives after another's whole change corrects the store",
  async () => {
    await simulate(options, async (world) => {
      let stored = [OLD];
      const slowly = async (keys: string[]): Promise<void> => {
        if (keys.join() === NEW)
          await world
            .node('n2')
            .db.rotateKey({ revoke: true, key: OTHER, save: (it) => (stored = it) });
        stored = keys;
      };
      await world.node('n1').db.rotateKey({ revoke: true, key: NEW, save: slowly });
      assert.deepEqual(stored, [OTHER]);
    });
  },
);

slow(
  'a first write that arrives after its call has timed out and been repeated is corrected',
  async () => {
    await simulate(options, async (world) => {
      const { db } = world.node('n1');
      const delaysMs = [5000];
      let stored = [OLD];
      const save = async (keys: string[]): Promise<void> => {
        await world.sleep(delaysMs.shift() ?? 0);
        stored = keys;
      };
      const first = db.rotateKey({ revoke: true, key: NEW, save, timeoutMs: 1000 });
      await assert.rejects(first, { code: 'ERR_TIMEOUT', message: /the key is not saved yet/ });
      await db.rotateKey({ revoke: true, key: OTHER, save });
      await world.sleep(10_000);
      assert.deepEqual(stored, [OTHER]);
    });
  },
);

slow('a controller that dies right after a late write leaves the store to the other', async () => {
  for (const lateLength of [2, 1])
    await simulate(options, async (world) => {
      const late = world.node('n1');
      let stored = [OLD];
      let other: Promise<unknown> | undefined;
      const save = async (keys: string[]): Promise<void> => {
        if (keys.length === lateLength) {
          const { db } = world.node('n2');
          other = db.rotateKey({ revoke: true, key: OTHER, save: (it) => (stored = it) });
          await world.sleep(10_000);
          late.crash();
        }
        stored = keys;
      };
      await late.db.rotateKey({ revoke: true, key: NEW, save }).catch(() => undefined);
      await other;
      assert.deepEqual(stored, [OTHER]);
    });
});

// @shows limit-7
test("a write that lands after its controller has died replaces another controller's list", async () => {
  await simulate(options, async (world) => {
    let stored = [OLD];
    const save = async (keys: string[]): Promise<void> => {
      world.node('n1').crash();
      await world
        .node('n2')
        .db.rotateKey({ revoke: true, key: OTHER, save: (it) => (stored = it) });
      stored = keys;
    };
    await assert.rejects(world.node('n1').db.rotateKey({ revoke: true, key: NEW, save }));
    await world.until(() => stored.includes(NEW));
    assert.equal(await admits(world, ...stored), false);
  });
});

slow('a single replica saves its own key only if it is its own seed', async () => {
  await simulate({ ...options, nodes: 0 }, async (world) => {
    const { db, host } = await world.spawn({ join: false });
    let stored = [OLD];
    const rotate = () => db.rotateKey({ revoke: true, key: NEW, save: (keys) => (stored = keys) });
    await world.sleep(61_000);
    await assert.rejects(rotate(), { code: 'ERR_ROTATION_BLOCKED' });
    db.setBootstrap([host]);
    await rotate();
    assert.deepEqual([stored, await admits(world, NEW)], [[NEW], true]);
  });
});

slow('a job without seeds, or with a wrong port, saves nothing until it has joined', async () => {
  for (const hasSeeds of [false, true])
    await simulate(options, async (world) => {
      const { host } = world.node('n1');
      const { db } = await world.spawn({ join: false });
      if (hasSeeds) await db.join([`${host}:17946`]).catch(() => world.sleep(120_000));
      let stored = [OLD];
      const rotate = () => db.rotateKey({ revoke: true, key: NEW, save: (it) => (stored = it) });
      for (let tries = 0; tries < 3; tries += 1) {
        await assert.rejects(rotate(), { code: 'ERR_ROTATION_BLOCKED', message: /met no member/ });
        await world.sleep(45_000);
      }
      assert.deepEqual(stored, [OLD]);
      await db.join([host]);
      await rotate();
      assert.deepEqual([stored, await admits(world, OLD)], [[NEW], false]);
    });
});

slow('jobs with wrong seeds that meet each other save nothing, however long they run', async () => {
  await simulate(options, async (world) => {
    const jobs = [await world.spawn({ join: false }), await world.spawn({ join: false })];
    await jobs[1]!.db.join([jobs[0]!.host]);
    const { db } = jobs[0]!;
    await db.join([`${world.node('n1').host}:17946`]).catch(() => world.sleep(120_000));
    const save = (): void => assert.fail('it has saved');
    await assert.rejects(db.rotateKey({ revoke: true, key: NEW, save }), {
      code: 'ERR_ROTATION_BLOCKED',
    });
  });
});

slow('of two revocations at once, one fails and names the key of the other', async () => {
  await simulate(options, async (world) => {
    const keys = [NEW, OTHER];
    const calls = keys.map((key, at) => world.nodes[at]!.db.rotateKey({ revoke: true, key }));
    const winner = (await Promise.allSettled(calls)).findIndex((it) => it.status === 'fulfilled');
    const fields = { members: [], fingerprint: keyFingerprint(keys[winner]!) };
    await assert.rejects(calls[1 - winner]!, { code: 'ERR_ROTATION_BLOCKED', fields });
    assert.ok(await admits(world, keys[winner]!));
  });
});

slow(
  'a revocation revokes, although a call that does not goes to the same key beside it',
  async () => {
    for (const delayMs of [0, 1, 2])
      await simulate(options, async (world) => {
        await Promise.all([
          world.node('n1').db.rotateKey({ revoke: false, key: NEW }),
          world
            .sleep(delayMs)
            .then(() => world.node('n2').db.rotateKey({ revoke: true, key: NEW })),
        ]);
        assert.equal(await admits(world, OLD), false);
      });
  },
);

slow(
  'a revocation fails while another member has added a key, and that call while step 2 waits',
  async () => {
    await simulate(options, async (world) => {
      world.node('n3').db.keyring.add(NEW);
      const blocked = { code: 'ERR_ROTATION_BLOCKED', message: new RegExp(keyFingerprint(NEW)) };
      await assert.rejects(world.node('n1').db.rotateKey({ revoke: true, key: OTHER }), blocked);

      const files = new MemoryFiles();
      const { db } = await world.spawn({
        files,
        config: { encryption: { keys: [OLD], keyFile: '/keys' } },
      });
      await world.sleep(1000);
      files.set('/keys', `${NEW},${OLD}`);
      await world.sleep(5000);
      assert.throws(() => db.keyring.add(OTHER), blocked);
    });
  },
);

slow(
  'a revocation that times out after the switch rejects, because the old key still admits',
  async () => {
    const cluster = new KeyCluster();
    const [a, , c] = await cluster.trio([KEYS.OLD]);
    const isUsed = (): boolean => a.member.keyring.list()[0]?.fingerprint === KEYS.NEW.fingerprint;
    cluster.loses = ({ from }) => from === c.host && isUsed();
    const call = a.member.rotateKey({ revoke: true, key: KEYS.NEW.bytes, timeoutMs: 1500 });
    await assert.rejects(cluster.settle(call), {
      code: 'ERR_TIMEOUT',
      message:
        /n3 did not confirm the new key, which needs TCP; it is in use, but the old key is revoked only once/,
    });
    await cluster.close();
  },
);

slow('keyring.status() puts each member into one list, also one that is cut off', async () => {
  await simulate({ ...options, nodes: 5 }, async (world) => {
    const { db } = world.node('n1');
    for (const name of ['n1', 'n2']) world.node(name).db.keyring.add(NEW);
    await world.node('n5').stop();
    await world.sleep(100);
    world.partition([['n4']]);
    for (const waitMs of [0, 30_000]) {
      await world.sleep(waitMs);
      assert.deepEqual(await Promise.all([OLD, NEW].map((key) => db.keyring.status({ key }))), [
        { using: ['n1', 'n2', 'n3'], accepting: [], lacking: [], silent: ['n4'] },
        { using: [], accepting: ['n1', 'n2'], lacking: ['n3'], silent: ['n4'] },
      ]);
    }
    await assert.rejects(db.keyring.status({ key: 'short' }), { code: 'ERR_KEY_INVALID' });
  });
});

test('keyring.status() rejects if its member ends while it waits', async () => {
  await simulate(options, async (world) => {
    const call = world.node('n1').db.keyring.status({ key: OLD });
    world.node('n1').crash();
    await assert.rejects(call, { code: 'ERR_CLOSED' });
  });
});

test('a schedule may last a year', async () => {
  const yearMs = 366 * 86_400_000;
  await simulate(
    { config: { encryption: { keys: [OLD], rotateEveryMs: yearMs } } },
    async (world) => {
      const node = await world.spawn();
      for (const [jumpMs, isDue] of [
        [yearMs - 3_600_000, false],
        [3_600_000, true],
      ] as const) {
        node.jumpClock(jumpMs);
        await world.sleep(120_000);
        assert.equal(node.db.keyring.list()[0]?.fingerprint !== keyFingerprint(OLD), isDue);
      }
    },
  );
});

slow('the error of a save shows no key, and keeps a cause that has none', async () => {
  await simulate(options, async (world) => {
    const failure = (save: (keys: string[]) => unknown): Promise<unknown> =>
      world
        .node('n1')
        .db.rotateKey({ revoke: true, key: NEW, save })
        .catch((error: unknown) => error);
    const leaky = await failure((keys) => {
      throw Object.assign(new Error('the command failed'), { code: 7, cmd: `put ${keys.join()}` });
    });
    assert.doesNotMatch(inspect(leaky, { depth: 8 }), /[\da-f]{64}/);
    assert.match(inspect(leaky), /the command failed[^]*code: 7/);
    const cause = new Error('sealed');
    assert.equal(((await failure(() => Promise.reject(cause))) as Error).cause, cause);
  });
});

slow('a save that resolves to an HTTP error has failed', async () => {
  await simulate(options, async (world) => {
    const { db } = world.node('n1');
    const rotate = (status: number) =>
      db.rotateKey({ revoke: true, save: async () => new Response(null, { status }) });
    await assert.rejects(rotate(503), {
      code: 'ERR_STORE_FAILED',
      message: /503; the old key stays/,
    });
    for (const result of [
      [new Response(), new Response(null, { status: 500 })],
      { statusCode: 403 },
      { ok: false },
    ])
      await assert.rejects(db.rotateKey({ revoke: true, save: () => result }), {
        code: 'ERR_STORE_FAILED',
      });
    assert.ok(await admits(world, OLD));
    await rotate(204);
  });
});

slow(
  'a job without a key finishes the change that a dead job has left in the key files',
  async () => {
    await simulate({ ...options, nodes: 0 }, async (world) => {
      const disks = Array.from({ length: 10 }, () => new MemoryFiles());
      for (const files of disks) {
        files.set('/keys', OLD);
        await world.spawn({ files, config: { encryption: { keyFile: '/keys' } } });
      }
      let stored = [OLD, NEW];
      const runJob = async (): Promise<unknown> => {
        await world.sleep(5000);
        const job = await world.spawn({ config: { encryption: { keys: stored } } });
        const call = job.db.rotateKey({ revoke: true, save: (keys) => (stored = keys) });
        return call.finally(() => job.stop());
      };
      for (const files of disks.slice(1)) files.set('/keys', stored.join());
      await assert.rejects(runJob(), { code: 'ERR_ROTATION_BLOCKED' });
      assert.deepEqual(stored, [OLD, NEW]);
      disks[0]!.set('/keys', stored.join());
      await runJob();
      assert.deepEqual([stored, await admits(world, OLD)], [[NEW], false]);
      assert.doesNotMatch(disks[0]!.get('/keys.state')!, /^sendable/m);
      await runJob();
      assert.deepEqual([await admits(world, ...stored), await admits(world, NEW)], [true, false]);
    });
  },
);

slow('the only seed saves nothing when it has restarted with a revoked key', async () => {
  await simulate(options, async (world) => {
    const seed = world.node('n1');
    await world.node('n2').db.rotateKey({ revoke: true, key: NEW });
    seed.crash();
    const { db } = await world.spawn({ host: seed.host, join: false });
    db.setBootstrap([seed.host]);
    for (const waitMs of [20_000, 3_600_000]) {
      await world.sleep(waitMs);
      const call = db.rotateKey({ revoke: true, save: () => assert.fail('saved') });
      await assert.rejects(call, { code: 'ERR_ROTATION_BLOCKED', message: /another key/ });
    }
  });
});

slow('a controller that stops during a write leaves the store to the next one', async () => {
  for (const [stopMs, timeoutMs] of [
    [100, 60_000],
    [4500, 60_000],
    [1500, 1000],
  ] as const)
    await simulate(options, async (world) => {
      let stored = [OLD];
      const rotate = (name: string, key: string, saveMs: number, timeoutMs?: number) => {
        const save = (keys: string[]) => world.sleep(saveMs).then(() => (stored = keys));
        return world.node(name).db.rotateKey({ revoke: true, key, save, timeoutMs });
      };
      rotate('n1', NEW, 4000, timeoutMs).catch(() => undefined);
      await world.sleep(stopMs);
      await world.node('n1').db.stop();
      await world.sleep(1000);
      await rotate('n2', OTHER, 100);
      await world.sleep(20_000);
      assert.deepEqual(stored, [OTHER]);
    });
});

slow('a closed member begins no write, and a write that hangs delays a stop by 20 s', async () => {
  for (const [end, saveMs, mostMs] of [
    ['close', 1000, 100],
    ['stop', 60_000, 22_000],
  ] as const)
    await simulate(options, async (world) => {
      const { db } = world.node('n1');
      let saves = 0;
      const save = () => world.sleep(saveMs * (saves += 1));
      db.rotateKey({ revoke: true, save }).catch(() => undefined);
      await world.until(() => saves > 0);
      const began = world.now;
      await db[end]();
      assert.ok(world.now - began < mostMs);
      await world.sleep(saveMs + 1000);
      assert.equal(saves, 1);
    });
});

slow(
  'no key is revoked while the store holds a list that a second caller cannot correct',
  async () => {
    for (const [firstMs, secondMs] of [
      [100, 300],
      [300, 100],
      [100, 101],
      [101, 100],
    ] as const)
      await simulate(options, async (world) => {
        let [stored, writes] = [[OLD], 0];
        const rotate = (name: string, key: string, saveMs: number) => {
          const save = async (keys: string[]): Promise<void> => {
            await world.sleep(saveMs);
            if ((writes += 1) > 2) throw new Error('too many requests');
            stored = keys;
          };
          const call = world.node(name).db.rotateKey({ revoke: true, key, save });
          return assert.rejects(call, { code: 'ERR_STORE_FAILED' });
        };
        await Promise.all([rotate('n1', NEW, firstMs), rotate('n2', OTHER, secondMs)]);
        assert.ok(await admits(world, ...stored));
      });
  },
);

test('a list that reaches replaceKeys() after its rotation brings no revoked key back', async () => {
  await simulate(options, async (world) => {
    await world.node('n1').db.rotateKey({ revoke: true, key: NEW });
    const { keyring } = world.node('n2').db;
    const refusal = { code: 'ERR_KEY_INVALID', message: /is revoked/ };
    assert.throws(() => keyring.replaceKeys([OLD, NEW], OLD), refusal);
    keyring.replaceKeys([NEW, OLD], NEW);
    assert.deepEqual([await admits(world, OLD), await admits(world, NEW)], [false, true]);
    keyring.add(OLD);
    keyring.replaceKeys([OLD, NEW], OLD);
    assert.equal(keyring.list()[0]?.fingerprint, keyFingerprint(OLD));
  });
});

slow(
  'lists that reach replaceKeys() after two rotations do not revoke the stored key',
  async () => {
    await simulate(options, async (world) => {
      const saved: string[][] = [];
      for (const key of [NEW, OTHER])
        await world.node('n1').db.rotateKey({ revoke: false, key, save: (it) => saved.push(it) });
      const { keyring } = world.node('n2').db;
      const refusal = { code: 'ERR_KEY_INVALID', message: /outdated/ };
      for (const list of saved.splice(0, 2))
        assert.throws(() => keyring.replaceKeys(list, list[0]!), refusal);
      for (const list of saved) keyring.replaceKeys(list, list[0]!);
      await world.sleep(5_000);
      assert.ok(await admits(world, OTHER));
      // The operator can still go back on purpose.
      const other = world.node('n3').db.keyring;
      other.add(NEW);
      other.use(NEW);
      other.replaceKeys([NEW], NEW);
      assert.equal(other.list()[0]?.fingerprint, keyFingerprint(NEW));
    });
  },
);

slow('a key file that loses the key in use does not go back to its revoked first key', async () => {
  await simulate({ ...options, nodes: 0 }, async (world) => {
    const files = new MemoryFiles();
    files.set('/keys', `${OLD},${NEW}`);
    const { db } = await world.spawn({ files, config: { encryption: { keyFile: '/keys' } } });
    const warnings: string[] = [];
    db.on('warning', ({ message }) => warnings.push(message));
    await db.rotateKey({ revoke: true, key: NEW });
    files.set('/keys', OLD);
    await world.sleep(15_000);
    assert.deepEqual([await admits(world, OLD), await admits(world, NEW)], [false, true]);
    assert.match(warnings.join(), /its first key, \w+, is revoked/);
  });
});

slow('two jobs with a wrong port save nothing, although they have met', async () => {
  await simulate(options, async (world) => {
    const [job, twin] = [await world.spawn({ join: false }), await world.spawn({ join: false })];
    await twin.db.join([job.host]);
    await job.db.join([`${world.node('n1').host}:17946`]).catch(() => undefined);
    for (const waitMs of [0, 120_000]) {
      await world.sleep(waitMs);
      const call = job.db.rotateKey({ revoke: true, save: () => assert.fail('saved') });
      await assert.rejects(call, { code: 'ERR_ROTATION_BLOCKED', message: /met no member/ });
    }
  });
});

slow('a new member saves although its only seed has ended since', async () => {
  await simulate(options, async (world) => {
    const { db } = await world.spawn({ join: false });
    await db.join([world.node('n1').host]);
    await world.node('n1').stop();
    await world.sleep(30_000);
    await db.rotateKey({ revoke: true, key: NEW, save: () => undefined });
    assert.equal(await admits(world, OLD), false);
  });
});

// @shows limit-8
test('two jobs that are the seeds of each other pass for the cluster', async () => {
  await simulate(options, async (world) => {
    const [job, twin] = [await world.spawn({ join: false }), await world.spawn({ join: false })];
    await job.db.join([twin.host]);
    let stored = [OLD];
    await job.db.rotateKey({ revoke: true, key: NEW, save: (keys) => (stored = keys) });
    const { using } = await world.node('n1').db.keyring.status({ key: OLD });
    assert.deepEqual([stored, using], [[NEW], ['n1', 'n2', 'n3']]);
  });
});

slow(
  'a call that fails keeps the old key in the store, also if the files have brought its new one',
  async () => {
    await simulate({ ...options, nodes: 0 }, async (world) => {
      const files = new MemoryFiles();
      files.set('/keys', OLD);
      const { db } = await world.spawn({ files, config: { encryption: { keyFile: '/keys' } } });
      const other = await world.spawn();
      let stored = [OLD];
      const save = async (keys: string[]): Promise<void> => {
        files.set('/keys', (stored = keys).join());
        other.db.keyring.add(OTHER);
        await world.sleep(3000);
      };
      const call = db.rotateKey({ revoke: true, key: NEW, save });
      await assert.rejects(call, { code: 'ERR_ROTATION_BLOCKED' });
      assert.deepEqual(stored, [OLD, NEW]);
    });
  },
);

slow(
  "a call that fails keeps the old key in the store, also if only a peer's file has brought its new one",
  async () => {
    await simulate({ ...options, nodes: 0 }, async (world) => {
      const files = new MemoryFiles();
      files.set('/keys', OLD);
      const patient = { suspicion: { mult: 30 } };
      const { db } = await world.spawn({ config: patient });
      await world.spawn({ files, config: { ...patient, encryption: { keyFile: '/keys' } } });
      const slowest = await world.spawn({ config: patient });
      let stored = [OLD];
      const save = (keys: string[]): void => files.set('/keys', (stored = keys).join());
      slowest.pause(20_000);
      const call = db.rotateKey({ revoke: true, key: NEW, save });
      await world.sleep(6_000);
      files.set('/keys', [OLD, OTHER].join());
      await assert.rejects(call, { code: 'ERR_ROTATION_BLOCKED' });
      assert.deepEqual(stored, [OLD, NEW]);
    });
  },
);

test('a rotation goes on if replaceKeys() gets its first list meanwhile', async () => {
  await simulate(options, async (world) => {
    const { keyring } = world.node('n2').db;
    const saved: string[][] = [];
    const call = world
      .node('n1')
      .db.rotateKey({ revoke: true, key: NEW, save: (it) => saved.push(it) });
    while (keyring.list().length === 1) await world.sleep(1);
    keyring.replaceKeys([OLD, NEW], OLD);
    await call;
    assert.deepEqual(saved, [[OLD, NEW], [NEW]]);
  });
});

slow(
  'a call finishes its change although the lists of two callers have reached all members',
  async () => {
    await simulate(options, async (world) => {
      for (const { db } of world.nodes) for (const key of [OTHER, NEW]) db.keyring.add(key);
      await world.node('n1').db.rotateKey({ revoke: true, key: NEW });
      const { using } = await world.node('n2').db.keyring.status({ key: NEW });
      assert.deepEqual([using.length, await admits(world, OTHER)], [3, false]);
    });
  },
);
