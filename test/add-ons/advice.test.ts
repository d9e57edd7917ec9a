// The advice of the registry and the rate limits, followed to its end.
import assert from 'node:assert/strict';
import { mock } from 'node:test';

import { expressStore, rateLimiter } from '../../src/add-ons/rate-limit/index.ts';
import { registry } from '../../src/add-ons/registry/index.ts';
import { json, utf8 } from '../../src/index.ts';
import type { Member } from '../support/advice.ts';
import {
  neverWarns,
  restart,
  scenes,
  start,
  startPair,
  staysQuiet,
  warned,
} from '../support/advice.ts';

const scene = scenes();

scene('an instance with another codec: with the same one, it is listed', async (world) => {
  const [caller, backend] = await startPair(world);
  const [wrong, right] = [json(), utf8()].map((it) => registry(caller.network, 'orders', it));
  registry(backend.network, 'orders', utf8()).register('first');
  await world.sleep(1_000);
  assert.deepEqual(wrong!.list(), []);
  await warned(world, caller, /^WARN_USAGE.*is left out.*the service with the same codec/);
  assert.deepEqual(right!.list(), ['first']);
});

scene('an instance without a url: with the example, it gets calls', async (world) => {
  const [caller, backend] = await startPair(world);
  const [orders, own] = [caller, backend].map(({ network }) => registry(network, 'orders', json()));
  own!.register({ port: 3000 });
  await world.sleep(1_000);
  const fetched = mock.method(globalThis, 'fetch', async () => new Response(null));
  try {
    await assert.rejects(orders!.fetch('/'));
    const [url] = await warned(world, caller, /^WARN_USAGE.*needs a url such as (\S+),/);
    own!.register({ url });
    await world.sleep(1_000);
    await orders!.fetch('/');
    assert.deepEqual(
      fetched.mock.calls.map((call) => call.arguments[0]),
      [`${url}/`],
    );
  } finally {
    fetched.mock.restore();
  }
});

scene('an instance that full tables refuse: with room, callers see it', async (world) => {
  const [caller, backend] = await startPair(world, { limits: { maxBytes: 20_000 } });
  const [orders, own] = [caller, backend].map(({ network }) => registry(network, 'orders', utf8()));
  let isUp = false;
  own!.register('x'.repeat(8_000), { check: () => isUp });
  backend.settings.set('logo', 'x'.repeat(19_000));
  isUp = true;
  await warned(world, backend, /^WARN_LIMIT.*callers do not see it.*make room in the tables/);
  assert.equal(orders!.list().length, 0);
  backend.settings.delete('logo');
  await world.until(() => orders!.list().length === 1);
  await staysQuiet(world, backend, /^WARN_LIMIT/);
});

scene('more keys than maxKeys: with a higher one, none is refused early', async (world) => {
  const small = await start(world);
  const refusedBy = ({ network }: typeof small, maxKeys: number): number => {
    const limiter = rateLimiter(network, { name: 'api', windowMs: 60_000, maxKeys });
    const keys = Array.from({ length: 2_000 }, (_, at) => `k${at}`);
    return keys.filter((key) => !limiter.consume(key, 1).isAllowed).length;
  };
  assert.ok(refusedBy(small, 10) > 0);
  await warned(world, small, /^WARN_LIMIT.*may be refused early: raise maxKeys/);
  const large = await restart(world, small);
  assert.equal(refusedBy(large, 2_000), 0);
  await neverWarns(world, large, /^WARN_LIMIT/);
});

scene('a loopback URL: with the address of its machine, calls go there', async (world) => {
  const [caller, backend] = await startPair(world);
  const [orders, own] = [caller, backend].map(({ network }) => registry(network, 'orders', json()));
  const url = `http://${backend.process.host}:3000`;
  const fetched = mock.method(globalThis, 'fetch', async () => new Response(null));
  try {
    for (const registered of ['http://127.0.0.1:3000', url]) {
      own!.register({ url: registered });
      await world.sleep(1_000);
      await orders!.fetch('/');
    }
    await warned(world, caller, /^WARN_USAGE.*go to this machine instead.*register the url that/);
    assert.equal(fetched.mock.calls.at(-1)?.arguments[0], `${url}/`);
  } finally {
    fetched.mock.restore();
  }
});

scene(
  'a limit that only the middleware knows: given to the store, it lets clients in',
  async (world) => {
    const limit = (): number => 5;
    /** One client asks ten times a window. @returns how many requests pass after two windows */
    const passedOn = async ({ network }: Member, options: object): Promise<number> => {
      const store = expressStore(network, { name: 'api', sliding: true, ...options });
      store.init({ windowMs: 10_000, limit });
      let passed = 0;
      for (let at = 0; at < 60; at += 1) {
        if (store.increment('ann').totalHits <= limit() && at >= 20) passed += 1;
        await world.sleep(1_000);
      }
      return passed;
    };
    const [blind, told] = [await start(world), await start(world)];
    assert.equal(await passedOn(blind, {}), 0);
    await warned(
      world,
      blind,
      /^WARN_USAGE.*keep a client out; give expressStore\(\) the option limit/,
    );
    assert.ok((await passedOn(told, { limit })) >= 15);
    await neverWarns(world, told, /^WARN_USAGE/);
  },
);
