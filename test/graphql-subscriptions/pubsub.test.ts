import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NetworkPubSub } from '../../src/graphql-subscriptions/index.ts';
import { json } from '../../src/index.ts';
import { simulate } from '../../src/simulator/index.ts';

test('a frozen replica does not delay a GraphQL subscription, which hears what is published in the next line', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const open = world.nodes.map(async ({ db }) => new NetworkPubSub(await db.joinNetwork('n')));
    const [a, b, c] = await Promise.all(open);
    for (const each of [b!, c!]) await each.publish('earlier', 1);
    await world.sleep(100);
    world.node('n3').pause(20_000);
    const [heard, began] = [[] as unknown[], world.now];
    await a!.subscribe(7, (payload) => heard.push(payload));
    assert.equal(world.now, began);
    await a!.publish(7, 'own');
    await b!.publish('7', undefined);
    await b!.publish('other', 1);
    await world.sleep(100);
    assert.deepEqual(heard, ['own', null]);
  });
});

test('a GraphQL subscription waits 100 ms at most for publishers that send only to watchers, as in 1.0', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const [own, ...others] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    const copies = others.map((each) => each.channel('graphql', json(), { route: 'watchers' }));
    for (const copy of copies) await copy.publish(1, { topics: ['earlier'] });
    await world.sleep(100);
    world.node('n3').pause(20_000);
    const [heard, began] = [[] as unknown[], world.now];
    await new NetworkPubSub(own!).subscribe('news', (payload) => heard.push(payload));
    assert.equal(Math.round(world.now - began), 100);
    await copies[0]!.publish('at once', { topics: ['news'] });
    await world.sleep(100);
    assert.deepEqual(heard, ['at once']);
  });
});
