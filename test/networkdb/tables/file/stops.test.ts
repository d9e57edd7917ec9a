// What a start and a stop say when the disk is full or hangs.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { joinCluster } from '../../../../src/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { FaultyDisk, startOn, TABLES } from '../../../support/faulty-disk.ts';

for (const fault of ['full', 'hangs'] as const) {
  for (const change of ['write', 'delete', 'write before a leave'] as const) {
    // @shows flush-11
    test(`the last member's stop rejects if its file lacks a ${change}: ${fault}`, async () => {
      await simulate({ nodes: 0 }, async (world) => {
        const disk = new FaultyDisk();
        const { network, node, settings } = await startOn(world, disk);
        settings.set('vat', '16');
        await network.flush();
        disk.fault = fault;
        if (change === 'delete') settings.delete('vat');
        else settings.set('vat', '19');
        if (change === 'write before a leave') network.leave();
        const since = world.now;
        await assert.rejects(node.db.stop(), {
          code: 'ERR_FILE',
          message: /to shop are not in the tables file/,
        });
        assert.ok(world.now - since < 35_000);
      });
    });
  }

  test(`a stop resolves if a member that stays has what the file lacks: ${fault}`, async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const disk = new FaultyDisk();
      const [{ node, settings }, other] = [await startOn(world, disk), await startOn(world, null)];
      disk.fault = fault;
      settings.set('vat', '19');
      await node.db.stop();
      assert.equal(other.settings.get('vat'), '19');
    });
  });
}

test('members that stop together on full disks do not count on each other', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const disks = [new FaultyDisk(), new FaultyDisk()] as const;
    const members = [await startOn(world, disks[0]), await startOn(world, disks[1])];
    for (const disk of disks) disk.fault = 'full';
    members[0]?.settings.set('vat', '19');
    const stops = await Promise.allSettled(members.map(({ node }) => node.db.stop()));
    assert.equal(stops[0]?.status, 'rejected');
  });
});

test('a start beside a disk that hangs rejects at its timeout, or after half a minute, and names the file', async () => {
  for (const [timeoutMs, code, mostMs] of [
    [5_000, 'ERR_TIMEOUT', 7_000],
    [undefined, 'ERR_FILE', 32_000],
  ] as const) {
    await simulate({ nodes: 0 }, async (world) => {
      const files = Object.assign(new FaultyDisk(), { fault: 'hangs' as const });
      let error = { code: '', message: '' };
      world.start(
        'api',
        async ({ host, runtime }) => {
          const options = { bindAddress: host, allowUnencrypted: true, tables: { file: TABLES } };
          await joinCluster('shop', { ...options, runtime, timeoutMs }).catch(
            (it: unknown) => (error = it as typeof error),
          );
        },
        { files },
      );
      await world.sleep(mostMs);
      assert.deepEqual([error.code, error.message.includes(TABLES)], [code, true]);
    });
  }
});

test('a start whose key file does not answer rejects at its timeout, and names the file', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    let error = { code: '', message: '' };
    world.start('api', async ({ host, runtime }) => {
      const files = { ...runtime.files, read: () => undefined };
      const options = { bindAddress: host, encryption: { keyFile: '/keys' }, timeoutMs: 5_000 };
      await joinCluster('shop', { ...options, runtime: { ...runtime, files } }).catch(
        (it: unknown) => (error = it as typeof error),
      );
    });
    await world.sleep(5_100);
    assert.equal(error.code, 'ERR_TIMEOUT');
    assert.match(error.message, /opening the key file \/keys/);
  });
});

test('a stop ends although the peers file is on the disk that hangs', async () => {
  await simulate({ nodes: 0, config: { rejoin: { peersFile: '/data/peers' } } }, async (world) => {
    const disk = new FaultyDisk();
    const { node } = await startOn(world, disk);
    disk.fault = 'hangs';
    await startOn(world, null);
    const since = world.now;
    await node.db.stop();
    assert.ok(world.now - since < 35_000);
  });
});
