// A flush of lasting writes waits until one tables file has them.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { sessionStore } from '../../../../src/drivers/express-session/index.ts';
import type { GossipError } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { programOf, TODAY } from '../../../../testkit/released-program.ts';
import { LAST_RELEASE } from '../../../../testkit/released.ts';
import { SlowDisk } from '../../../../testkit/slow-disk.ts';
import type { Saver } from '../../../support/faulty-disk.ts';
import { FaultyDisk, startOn, TABLES } from '../../../support/faulty-disk.ts';
import { needs } from '../../../support/releases.ts';
import { slow } from '../../../support/slow.ts';

type Cluster = [Saver, Saver, Saver];

async function startAll(world: World, disks: readonly (FaultyDisk | null)[]): Promise<Cluster> {
  const members: Saver[] = [];
  for (const disk of disks) members.push(await startOn(world, disk));
  await world.sleep(2_000);
  return members as Cluster;
}

const disk = (syncMs = 10): FaultyDisk => new FaultyDisk({ syncMs });
const shared = (one = disk()): FaultyDisk[] => [one, one];

for (const [layout, disksOf, saver] of [
  ["the writer's file", () => [disk(), disk()], 'n2'],
  ["another member's file", () => [disk(), null], 'n1'],
  ['a file whose lock another member has', () => shared(), 'n1'],
] as const) {
  // @shows flush-10
  test(`a flushed write and delete outlast a power cut in ${layout}`, async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const disks = disksOf();
      const [first, writer] = await startAll(world, disks);
      writer.settings.set('token', 'valid');
      await world.sleep(1_000);
      writer.settings.set('vat', '19');
      writer.settings.delete('token');
      assert.deepEqual((await writer.network.flush()).saved, [saver]);
      for (const { node } of [first, writer]) node.crash();
      for (const it of disks) it?.cutPower();
      const again = await startOn(world, disks[saver === 'n1' ? 0 : 1] ?? null);
      assert.deepEqual([...again.settings], [['vat', '19']]);
    });
  });
}

slow(
  'a disk works while the members confirm, and another file costs no further round trip',
  async () => {
    for (const [disks, mostMs] of [
      [[disk(40), null], 110],
      [[null, disk(40)], 150],
    ] as const) {
      await simulate({ nodes: 0, network: { latencyMs: 50, jitterMs: 0 } }, async (world) => {
        const [{ network, settings }] = await startAll(world, disks);
        let tookMs = 0;
        for (const value of ['16', '19', '21']) {
          settings.set('vat', value);
          ({ tookMs } = await network.flush());
        }
        assert.ok(tookMs >= 100 && tookMs < mostMs, `${tookMs} ms`);
      });
    }
  },
);

test('flushes in flight share their syncs', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const [{ network, settings }] = await startAll(world, [disk(20)]);
    const flushes = Array.from({ length: 100 }, async (_, at) => {
      await world.sleep(at);
      settings.set(`key-${at}`, 'on');
      return (await network.flush()).tookMs;
    });
    const times = await Promise.all(flushes);
    assert.ok(Math.min(...times) >= 20 && Math.max(...times) <= 41, times.join());
  });
});

for (const fault of ['full', 'hangs'] as const) {
  test(`a flush takes a healthy file when others are sick: ${fault}`, async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const [own, next, healthy] = [disk(), disk(), disk()];
      const [{ network, settings }] = await startAll(world, [own, next, healthy]);
      own.fault = next.fault = fault;
      for (const mostMs of [200, 80]) {
        settings.set('vat', `below ${mostMs}`);
        const { saved, tookMs } = await network.flush();
        assert.deepEqual([saved, tookMs < mostMs], [['n3'], true]);
        assert.ok(healthy.get(TABLES)?.includes(`below ${mostMs}`));
      }
    });
  });
}

for (const [layout, disksOf] of [
  ['own', () => [disk(), disk()]],
  ["another's", () => [disk(), null]],
  ['shared', () => shared()],
] as const) {
  // @shows flush-11
  test(`a flush rejects only while no file works, and the members keep the write: ${layout}`, async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const disks = disksOf();
      const [other, { network, settings }] = await startAll(world, disks);
      for (const it of disks) if (it !== null) it.fault = 'full';
      for (const pauseMs of [10_000, 0]) {
        settings.set('vat', String(pauseMs));
        const error = (await network.flush().catch((it: unknown) => it)) as GossipError;
        assert.deepEqual([error.code, error.fields['holders']], ['ERR_FILE', ['n1']]);
        assert.equal(other.settings.get('vat'), String(pauseMs));
        await world.sleep(pauseMs);
      }
      assert.deepEqual((await network.flush({ durable: false })).saved, []);
      for (const it of disks) if (it !== null) it.fault = null;
      assert.equal((await network.flush()).saved.length, 1);
    });
  });
}

test('a timeout holds beside a disk that hangs, and a flush of other writes does not wait for it', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const own = disk();
    const [{ network, node, settings }] = await startAll(world, [own]);
    own.fault = 'hangs';
    settings.set('vat', '19');
    await assert.rejects(network.flush({ timeoutMs: 500 }), {
      code: 'ERR_TIMEOUT',
      message: /did not reach a tables file within 500 ms/,
    });
    network.table('workers', utf8()).set('a', 'up');
    assert.equal((await network.flush({ tables: ['workers'], durable: true })).tookMs, 0);
    await assert.rejects(network.flush({ timeoutMs: 100_000 }), { code: 'ERR_FILE' });
    assert.match(node.db.stats().files[0]?.error ?? '', /does not answer/);
    node.crash();
  });
});

test('without a file, a flush resolves unless it is told to be durable', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const [{ network, settings }] = await startAll(world, [null, null]);
    settings.set('vat', '19');
    assert.deepEqual((await network.flush()).saved, []);
    await assert.rejects(network.flush({ durable: true }), { code: 'ERR_FILE' });
    await assert.rejects(network.flush({ durable: 'yes' as never }), /durable/);
    await startOn(world, disk());
    for (let call = 0; call < 2; call += 1)
      assert.deepEqual((await network.flush({ durable: true })).saved, ['n3']);
  });
});

test('a flush asks the file of a member that joins while it waits', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const [{ network, settings }] = await startAll(world, [null]);
    settings.set('vat', '19');
    const flushed = network.flush({ members: 1 });
    await startOn(world, disk());
    assert.deepEqual((await flushed).saved, ['n2']);
  });
});

for (const fault of [null, 'full', 'hangs'] as const) {
  test(`a keeper's file gets half a second, and fails only a durable flush: ${fault}`, async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const files = disk();
      await startOn(world, files, { name: 'other' });
      const { network, settings } = await startOn(world, null);
      await world.sleep(2_000);
      files.fault = fault;
      for (const mostMs of [600, 50]) {
        settings.set('vat', String(mostMs));
        const { saved, tookMs } = await network.flush();
        assert.deepEqual(saved, fault === null ? ['n1'] : []);
        assert.ok(tookMs < mostMs, `${tookMs} ms`);
      }
      const durable = network.flush({ durable: true, timeoutMs: 2_000 });
      await (fault === null ? durable : assert.rejects(durable, /tables file/));
    });
  });
}

test('a flush waits for the takeover of a shared file whose holder has been killed', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const disks = shared();
    const [holder, { network, settings }] = await startAll(world, disks);
    holder.node.crash();
    settings.set('vat', '19');
    assert.deepEqual((await network.flush()).saved, ['n2']);
    assert.match(disks[0]?.get(TABLES) ?? '', /"vat"/);
  });
});

test('a flush also waits while that takeover reads a large file', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new SlowDisk(12_000);
    const holder = await startOn(world, files);
    const { network, settings } = await startOn(world, files, { join: false });
    await world.sleep(10_000);
    holder.node.crash();
    settings.set('vat', '19');
    assert.deepEqual((await network.flush()).saved, ['n2']);
  });
});

test('a flush rejects if a process outside the cluster keeps the lock of its file', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = disk();
    await startOn(world, files);
    const { network, settings } = await startOn(world, files, { join: false });
    settings.set('vat', '19');
    await assert.rejects(network.flush(), { code: 'ERR_FILE', message: /another process/ });
  });
});

slow(
  'a file whose lock a member of the last release has is saved by that member',
  needs(LAST_RELEASE),
  async () => {
    const [old, today] = [await programOf(LAST_RELEASE), await programOf(TODAY)];
    await simulate({ nodes: 0 }, async (world) => {
      const files = disk();
      world.createDb = old.create;
      const holder = await world.spawn({ files, config: { tables: { file: TABLES } } });
      await holder.db.joinNetwork('shop');
      world.createDb = today.create;
      for (const { network, settings } of (await startAll(world, [files, null])).slice(0, 2)) {
        settings.set(network.node.name, 'on');
        assert.deepEqual((await network.flush({ durable: true })).saved, [holder.name]);
      }
    });
  },
);

test('a logout waits for a disk but a login does not, and neither fails with it', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const own = disk(200);
    const [{ network }] = await startAll(world, [own]);
    const store = sessionStore(network, { name: 'sessions' });
    const timeOf = async (call: (done: (error?: unknown) => void) => void): Promise<number> => {
      const since = world.now;
      assert.ifError(await new Promise(call));
      return world.now - since;
    };
    const session = { cookie: { originalMaxAge: 60_000 } };
    for (const [fault, logoutMs] of [
      [null, 200],
      ['full', 0],
    ] as const) {
      own.fault = fault;
      assert.equal(await timeOf((done) => store.set(`id-${fault}`, session, done)), 0);
      assert.equal(await timeOf((done) => store.destroy(`id-${fault}`, done)), logoutMs);
    }
  });
});

test("a flush that skips suspects waits for a suspect's file only if it is durable", async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const [writer, frozen] = await startAll(world, [null, disk()]);
    frozen.node.pause(60_000);
    await world.until(() => writer.node.db.node.isSuspect(frozen.node.name));
    writer.settings.set('vat', '19');
    const options = { suspects: 'skip', timeoutMs: 500 } as const;
    const { missing, saved } = await writer.network.flush(options);
    assert.deepEqual([missing, saved], [['n2'], []]);
    await assert.rejects(writer.network.flush({ ...options, durable: true }), /file of n2/);
  });
});

test('a flush warns if it goes without a disk because the only member with a file has failed', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const [{ network, settings, warnings }, saver] = await startAll(world, [null, disk()]);
    saver.node.crash();
    await world.sleep(20_000);
    await network.flush();
    assert.doesNotMatch(warnings.join(), /WARN_TABLES_FILE/);
    settings.set('vat', '19');
    await assert.rejects(network.flush({ durable: true }), { code: 'ERR_FILE' });
    const { failed, saved } = await network.flush();
    await world.sleep(1);
    assert.deepEqual([failed, saved], [['n2'], []]);
    assert.match(warnings.join(), /WARN_TABLES_FILE: .* in no tables file.*\(n2\)/);
  });
});
