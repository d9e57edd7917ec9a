import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';

import session from 'express-session';

import { sessionStore } from '../../../src/drivers/express-session/index.ts';
import { NetworkDB } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import { data, DAY_MS, promised, storesOf, usersAt } from './stores.ts';

slow('every member has a save or a logout when it calls back', async () => {
  await simulate({ nodes: 3, checks: true }, async (world) => {
    const [a, b, c] = await storesOf(world);
    await a.set('x/1', data('ada'));
    await b.set('x/2', data('bob'));
    assert.deepEqual(await c.all(), [
      { ...data('ada'), id: 'x/1' },
      { ...data('bob'), id: 'x/2' },
    ]);
    await c.destroy('x/1');
    assert.deepEqual([await a.length(), await a.user('x/1')], [1, undefined]);
    await a.clear();
    assert.deepEqual([await b.length(), await b.user('x/2')], [0, undefined]);
  });
});

slow('a second request undoes neither a change nor a logout', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const stores = await storesOf(world);
    const [a, b, c] = stores;
    await a.set('s', data('ada'));
    await world.sleep(7_000);
    await Promise.all([a.set('s', data('admin')), b.touch('s', data('ada'))]);
    await world.sleep(2_000);
    assert.deepEqual(await usersAt(stores, 's'), ['admin', 'admin', 'admin']);
    await Promise.all([a.destroy('s'), b.touch('s', data('admin')), c.set('s', data('late'))]);
    await b.set('s', data('later'));
    assert.deepEqual(await usersAt(stores, 's'), [undefined, undefined, undefined]);
  });
});

slow('a logout holds even if the session has not arrived at that member', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const stores = await storesOf(world);
    world.partition([['n3']]);
    await Promise.all([stores[2].destroy('s'), stores[0].set('s', data('ada', 30 * DAY_MS))]);
    world.heal();
    await world.sleep(20_000);
    assert.deepEqual(await usersAt(stores, 's'), [undefined, undefined, undefined]);
    for (const node of world.nodes) node.setDateOffset(2 * DAY_MS);
    assert.deepEqual(await usersAt(stores, 's'), [undefined, undefined, undefined]);
  });
});

slow('a member that was frozen serves no stale session, and misses no login', async () => {
  for (const frozenMs of [3_000, 30_000]) {
    await simulate({ nodes: 3 }, async (world) => {
      const [a, , c] = await storesOf(world);
      for (const id of ['changed', 'ended']) await a.set(id, data('ada'));
      const thawsAt = world.now + frozenMs;
      world.node('n3').pause(frozenMs);
      await world.sleep(frozenMs - 2_000);
      await Promise.all([
        a.set('changed', data('admin')),
        a.destroy('ended'),
        a.set('new', data('bob')),
      ]);
      await world.sleep(thawsAt - world.now);
      const users = await Promise.all(['changed', 'ended', 'new'].map(c.user));
      assert.deepEqual(users, ['admin', undefined, 'bob']);
    });
  }
});

slow('a frozen member delays saves only until it is suspected', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const [a, b] = await storesOf(world);
    const { node } = world.node('n1').db;
    world.node('n3').pause(60_000);
    const frozenAt = world.now;
    const first = a.set('first', data('ada')).then(() => world.now - frozenAt);
    await world.until(() => node.isSuspect('n3'));
    const startedAt = world.now;
    await a.set('second', data('bob'));
    assert.ok(world.now - startedAt < 100);
    assert.equal(Math.round(await first), 1_000);
    assert.match(world.trace.toText(), /a change was not confirmed in time/);
    assert.equal(await b.length(), 2);
  });
});

slow('a session ends with its cookie, which a touch can extend or shorten', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const [a, b, c] = await storesOf(world);
    const dated = { cookie: { expires: new Date(world.date + 10_000).toJSON() }, user: 'ada' };
    await a.set('dated', dated as never);
    await a.set('plain', { user: 'ada' } as never);
    await a.set('idle', data('ada', 10_000));
    await a.set('active', data('ada', 10_000));
    await a.set('shortened', data('ada', DAY_MS));
    await world.sleep(8_000);
    assert.equal(await c.length(), 5);
    await b.touch('active', data('ignored', 10_000));
    await b.touch('shortened', data('ignored', 10_000));
    await world.sleep(8_000);
    const users = () => Promise.all(['dated', 'idle', 'active', 'shortened', 'plain'].map(c.user));
    assert.deepEqual(await users(), [undefined, undefined, 'ada', 'ada', 'ada']);
    await world.sleep(3_000);
    assert.deepEqual(await users(), [undefined, undefined, undefined, undefined, 'ada']);
  });
});

slow('a slow request keeps the life that another has given the session', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const [a, b, c] = await storesOf(world);
    for (const [id, before, after] of [
      ['remembered', 10_000, DAY_MS],
      ['shortened', DAY_MS, 10_000],
    ] as const) {
      await a.set(id, data('ada', before));
      const slow = await b.load(id);
      await a.set(id, data('admin', after));
      await b.touch(id, slow.touch());
    }
    await a.set('own', data('ada', DAY_MS));
    const changing = await b.load('own');
    changing.cookie.maxAge = 10_000;
    await b.touch('own', changing);
    await world.sleep(20_000);
    const users = await Promise.all(['remembered', 'shortened', 'own'].map(c.user));
    assert.deepEqual(users, ['admin', undefined, undefined]);
  });
});

slow("a slow request's save keeps the time that other requests have added", async (t) => {
  await simulate({ nodes: 3 }, async (world) => {
    t.mock.method(Date, 'now', () => Math.floor(world.date));
    const [a, b, c] = await storesOf(world);
    const times = { expires: new Date(world.date + 10_000), originalMaxAge: 10_000 };
    const cookie = new session.Cookie();
    Object.assign(cookie, times);
    await a.set('s', { cookie });
    const slow = await a.load('s');
    await world.sleep(8_000);
    await b.touch('s', (await b.load('s')).touch());
    await world.sleep(4_000);
    await a.set('s', Object.assign(slow, { user: 'ada' }));
    assert.equal(await c.user('s'), 'ada');
    await world.sleep(7_000);
    assert.equal(await c.user('s'), undefined);
  });
});

test('wrong options throw, and failures reach the callback', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { db } = world.node('n1');
    const network = await db.joinNetwork('web');
    for (const options of [{ ttl: 60 }, { ttlMs: 0 }, { waitMs: 10 }])
      assert.throws(() => sessionStore(network, options), {
        code: 'ERR_ARGUMENT_INVALID',
      });
    const [first, second] = [promised(network), promised(network)];
    await first.set('s', data('ada'));
    assert.equal(await second.user('s'), 'ada');
    await assert.rejects(first.set('s', data('x'.repeat(2 ** 20))), {
      code: 'ERR_VALUE_TOO_LARGE',
    });
    network.leave();
    await assert.rejects(first.destroy('s'), { code: 'ERR_NETWORK_NOT_JOINED' });
    await assert.rejects(first.user('s'), { code: 'ERR_NETWORK_NOT_JOINED' });
    const again = promised(await db.joinNetwork('web'));
    await again.set('s', data('bob'));
    assert.equal(await again.user('s'), 'bob');
  });
});

test('a store says so if express-session calls it, but networkdb could not load that package', async (t) => {
  const { prototype } = session.Store;
  const method = Object.getOwnPropertyDescriptor(prototype, 'createSession')!;
  Reflect.deleteProperty(prototype, 'createSession');
  t.after(() => Object.defineProperty(prototype, 'createSession', method));
  await simulate({ nodes: 1 }, async (world) => {
    const store = sessionStore(await world.node('n1').db.joinNetwork('web'));
    assert.throws(
      () => store.createSession({} as never, data('ada')),
      /install both in one project/,
    );
  });
});

test('express-session logs in and out through the store', async (t) => {
  const db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
  db.on('warning', () => undefined);
  t.after(() => db.close());
  const store = sessionStore(await db.joinNetwork('web'), { name: 'logins' });
  assert.ok(store instanceof session.Store);
  const middleware = session({ store, secret: 's', resave: false, saveUninitialized: false });
  const server = createServer((request, response) => {
    middleware(request as never, response as never, () => {
      const state = request as unknown as { session: session.Session & { user?: string } };
      const answer = (): void => void response.end(state.session.user ?? 'nobody');
      if (request.url === '/logout') state.session.destroy(() => response.end());
      else if (request.url !== '/login') answer();
      else
        state.session.regenerate(() => {
          state.session.user = 'ada';
          answer();
        });
    });
  }).listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const login = await fetch(`${url}/login`);
  await login.text();
  const headers = { cookie: login.headers.get('set-cookie')?.split(';')[0] ?? '' };
  const ask = async (path: string) => (await fetch(url + path, { headers })).text();
  assert.deepEqual([await ask('/'), await ask('/logout'), await ask('/')], ['ada', '', 'nobody']);
});

slow(
  'reads alone keep a session whose cookie ends with the browser, as Fastify never touches',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('web')));
      const stores = networks.map((network) => promised(network, { ttlMs: 2_000 }));
      const cookie = new session.Cookie();
      await stores[0]!.set('browser', { ...data('ada'), cookie });
      await stores[0]!.set('dated', data('bob', 1_000));
      for (let turn = 0; turn < 10; turn += 1) {
        await world.sleep(600);
        assert.equal(await stores[turn % 2]!.user('browser'), 'ada');
        assert.equal(await stores[turn % 2]!.user('dated'), turn === 0 ? 'bob' : undefined);
      }
      await world.sleep(2_100);
      assert.deepEqual(await usersAt(stores, 'browser'), [undefined, undefined]);
    });
  },
);
