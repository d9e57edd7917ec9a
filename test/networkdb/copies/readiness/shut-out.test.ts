// A member that has missed a revocation stops being ready, and no healthy one does.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { JoinClusterOptions } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import type { Replica } from './replicas.ts';
import { cutOff, hostOf, OTHER_KEY, reasonOf, startHolders, startService } from './replicas.ts';

const OLD = 'ab'.repeat(32);
const NEW = 'ef'.repeat(32);
const NEW_KEY = { encryption: { keys: [NEW] } };

const seedsOf = (hosts: readonly number[]): JoinClusterOptions => ({ seeds: hosts.map(hostOf) });
const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1);
const isJoining = ({ network }: Replica): boolean => network.standing === 'joining';

/** Revokes the key and deletes the setting, while some members are cut off. */
async function revokeWithout(world: World, away: readonly Replica[], by: Replica): Promise<void> {
  world.partition([away.map(({ process }) => process.host)]);
  await world.sleep(30_000);
  await by.db.rotateKey({ revoke: true, key: NEW });
  by.settings.delete('vat');
  world.heal();
}

/** Three replicas, of which the last knows that it is shut out. */
async function shutOutThird(world: World): Promise<[Replica, Replica, Replica]> {
  const all = (await startHolders(world, upTo(3), seedsOf(upTo(3)))) as [Replica, Replica, Replica];
  await revokeWithout(world, [all[2]], all[0]);
  await world.until(() => isJoining(all[2]), { withinMs: 10_000 });
  return all;
}

/** Fails as soon as a member is not ready in the next five minutes. */
async function staysReady(world: World, members: readonly Replica[]): Promise<void> {
  for (let ms = 0; ms < 300_000; ms += 250) {
    await world.sleep(250);
    assert.deepEqual(members.filter(isJoining).map(reasonOf), []);
  }
}

test('a member that a revocation has shut out is joining, and its advice makes it ready', async () => {
  await simulate({}, async (world) => {
    const [a, b, c] = await shutOutThird(world);
    await world.sleep(12_000);
    assert.match(
      c.warnings.find((it) => it.startsWith('WARN_JOINING')) ?? '',
      /10\.1\.0\.1, 10\.1\.0\.2 say that its key \w{8} is revoked.*the current key.*or restart it with that key/,
    );
    assert.deepEqual([a, b, c].map(isJoining), [false, false, true]);
    await c.db.stop();
    const { network, settings } = await startService(world, 3, { ...seedsOf(upTo(3)), ...NEW_KEY });
    await network.ready({ timeoutMs: 10_000 });
    assert.equal(settings.has('vat'), false);
  });
});

slow('it is ready again without a restart once it shares a key, and has caught up', async () => {
  for (const seed of [1, 2, 3])
    for (const key of [NEW, OLD])
      await simulate({ seed }, async (world) => {
        const [a, b, c] = await shutOutThird(world);
        for (const { db } of key === NEW ? [c] : [a, b]) db.keyring.add(key);
        await c.network.ready({ timeoutMs: 120_000 });
        assert.deepEqual([c.settings.has('vat'), c.db.members().length], [false, 3]);
      });
});

// @follows WARN_ONE_COPY
slow('its flush warns, and the advice brings the write to the others', async () => {
  await simulate({}, async (world) => {
    const [a, , c] = await shutOutThird(world);
    c.settings.set('late', '1');
    await c.network.flush();
    await world.sleep(1_000);
    assert.match(c.warnings.join('\n'), /^WARN_ONE_COPY .*is revoked.*with keyring\.add\(\)/m);
    c.db.keyring.add(NEW);
    await world.until(() => a.settings.has('late'), { withinMs: 120_000 });
  });
});

slow('it stays joining on all networks when the others stop, or fall silent', async () => {
  await simulate({}, async (world) => {
    const [a, b, c] = await shutOutThird(world);
    const later = await c.db.joinNetwork('later', { waitForSync: false });
    await a.db.stop();
    world.partition([[b.process.host]]);
    await world.sleep(600_000);
    assert.deepEqual([c.network.standing, later.standing], ['joining', 'joining']);
  });
});

slow('it finds out although it is one of two seeds, or some seeds are dead', async () => {
  for (const seeds of [[1], [2, 3], upTo(5)])
    await simulate({}, async (world) => {
      const all = await startHolders(world, upTo(3), seedsOf(seeds));
      await revokeWithout(world, all.slice(2), all[0]);
      await world.sleep(30_000);
      assert.deepEqual(all.map(isJoining), [false, false, true]);
    });
});

slow('new processes with the revoked key do not make it ready', async () => {
  await simulate({}, async (world) => {
    const [, , c] = await shutOutThird(world);
    for (const at of [4, 5]) await startService(world, at, seedsOf(upTo(3)));
    await world.sleep(60_000);
    assert.deepEqual([c.db.members().length, isJoining(c)], [3, true]);
  });
});

slow('it saves no key, even after the others have stopped or been forgotten', async () => {
  await simulate({}, async (world) => {
    const [a, b, c] = await shutOutThird(world);
    const refused = async (): Promise<void> =>
      assert.rejects(c.db.rotateKey({ revoke: true, save: () => assert.fail('saved') }), {
        code: 'ERR_ROTATION_BLOCKED',
        message: /is revoked.*: call a member that has the current key$/,
      });
    await refused();
    await a.db.rotateKey({ revoke: true, save: () => undefined });
    await a.db.stop();
    await c.db.forget(b.db.name);
    await world.sleep(20_000);
    await refused();
  });
});

slow('a whole side of a large cluster finds out within seconds', async () => {
  await simulate({}, async (world) => {
    const all = await startHolders(world, upTo(21), seedsOf(upTo(21)));
    const away = all.slice(-8);
    await revokeWithout(world, away, all[0]);
    await world.until(() => away.every(isJoining), { withinMs: 30_000 });
    await world.sleep(60_000);
    assert.deepEqual(all.filter(isJoining), away);
  });
});

slow('without seeds, a frozen worker takes the word of the workers that it has known', async () => {
  await simulate({}, async (world) => {
    const [a, , c] = (await startHolders(world, [1, 1, 1])) as [Replica, Replica, Replica];
    c.process.pause(60_000);
    await world.sleep(30_000);
    await a.db.rotateKey({ revoke: true, key: NEW });
    await world.until(() => isJoining(c), { withinMs: 120_000 });
    assert.equal(isJoining(a), false);
  });
});

slow('new pods with a wrong key do not take the last good replica out', async () => {
  await simulate({}, async (world) => {
    const [good, ...replaced] = await startHolders(world, upTo(3), seedsOf(upTo(3)));
    for (const { db } of replaced) await db.stop();
    for (const at of [2, 3]) await startService(world, at, { ...seedsOf(upTo(3)), ...OTHER_KEY });
    await staysReady(world, [good]);
  });
});

slow('nor does another cluster at the old addresses, although it has revoked a key', async () => {
  // The second began with the same key, but has a label of its own.
  for (const other of [OTHER_KEY, { label: 'staging' }])
    await simulate({}, async (world) => {
      const [good, ...gone] = await startHolders(world, upTo(3), seedsOf(upTo(3)));
      for (const { process } of gone) process.crash();
      const [first] = await startHolders(world, [2, 3], { ...seedsOf([2, 3]), ...other });
      await first.db.rotateKey({ revoke: true, key: NEW });
      await staysReady(world, [good]);
    });
});

slow('nor does one seed that calls its key revoked, with however many workers', async () => {
  for (const hosts of [upTo(2), upTo(3)])
    await simulate({}, async (world) => {
      const [liar] = await startHolders(world, [1, 1, 1]);
      await liar.db.rotateKey({ revoke: true, key: NEW });
      cutOff(world, 1);
      const good = await startHolders(world, hosts.slice(1), {
        ...seedsOf(hosts),
        silentSeeds: 'ignore',
      });
      cutOff(world, 0);
      await staysReady(world, good);
    });
});

slow('nor does their only seed, if it revokes the key alone', async () => {
  await simulate({}, async (world) => {
    const [{ db }, ...good] = await startHolders(world, upTo(3), seedsOf([1]));
    db.keyring.add(NEW);
    db.keyring.use(NEW);
    db.keyring.remove(OLD);
    await staysReady(world, good);
  });
});
