import assert from 'node:assert/strict';

import { cronCoordinator } from '../../../src/add-ons/cron/index.ts';
import type { NetworkDBOptions, Table } from '../../../src/index.ts';
import { bytes, json, utf8 } from '../../../src/index.ts';
import { rateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import { MESSAGES } from '../../../src/add-ons/rate-limit/message.ts';
import type { GossipError } from '../../../src/runtime/index.ts';
import { SmallStore } from '../../support/faulty-disk.ts';
import type { Member, Scene, Walk, Walks } from '../scene.ts';
import { keys, MIB } from '../scene.ts';

/** A call that is refused, and leaves nothing behind. */
function refused(of: string, told: RegExp, call: (scene: Scene) => unknown): Walk {
  return { of, told, reach: (scene) => scene.attempt(() => call(scene)) };
}

/** A burst of writes that outruns some buffer. */
function burst(config: NetworkDBOptions, told: RegExp, count: number, valueBytes: number): Walk {
  return {
    config,
    told,
    reach: async ({ a, world }) => {
      for (const key of keys(count)) a.owned.set(key, 'x'.repeat(valueBytes));
      await world.sleep(2_000);
    },
  };
}

/** Five members where four fit. When the fourth has left, the fifth must get in. */
function crowd(config: NetworkDBOptions, told: RegExp): Walk {
  return {
    config,
    told,
    reach: async (scene) => {
      const [fourth, fifth] = [await scene.add(), await scene.add()];
      fifth.owned.set('fifth', 'v');
      await scene.world.sleep(5_000);
      return () => scene.remove(fourth);
    },
  };
}

/** Every member joins three more networks, where one more fits. When they leave the first two, the third must work. */
function networks(name: 'maxNetworks'): Walk {
  return {
    of: name,
    config: { limits: { [name]: 2 } },
    told: new RegExp(`^WARN_LIMIT limits.${name}:`),
    reach: async ({ a, b, c, world }) => {
      const dbs = [a, b, c].map(({ node }) => node.db);
      for (const network of ['x', 'y', 'z'])
        for (const db of dbs)
          (await db.joinNetwork(network)).table('owned', utf8()).set(db.name, 'v');
      await world.sleep(5_000);
      return () => {
        for (const db of dbs) for (const network of ['x', 'y']) db.network(network)?.leave();
      };
    },
  };
}

/** A member joins that cannot take what another has flushed. It must not wait for those writes. */
function joinerRefusing(name: 'maxEntries' | 'maxValueBytes', limit: number): Walk {
  return {
    of: 'at a member that is joining',
    told: new RegExp(`^WARN_LIMIT limits.${name}:`),
    reach: async (scene) => {
      const { a, world } = scene;
      for (const key of keys(20)) a.owned.set(key, 'x'.repeat(200));
      await a.network.flush();
      const startedAt = world.now;
      const joiner = await scene.add({ limits: { [name]: limit } });
      assert.ok(world.now - startedAt < 3_000, `the join took ${world.now - startedAt} ms`);
      assert.ok(!scene.told.some((line) => line.startsWith('WARN_SYNC_INCOMPLETE')));
      await assert.rejects(
        a.network.flush({ timeoutMs: 1_000 }),
        ({ fields }: GossipError) => String(fields['missing']) === joiner.node.name,
      );
      return () => keys(20).forEach((key) => a.owned.delete(key));
    },
  };
}

/** A member fails or leaves where there is no room for another. The next one must get in at once. */
function succession(end: 'crash' | 'stop'): Walk {
  return {
    of: `after a ${end}`,
    config: { limits: { maxMembers: 4 } },
    told: /^admitted at once/,
    reach: async (scene) => {
      const { a, b, c, world } = scene;
      const allList = (count: number): boolean =>
        [a, b, c].every(({ node }) => node.db.members().length === count);
      await scene.remove(await scene.add(), end);
      await world.until(() => allList(3));
      assert.equal(a.node.db.stats().membership.limits.maxMembers.used, 3);
      await scene.add();
      await world.sleep(1_000);
      if (allList(4)) scene.tell('admitted at once');
    },
  };
}

/** A member that is cut off is on as many networks as fit. New ones must work, and its own when it is back. */
const DESERTED_NETWORKS: Walk = {
  of: 'of a failed member',
  config: { limits: { maxNetworks: 3 } },
  told: /^the new network works/,
  reach: async (scene) => {
    const { a, b, c, world } = scene;
    const away = await scene.add();
    const open = async ({ node }: Member, name: string): Promise<Table<string>> =>
      (await node.db.joinNetwork(name)).table('owned', utf8());
    for (const name of ['x', 'y']) (await open(away, name)).set('k', 'v');
    await world.sleep(1_000);
    world.partition([[a.node, b.node, c.node], [away.node]]);
    await world.until(() => [a, b, c].every(({ node }) => node.db.members().length === 3));
    assert.equal(a.node.db.stats().tables.limits.maxNetworks.used, 1);
    const [here, there] = [await open(a, 'z'), await open(b, 'z')];
    here.set('k', 'v');
    await world.sleep(1_000);
    if (there.has('k')) scene.tell('the new network works');
    return async () => {
      for (const { node } of [a, b]) node.db.network('z')?.leave();
      world.heal();
      await world.until(() => a.network.peers().length === 4, { withinMs: 120_000 });
      for (const name of ['x', 'y'])
        for (const member of [a, b, c]) assert.equal((await open(member, name)).get('k'), 'v');
    };
  },
};

/** The limits that a program reaches with its own calls. */
export const CALLS: Walks = {
  'name of a network or table; key': [
    refused('network', /^ERR_NAME_INVALID/, ({ a }) => a.node.db.joinNetwork('n'.repeat(256))),
    refused('key', /^ERR_NAME_INVALID/, ({ a }) => a.owned.set('k'.repeat(1_025), '')),
  ],
  value: [
    joinerRefusing('maxValueBytes', 100),
    refused('own', /^ERR_VALUE_TOO_LARGE/, ({ a }) => a.owned.set('k', 'x'.repeat(MIB + 1))),
    ...(['owned', 'lasting'] as const).map((kind): Walk => ({
      of: `${kind}, at a peer with a lower limit`,
      told: /^WARN_LIMIT limits.maxValueBytes/,
      reach: async (scene) => {
        await scene.add({ limits: { maxValueBytes: 100 } });
        for (const key of keys(2)) scene.a[kind].set(key, 'short');
        await scene.agreement();
        for (const key of keys(2)) scene.a[kind].set(key, 'x'.repeat(200));
        await scene.world.sleep(60_000);
        return () => {
          scene.a[kind].set('k0', 'smaller');
          scene.a[kind].delete('k1');
        };
      },
    })),
  ],
  'entries, presence and [kept ones](../use/networks.md#two-copies) included': [
    joinerRefusing('maxEntries', 10),
    ...(['owned', 'lasting'] as const).map((kind): Walk => ({
      of: kind,
      config: { limits: { maxEntries: 20 } },
      told: /^WARN_LIMIT limits.maxEntries/,
      reach: async ({ a, b, c, world }) => {
        const ended = [a, b, c].map(({ network }) =>
          network.table('ended', utf8(), { ttlMs: 300_000 }),
        );
        for (const key of keys(30)) a[kind].set(key, 'v');
        await world.sleep(120_000);
        assert.equal(b.node.db.stats().tables.limits.maxEntries.used, 20);
        ended[0]?.set('logout', '');
        await world.until(() => ended.every((table) => table.has('logout')));
        return () => keys(20).forEach((key) => a[kind].delete(key));
      },
    })),
  ],
  'keys and values': [
    {
      config: { limits: { maxBytes: 1_000 } },
      told: /^WARN_LIMIT limits.maxBytes/,
      reach: async ({ a, b }) => {
        a.owned.set('large', 'x'.repeat(985));
        await a.network.flush();
        assert.throws(() => b.owned.set('more', 'v'), { code: 'ERR_TABLES_FULL' });
        return () => b.owned.delete('large');
      },
    },
  ],
  'deleted and expired entries': (['owned', 'lasting'] as const).map((kind): Walk => ({
    of: kind,
    config: { limits: { maxTombstones: 5 } },
    told: /^WARN_LIMIT limits.maxTombstones/,
    reach: async ({ a, b, world }) => {
      for (const key of keys(20)) a[kind].set(key, 'v');
      await a.network.flush();
      for (const key of keys(15)) a[kind].delete(key);
      await world.until(() => b[kind].size === a[kind].size);
    },
  })),
  '`ttlMs`': [
    refused('', /^ERR_ARGUMENT_INVALID/, ({ a }) =>
      a.network.table('t', utf8(), { ttlMs: 101 * 366 * 86_400_000 }),
    ),
  ],
  'networks; those of one peer': [
    networks('maxNetworks'),
    {
      ...refused('maxNetworksPerNode', /^ERR_TABLES_FULL/, ({ a }) => a.node.db.joinNetwork('x')),
      config: { limits: { maxNetworksPerNode: 1 } },
    },
    DESERTED_NETWORKS,
  ],
  nodes: [crowd({ limits: { maxNodes: 4 } }, /^WARN_LIMIT limits.maxNodes/)],
  'changes queued in a watch, or in a batch': [
    {
      told: /^ERR_WATCH_OVERFLOW/,
      reach: async (scene) => {
        const watch = scene.b.owned.watch({ buffer: 8 });
        for (const key of keys(50)) scene.a.owned.set(key, 'v');
        await scene.agreement();
        await scene.attempt(async () => {
          for await (const change of watch) assert.ok(change);
        });
      },
    },
  ],
  'presence id and member name, as JSON': [
    refused('', /^ERR_NAME_INVALID/, ({ a }) =>
      a.network.presence('online', json()).track('x'.repeat(1_024), {}),
    ),
  ],
  'keys of a rate limit in one window': [
    {
      told: /^WARN_LIMIT .*keys/,
      reach: async ({ a, b, world }) => {
        const [here, there] = [a, b].map(({ network }) =>
          rateLimiter(network, { name: 'r', windowMs: 10_000, maxKeys: 10 }),
        );
        assert.ok(here && there);
        for (const key of keys(50)) here.consume(key, 2);
        await world.sleep(1_000);
        return async () => {
          await world.sleep(30_000);
          const allowed = [here.consume('ann', 1).isAllowed];
          await world.sleep(500);
          allowed.push(there.consume('ann', 1).isAllowed, there.consume('bob', 1).isAllowed);
          assert.deepEqual(allowed, [true, false, true]);
        };
      },
    },
  ],
  'processes that count one key in one window': [
    {
      told: /^WARN_LIMIT .*over 4096 processes/,
      reach: async ({ a, b, c, world }) => {
        const [here, there] = [a, b].map(({ network }) =>
          rateLimiter(network, { name: 'r', windowMs: 60_000 }),
        );
        assert.ok(here && there);
        await world.sleep(1_000);
        const date = Math.floor(world.date);
        const rows = keys(4_100).map((process) => ['ann', 0, process, 1, 0] as const);
        await c.network
          .channel('rate-limit:60000:r', MESSAGES)
          .publish({ kind: 'last', process: 'p', seq: 0, time: date, date, rows });
        await world.sleep(100);
        assert.deepEqual(
          [here.consume('ann', 4_000).isAllowed, here.consume('bob', 1).isAllowed],
          [false, true],
        );
        return async () => {
          await world.sleep(130_000);
          assert.ok(here.consume('ann', 1).isAllowed);
          await world.sleep(500);
          assert.ok(!there.consume('ann', 1).isAllowed);
        };
      },
    },
  ],
  '`tables.file` in a store given as `runtime.files`': [
    {
      told: /^WARN_LIMIT limits.tablesFileBytes/,
      reach: async (scene) => {
        const files = new SmallStore();
        const { lasting, node } = await scene.add({ tables: { file: '/tables' } }, files);
        for (const key of keys(30)) lasting.set(key, 'x'.repeat(1_000));
        await scene.world.sleep(5_000);
        return async () => {
          for (const key of keys(30)) lasting.delete(key);
          lasting.set('saved-later', 'v');
          await scene.world.sleep(120_000);
          assert.match(files.get('/tables') ?? '', /saved-later/);
          assert.equal(node.db.stats().files[0]?.error, null);
        };
      },
    },
  ],
  'buffered during `joinNetwork()`': [
    {
      told: /^messagesLost unread/,
      reach: async (scene) => {
        const { a, b, c, world } = scene;
        const [sender] = await Promise.all([
          a.node.db.joinNetwork('x'),
          b.node.db.joinNetwork('x'),
        ]);
        // A member that does not answer keeps the join waiting.
        b.node.pause(3_000);
        const joining = c.node.db.joinNetwork('x');
        await world.until(() => sender.peers().includes(c.node.name));
        const send = (): Promise<void> =>
          sender.channel('c', bytes).send(c.node.name, new Uint8Array(1_000_000));
        for (let count = 0; count < 10; count += 1) await send();
        let received = 0;
        (await joining).channel('c', bytes).subscribe(() => void (received += 1));
        await world.sleep(5_000);
        const kept = received;
        assert.ok(kept === 8 || kept === 9, `${kept} were kept`);
        return async () => {
          await send();
          await world.until(() => received === kept + 1);
        };
      },
    },
  ],
  'name of a channel or service; topic': [
    refused('channel', /^ERR_NAME_INVALID/, ({ a }) => a.network.channel('c'.repeat(256), utf8())),
    refused('topic', /^ERR_ARGUMENT_INVALID/, ({ a }) =>
      a.network
        .channel('c', utf8(), { route: 'watchers' })
        .publish('', { topics: ['t'.repeat(1_025)] }),
    ),
  ],
  'message, request or reply': [
    {
      ...refused('own', /^ERR_MESSAGE_TOO_LARGE/, ({ a }) =>
        a.network.channel('c', bytes).publish(new Uint8Array(70_000)),
      ),
      config: { limits: { maxStreamMessageBytes: 65_536 } },
    },
    {
      of: 'at a receiver with a lower limit',
      told: /^messagesLost/,
      reach: async (scene) => {
        const { network } = await scene.add({ limits: { maxStreamMessageBytes: 65_536 } });
        await network.channel('c', bytes).subscribe(() => undefined).ready;
        await scene.a.network.channel('c', bytes).publish(new Uint8Array(200_000));
        await scene.world.sleep(30_000);
      },
    },
  ],
  'unread in one watch': [
    {
      told: /^ERR_WATCH_OVERFLOW/,
      reach: async (scene) => {
        const watch = scene.b.network.channel('c', bytes).watch();
        for (let count = 0; count < 3; count += 1)
          await scene.a.network.channel('c', bytes).publish(new Uint8Array(MIB));
        await scene.world.sleep(12_000);
        await scene.attempt(async () => {
          for await (const message of watch) assert.ok(message);
        });
      },
    },
  ],
  'queued for one receiver and channel': [
    {
      told: /^publish waits/,
      reach: async (scene) => {
        const { a, b, world } = scene;
        let [sent, received] = [0, 0];
        await b.network.channel('c', bytes).subscribe(() => void (received += 1)).ready;
        world.clog(a.node, b.node, 2_000);
        void (async () => {
          for (; sent < 8; sent += 1)
            await a.network.channel('c', bytes).send(b.node.name, new Uint8Array(MIB));
        })();
        await world.sleep(1_000);
        if (sent < 8) scene.tell('publish waits');
        return () => world.until(() => received === 8);
      },
    },
  ],
  'calls running in one service of a member': [
    {
      told: /^WARN_LIMIT .*refuses calls as busy/,
      reach: async (scene) => {
        const { a, b, world } = scene;
        const finishers: (() => void)[] = [];
        let isStuck = true;
        b.network.service('s', bytes).serve(async () => {
          if (isStuck) await new Promise<void>((finish) => finishers.push(finish));
          return new Uint8Array(0);
        });
        const call = (size: number): Promise<unknown> =>
          a.network
            .service('s', bytes)
            .call(b.node.name, new Uint8Array(size), { timeoutMs: 60_000 });
        const calls: Promise<void>[] = [];
        while (calls.length < 66) {
          calls.push(scene.attempt(() => call(MIB)));
          await world.sleep(20);
        }
        await world.until(() => scene.told.some((line) => line.startsWith('ERR_CALL_REFUSED')));
        return async () => {
          isStuck = false;
          for (const finish of finishers) finish();
          await Promise.all(calls);
          await call(MIB);
        };
      },
    },
  ],
  'time in which no bytes get through': [
    {
      told: /^messagesLost/,
      reach: async ({ a, b, world }) => {
        await b.network.channel('c', utf8()).subscribe(() => undefined).ready;
        world.cut(a.node, b.node, 'both', 'streams');
        await a.network.channel('c', utf8()).publish('lost');
        a.owned.set('large', 'x'.repeat(5_000));
        await world.sleep(30_000);
        return async () => {
          world.heal();
          await world.sleep(30_000);
        };
      },
    },
  ],
  'in flight on all links together': [
    {
      told: /^the rest waits/,
      reach: async (scene) => {
        const { a, b, c, world } = scene;
        let received = 0;
        for (const { network } of [b, c])
          await network.channel('c', bytes).subscribe(() => void (received += 1)).ready;
        world.network.setBandwidth(a.node.host, 400_000);
        for (let count = 0; count < 30; count += 1)
          await a.network.channel('c', bytes).publish(new Uint8Array(100_000));
        await world.sleep(10_000);
        if (received < 60) scene.tell('the rest waits');
        assert.ok(!scene.told.includes('claims.suspect'), 'probes get through meanwhile');
        return async () => {
          world.network.setBandwidth(a.node.host, null);
          await world.until(() => received === 60);
        };
      },
    },
  ],
  'items above 2 MiB being received': [
    {
      config: { limits: { maxStreamMessageBytes: 2_200_000 } },
      told: /^streams.rejected.record/,
      reach: async (scene) => {
        const { a, b, c, world } = scene;
        const senders = [b, c, await scene.add(), await scene.add(), await scene.add()];
        let received = 0;
        await a.network.channel('c', bytes).subscribe(() => void (received += 1)).ready;
        await Promise.all(
          senders.map(({ network }) =>
            network.channel('c', bytes).send(a.node.name, new Uint8Array(2_150_000)),
          ),
        );
        await world.sleep(1_000);
        return () => world.until(() => received === senders.length);
      },
    },
  ],
  'inbound connections': [
    {
      config: { limits: { maxInboundLinks: 3 } },
      told: /^WARN_LIMIT limits.maxInboundLinks/,
      reach: async (scene) => {
        const extras = [await scene.add(), await scene.add()];
        for (const { network } of [...extras, scene.b, scene.c])
          await scene.attempt(() => network.channel('c', utf8()).send(scene.a.node.name, 'hello'));
        await scene.world.sleep(2_000);
        return async () => {
          for (const extra of extras) await scene.remove(extra);
        };
      },
    },
  ],
  'events in one send queue': [
    burst({ limits: { maxQueuedEvents: 10 } }, /^WARN_LIMIT limits.maxQueuedEvents/, 300, 10),
  ],
  'received bytes waiting': [
    {
      told: /^WARN_LIMIT limits.maxWaitingBytes/,
      reach: async (scene) => {
        for (const key of keys(300)) scene.a.lasting.set(key, 'x'.repeat(1_000));
        await scene.a.network.flush();
        await scene.add({ limits: { maxWaitingBytes: 100_000 } });
        return () => keys(250).forEach((key) => scene.a.lasting.delete(key));
      },
    },
  ],
  'peers waiting for a bulk sync': [
    {
      config: { limits: { maxWaitingAnswers: 1 } },
      told: /^WARN_LIMIT limits.maxWaitingAnswers/,
      reach: async (scene) => {
        for (const key of keys(1_000)) scene.a.lasting.set(key, 'x'.repeat(500));
        await scene.a.network.flush();
        // A source answers eight joiners at once, and each joiner picks its source at random.
        await Promise.all(keys(28).map(() => scene.add()));
      },
    },
  ],
  'known members': [
    crowd({ limits: { maxMembers: 4 } }, /^WARN_LIMIT limits.maxMembers/),
    succession('crash'),
    succession('stop'),
  ],
  'hostname; all tags, with 2 bytes extra for each': [
    refused('', /^ERR_\w+ .*360/, ({ a }) => a.node.db.setTags({ zone: 'x'.repeat(360) })),
  ],
  'gossip, for members and for tables': [
    {
      config: { gossip: { maxBytesPerSecond: 20_000 } },
      told: /^the rest waits/,
      reach: async (scene) => {
        for (const key of keys(300)) scene.a.owned.set(key, 'x'.repeat(500));
        await scene.world.sleep(500);
        if (scene.b.owned.size < 300) scene.tell('the rest waits');
      },
    },
  ],
  'push/pulls served at once': [
    {
      config: { limits: { maxConcurrentPushPulls: 1 } },
      told: /^WARN_LIMIT limits.maxConcurrentPushPulls/,
      reach: async (scene) => {
        await Promise.all(keys(5).map(() => scene.add()));
      },
    },
  ],
  "queued for one receiver, with `onSlow: 'drop'`": [
    {
      told: /^messagesLost/,
      reach: async ({ a, b, world }) => {
        await b.network.channel('c', bytes).subscribe(() => undefined).ready;
        world.clog(a.node, b.node, 2_000);
        const channel = a.network.channel('c', bytes, { onSlow: 'drop' });
        for (let count = 0; count < 36; count += 1) await channel.publish(new Uint8Array(MIB));
        await world.sleep(10_000);
      },
    },
  ],
  'presence topics whose `graceMs` is remembered': [
    {
      told: /^forgotten/,
      reach: (scene) => {
        const open = (name: string, graceMs: number): unknown =>
          scene.a.network.presence(name, json(), { graceMs });
        open('first', 1_000);
        assert.throws(() => open('first', 2_000), { code: 'ERR_ARGUMENT_INVALID' });
        for (const key of keys(1_024)) open(key, 1_000);
        open('first', 2_000);
        scene.tell('forgotten');
        return undefined;
      },
    },
  ],
  'cron tasks whose runs are remembered': [
    {
      isDear: true,
      told: /^forgotten/,
      reach: async (scene) => {
        const { network, node } = scene.a;
        const coordinator = cronCoordinator(network);
        const run = (task: string): Promise<unknown> =>
          coordinator.run(task, () => task, { everyMs: 3_600_000 });
        await Promise.all(keys(4_100).map(run));
        if (node.db.node.reports().length === 4_096) scene.tell('forgotten');
        return async () => assert.equal(await run('next'), 'next');
      },
    },
  ],
  "one member's watches and topics": [
    {
      isDear: true,
      told: /^sent everything/,
      reach: async (scene) => {
        const { a, b, world } = scene;
        const [sender, reader] = [a, b].map(({ network }) =>
          network.channel('c', bytes, { route: 'watchers' }),
        );
        assert.ok(sender && reader);
        const sendsUnwatched = async (): Promise<boolean> => {
          const sentBytes = (): number =>
            a.node.db.stats().membership.counters['streams.sentBytes'] ?? 0;
          await world.sleep(5_000);
          const before = sentBytes();
          await sender.publish(
            new Uint8Array(100_000).map(() => world.random.uint32()),
            { topics: ['unwatched'] },
          );
          await world.sleep(500);
          return sentBytes() - before > 100_000;
        };
        await sendsUnwatched();
        const watch = reader.watch({ topics: keys(32_000).map((key) => key.padEnd(1_024)) });
        if (await sendsUnwatched()) scene.tell('sent everything');
        return async () => {
          await watch.return();
          await sendsUnwatched();
          assert.equal(await sendsUnwatched(), false);
        };
      },
    },
  ],
};
