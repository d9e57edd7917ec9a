import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network, Presence, PresenceEntry } from '../../../../src/index.ts';
import { json, utf8 } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';

/*
 * Presence in a cluster whose members join and leave.
 */

interface Tab {
  readonly tab: string;
}

async function joined(world: World): Promise<Network[]> {
  return Promise.all(world.nodes.map(({ db }) => db.joinNetwork('prod')));
}

function online(networks: readonly Network[]): Presence<Tab>[] {
  return networks.map((network) => network.presence('online', json<Tab>()));
}

const shown = (entries: readonly PresenceEntry<Tab>[]): string[] => {
  return entries.map(({ id, status, state }) => `${id} ${state.tab} ${status}`).sort();
};

/** Collects a watch's changes, one line each. */
function follow(world: World, presence: Presence<Tab>): string[] {
  const lines: string[] = [];
  const read = async (): Promise<void> => {
    for await (const changes of presence.watch()) {
      for (const [kind, entries] of Object.entries(changes)) {
        lines.push(...shown(entries as PresenceEntry<Tab>[]).map((line) => `${kind}: ${line}`));
      }
    }
  };
  read().catch((error: unknown) => {
    world.fail(error);
  });
  return lines;
}

slow('all members see tracked entries, including several per id', async () => {
  await simulate({ nodes: 3, checks: true }, async (world) => {
    const [a, b, c] = online(await joined(world));
    const told = follow(world, c!);
    const first = a!.track('ann', { tab: 'home' });
    const second = a!.track('ann', { tab: 'chat' });
    b!.track('bob', { tab: 'home' });
    assert.deepEqual(shown(a!.entries({ id: 'ann' })), ['ann chat up', 'ann home up']);
    await world.sleep(1_000);
    const all = ['ann chat up', 'ann home up', 'bob home up'];
    for (const each of [a, b, c]) assert.deepEqual(shown(each!.entries()), all);
    first.update({ tab: 'cart' });
    second.end();
    second.end();
    assert.throws(() => second.update({ tab: 'x' }), { code: 'ERR_ENTRY_NOT_FOUND' });
    await world.sleep(1_000);
    assert.deepEqual(shown(c!.entries({ id: 'ann' })), ['ann cart up']);
    assert.deepEqual(told.sort(), [
      'joins: ann chat up',
      'joins: ann home up',
      'joins: bob home up',
      'leaves: ann chat up',
      'updates: ann cart up',
    ]);
    await world.sleep(20_000);
    // An ended entry leaves nothing behind, and its key is reused.
    const table = world.node('n3').db.network('prod')!.table('presence:online');
    assert.equal(table.size, 2);
    a!.track('ann', { tab: 'new' });
    await world.sleep(1_000);
    assert.equal(c!.entries({ id: 'ann' }).length, 2);
    for (const node of world.nodes) await node.close();
  });
});

slow(
  'entries of a dead process are unknown until tracked again or the grace period ends',
  async () => {
    for (const end of ['crash', 'stop'] as const) {
      await simulate({ nodes: 3, checks: true }, async (world) => {
        const [a, b, c] = online(await joined(world));
        a!.track('ann', { tab: 'home' });
        a!.track('bob', { tab: 'home' });
        await world.sleep(1_000);
        const told = follow(world, c!);
        await world.sleep(10);
        await world.node('n1')[end]();
        await world.until(() => c!.entries().every(({ status }) => status === 'unknown'));
        assert.equal(c!.entries().length, 2);
        const since = world.now;
        b!.track('ann', { tab: 'home' });
        await world.until(() => c!.entries({ id: 'bob' }).length === 0);
        assert.ok(Math.abs(world.now - since - 10_000) < 500);
        assert.deepEqual(shown(c!.entries()), ['ann home up']);
        assert.deepEqual(told, [
          'joins: ann home up',
          'joins: bob home up',
          'updates: ann home unknown',
          'updates: bob home unknown',
          'updates: ann home up',
          'leaves: bob home unknown',
        ]);
      });
    }
  },
);

slow('a partition shorter than the grace period loses no entries', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const networks = await joined(world);
    const [a, b] = networks.map((each) => each.presence('x', utf8(), { graceMs: 60_000 }));
    a!.track('ann', 'here');
    await world.sleep(1_000);
    world.partition([['n1'], ['n2', 'n3']]);
    await world.until(() => b!.entries()[0]?.status === 'unknown');
    world.heal();
    await world.until(() => b!.entries()[0]?.status === 'up');
    assert.equal(a!.entries()[0]?.status, 'up');
  });
});

slow('a leave during a partition shows when it heals, before the grace period ends', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const networks = await joined(world);
    const [a, b] = networks.map((each) => each.presence('x', utf8(), { graceMs: 600_000 }));
    const ann = a!.track('ann', 'here');
    await world.sleep(1_000);
    world.partition([['n1'], ['n2']]);
    await world.until(() => b!.entries()[0]?.status === 'unknown');
    ann.end();
    await world.sleep(1_000);
    assert.equal(b!.count(), 1);
    world.heal();
    await world.until(() => b!.count() === 0);
  });
});

slow(
  'a process that restarts under its name leaves its entries unknown, and takes them over',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const [a, b] = online(await joined(world));
      a!.track('ann', { tab: 'old' });
      await world.sleep(1_000);
      const told = follow(world, b!);
      const node = world.node('n1');
      node.crash();
      const next = await world.restart(node);
      const again = (await next.db.joinNetwork('prod')).presence('online', json<Tab>());
      await world.sleep(2_000);
      again.track('ann', { tab: 'new' });
      await world.sleep(15_000);
      assert.deepEqual(told, [
        'joins: ann old up',
        'updates: ann old unknown',
        'updates: ann new up',
      ]);
    });
  },
);

slow('a slow reader gets the net changes since its last read', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const [presence] = online(await joined(world));
    const watch = presence!.watch();
    const tracked = Array.from({ length: 250 }, (_, at) => presence!.track(`u${at}`, { tab: '0' }));
    const sizes: number[] = [];
    while (sizes.length < 3) sizes.push((await watch.next()).value!.joins.length);
    assert.deepEqual(sizes, [100, 100, 50]);
    for (let round = 1; round <= 20; round += 1) {
      for (const each of tracked) each.update({ tab: String(round) });
    }
    tracked[0]!.end();
    presence!.track('brief', { tab: 'x' }).end();
    assert.equal(watch.bufferedCount, 250);
    const changes = [(await watch.next()).value!, (await watch.next()).value!];
    assert.equal(changes[0]!.leaves[0]?.id, 'u0');
    assert.ok(changes.every(({ updates }) => updates.every(({ state }) => state.tab === '20')));
    await watch.return();
    assert.equal(watch.bufferedCount, 0);
  });
});

test('invalid arguments are rejected and undecodable states are skipped', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const networks = await joined(world);
    const [a, b] = online(networks);
    const wrong = { code: 'ERR_ARGUMENT_INVALID' };
    assert.throws(() => a!.track('', { tab: 'x' }), wrong);
    assert.throws(() => a!.track(7 as never, { tab: 'x' }), wrong);
    assert.throws(() => a!.track('x'.repeat(1_100), { tab: 'x' }), { code: 'ERR_NAME_INVALID' });
    assert.throws(() => a!.entries({ user: 'x' } as never), wrong);
    assert.throws(() => networks[0]!.presence('online', null as never), wrong);
    assert.throws(() => networks[0]!.presence('online', json(), { graceMs: 5 }), wrong);
    const ms = { graceMs: 0 };
    assert.throws(() => networks[0]!.presence('new', json(), ms), { code: 'ERR_CONFIG_INVALID' });
    networks[1]!.presence('online', utf8()).track('ann', 'no JSON');
    networks[1]!.table('presence:online').set('stray', new Uint8Array([1]));
    await world.sleep(1_000);
    assert.deepEqual(a!.entries(), []);
    assert.equal(world.node('n1').db.stats().tables.counters['tables.unreadable'], 1);
    const tracked = b!.track('bob', { tab: 'x' });
    const watch = b!.watch();
    networks[0]!.leave();
    assert.throws(() => a!.entries(), { code: 'ERR_NETWORK_NOT_JOINED' });
    await world.node('n2').close();
    tracked.end();
    assert.throws(() => b!.entries(), { code: 'ERR_CLOSED' });
    assert.equal((await watch.next()).value?.joins.length, 1);
    assert.equal((await watch.next()).done, true);
  });
});

test('a reader that pauses keeps nothing for entries that came and went', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const presence = online(await joined(world))[0]!;
    const ann = presence.track('ann', { tab: 'a' });
    const watch = presence.watch();
    await watch.next();
    for (let at = 0; at < 100; at += 1) presence.track(`guest ${at}`, { tab: 'b' }).end();
    ann.end();
    assert.equal(watch.bufferedCount, 1);
    assert.deepEqual(shown((await watch.next()).value?.leaves ?? []), ['ann a up']);
  });
});

test('track says that the state is missing', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const [presence] = online(await joined(world));
    assert.throws(() => presence!.track('a', undefined as never), {
      code: 'ERR_TABLE_CODEC',
      message: /a state is required/,
    });
  });
});

test('a watch that starts aborted rejects once and is not subscribed', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const [presence] = online(await joined(world));
    presence!.track('ann', { tab: 'home' });
    const watch = presence!.watch({ signal: AbortSignal.abort() });
    presence!.track('bob', { tab: 'home' });
    assert.equal(watch.bufferedCount, 0);
    await assert.rejects(watch.next(), { name: 'AbortError' });
    assert.equal((await watch.next()).done, true);
  });
});

slow('count() follows the entries of a topic and of an id', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [a, b] = online(await joined(world));
    const tabs = ['1', '2', '3'].map((tab) => a!.track('ann "A"', { tab }));
    b!.track('bob', { tab: '1' });
    tabs[0]!.end();
    a!.track('ann "A"', { tab: '4' });
    await world.sleep(1_000);
    const counts = [b!.count(), b!.count({ id: 'ann "A"' }), b!.count({ id: 'nobody' })];
    assert.deepEqual(counts, [4, 3, 0]);
  });
});

slow(
  'the handle of a topic that had become unused still sees entries that came and were lost',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const [a, b] = await joined(world);
      const rooms = [a, b].map((network) => network!.presence('room', utf8(), { graceMs: 60_000 }));
      rooms[1]!.track('guest', 'x').end();
      await world.sleep(61_000);
      for (let at = 0; at < 300; at += 1) rooms[0]!.track(`user-${at}`, 'here');
      rooms[0]!.track('left', 'here').end();
      await world.sleep(1_000);
      await world.node('n1').stop();
      await world.sleep(30_000);
      const statuses = rooms[1]!.entries().map(({ status }) => status);
      assert.deepEqual(statuses, Array<string>(300).fill('unknown'));
      await world.sleep(31_000);
      assert.equal(rooms[1]!.count(), 0);
    });
  },
);

// @follows ERR_ENTRY_NOT_FOUND
test('an entry ends when its node leaves the network, and a return does not revive it', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const [network] = await joined(world);
    const tracked = network!.presence('online', json<Tab>()).track('ann', { tab: 'a' });
    network!.leave();
    assert.throws(() => tracked.update({ tab: 'b' }), { code: 'ERR_NETWORK_NOT_JOINED' });
    const [again] = online(await joined(world));
    assert.throws(() => tracked.update({ tab: 'b' }), {
      code: 'ERR_ENTRY_NOT_FOUND',
      message: /has ended; track it again/,
    });
    assert.equal(again!.count(), 0);
    again!.track('ann', { tab: 'a' }).update({ tab: 'b' });
    assert.equal(again!.count(), 1);
  });
});
