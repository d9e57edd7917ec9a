// The advice of the registry, the gateway and the rate limits, followed to its end.
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { deserialize, serialize } from 'node:v8';

import { expressStore, rateLimiter } from '../../src/add-ons/rate-limit/index.ts';
import { MESSAGES } from '../../src/add-ons/rate-limit/message.ts';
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
import { gatewayOf } from './gateway/test-socket.ts';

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

scene('a value that agents cannot get: without its BigInt, they see it', async (world) => {
  const { db } = await world.spawn();
  const warnings: string[] = [];
  db.on('warning', ({ code, message }) => warnings.push(`${code}: ${message}`));
  const table = (await db.joinNetwork('shop')).table<unknown>('orders', {
    encode: (value) => serialize(value),
    decode: (bytes): unknown => deserialize(bytes),
  });
  table.set('first', { cents: 1234n });
  const { enter } = await gatewayOf(world, { tables: () => [{ table }] });
  const { sent } = await enter('ann');
  await warned(world, { warnings }, /^WARN_USAGE.*as absent.*write it without BigInts and cycles/);
  assert.doesNotMatch(sent.join(), /cents/);
  table.set('first', { cents: 1234 });
  await world.until(() => sent.join().includes('"cents":1234'));
  warnings.length = 0;
  assert.match((await enter('bob')).sent.join(), /"cents":1234/);
  await neverWarns(world, { warnings }, /^WARN_USAGE/);
});

for (const [advice, curedWindowMs, curedProcesses] of [
  ['stop members that keep restarting', 3_600_000, 1],
  ['shorten windowMs', 10_000, 5_000],
] as const)
  scene(`too many processes for a key: after "${advice}", all hits count`, async (world) => {
    /** A peer reports 100 hits a second for 50 s, made by so many processes. */
    const countWith = async (windowMs: number, processes: number) => {
      const [member, peer] = await startPair(world);
      const limiter = rateLimiter(member.network, { name: 'api', windowMs });
      const channel = peer.network.channel(`rate-limit:${windowMs}:api`, MESSAGES);
      await world.sleep(10_500 - (world.date % 10_000));
      let counted = 0;
      for (let seq = 0; seq < 50; seq += 1) {
        const rows = Array.from({ length: 100 }, (_, at) => {
          const hit = 100 * seq + at;
          return ['ann', 0, `p${hit % processes}`, Math.floor(hit / processes) + 1, 0] as const;
        });
        const [date, before] = [Math.floor(world.date), limiter.get('ann')];
        await channel.publish({ kind: 'last', process: 'peer', seq, time: date, date, rows });
        await world.sleep(100);
        counted += limiter.get('ann') - before;
        await world.sleep(date + 1_000 - world.date);
      }
      return { member, counted };
    };
    const crowded = await countWith(3_600_000, 5_000);
    assert.ok(crowded.counted < 5_000);
    await warned(world, crowded.member, new RegExp(`^WARN_LIMIT.*exceed its limit: .*${advice}`));
    const cured = await countWith(curedWindowMs, curedProcesses);
    assert.equal(cured.counted, 5_000);
    await neverWarns(world, cured.member, /^WARN_LIMIT/);
  });
