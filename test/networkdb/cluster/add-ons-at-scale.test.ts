import assert from 'node:assert/strict';

import { cronCoordinator } from '../../../src/add-ons/cron/index.ts';
import { utf8 } from '../../../src/index.ts';
import { rateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { createAdapter } from '../../../src/drivers/socket.io/index.ts';
import { Client, serverOf } from '../../drivers/socket.io/in-memory.ts';
import { gather } from '../../support/channels.ts';
import { slow, smallOr } from '../../support/slow.ts';

/**
 * Both are more than the 15 members that get a write directly, and the 32 that a joiner syncs with. Only the full size
 * exceeds the 128 that a joiner notifies.
 */
const SIZE = smallOr(40, 200);

slow(`channels, socket.io, cron and rate limits work among ${SIZE} members`, async () => {
  await simulate({ seed: 1, nodes: SIZE, trace: { maxLines: 100 } }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    while (networks.some((network) => network.peers().length < SIZE)) await world.sleep(1_000);
    const troubles: unknown[] = [];
    for (const { db } of world.nodes) {
      db.on('warning', ({ code }) => troubles.push(code));
      db.on('messagesLost', (loss) => troubles.push(loss));
    }

    const channels = networks.map((network) => network.channel('news', utf8()));
    const heard = channels.slice(1).map((channel) => gather(channel.watch()));
    await channels[0]!.publish('hello');
    await world.sleep(500);
    assert.deepEqual(heard.flat(), Array<string>(SIZE - 1).fill('n1: hello'));

    const servers = networks.map((network) => serverOf({ adapter: createAdapter(network) }));
    const clients = await Promise.all(servers.map((io, at) => Client.connect(world, io, `${at}`)));
    await world.sleep(5_000);
    servers[0]!.emit('news');
    assert.equal((await servers[0]!.fetchSockets()).length, SIZE);
    assert.deepEqual(
      clients.flatMap(({ got }) => got),
      Array<string[]>(SIZE).fill(['news']),
    );

    let runs = 0;
    const job = (): void => void (runs += 1);
    await Promise.all(
      networks.map((network) => cronCoordinator(network).run('task', job, { everyMs: 5_000 })),
    );
    assert.equal(runs, 1);

    // Limiters on 200 members would open 40,000 connections, which takes a simulation minutes.
    const limiters = networks
      .slice(0, 8)
      .map((each) => rateLimiter(each, { name: 'api', windowMs: 3_600_000 }));
    await world.sleep(2_000);
    for (const limiter of limiters.slice(0, 5)) limiter.hit('ann');
    await world.sleep(3_000);
    assert.deepEqual(new Set(limiters.map((limiter) => limiter.get('ann'))), new Set([5]));
    assert.deepEqual(troubles, []);
  });
});
