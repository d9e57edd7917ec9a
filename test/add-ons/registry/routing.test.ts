import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { RoutingOptions } from '../../../src/add-ons/registry/index.ts';
import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import { slow } from '../../support/slow.ts';
import type { Answer, Backend, Service } from './service-of.ts';
import { answering, queues, shareOf, withService } from './service-of.ts';

const inA = ({ zone }: Backend): boolean => zone === 'a';
const INVALID = { code: 'ERR_ARGUMENT_INVALID' };

function send(
  { repeat, stock }: Service,
  count: number,
  everyMs: number,
  options: RoutingOptions<Backend>,
): Promise<Answer[]> {
  return repeat(count, everyMs, () => stock.fetch('/', { method: 'POST', ...options }));
}

// @shows discovery-9
test('no instance outside only gets a try, and the subset fails open by itself', () =>
  withService(6, async (service) => {
    const { serve, sick, stock, tries, world } = service;
    const only = ({ at }: Backend): boolean => at < 2;
    serve(() => [1, 503]);
    assert.equal((await stock.fetch('/', { only })).status, 503);
    assert.deepEqual(tries.sort(), [0, 1]);
    serve(() => [1]);
    sick.add(0);
    await world.sleep(3_000);
    assert.deepEqual(answering(await send(service, 8, 0, { only })), [1]);
    sick.add(1);
    await world.sleep(3_000);
    assert.deepEqual(answering(await send(service, 80, 0, { only })), [0, 1]);
    assert.deepEqual(answering(await send(service, 8, 0, {})), [2, 3, 4, 5]);
    const strict = registry(service.gateway.network, 'stock', json(), { failOpen: false });
    await assert.rejects(strict.fetch('/', { only: only as never }), {
      code: 'ERR_TIMEOUT',
      message: /4 not matching the option only/,
    });
  }));

slow("a call's predicate replaces the handle's, and list() ignores both", () =>
  withService(4, async (service) => {
    const stock = registry(service.gateway.network, 'stock', json<Backend>(), { only: inA });
    const used = async (options: RoutingOptions<Backend>): Promise<number[]> =>
      answering(await send({ ...service, stock }, 8, 0, options));
    assert.deepEqual(await used({}), [0, 1]);
    assert.deepEqual(await used({ only: ({ at }) => at > 0 }), [1, 2, 3]);
    assert.deepEqual(await used({ prefer: ({ at }) => at > 0 }), [1]);
    assert.equal(stock.list().length, 4);
  }),
);

slow('subsets that alternate or overlap are each spread evenly', () =>
  withService(4, async ({ repeat, stock }) => {
    const subsets = [
      [0, 1],
      [2, 3],
      [0, 1, 2, 3],
      [1, 2],
    ];
    for (const option of ['only', 'prefer']) {
      const answers = await repeat(64, 0, (n) =>
        stock.fetch('/', { [option]: ({ at }: Backend) => subsets[n % 4]!.includes(at) }),
      );
      for (const [k, subset] of subsets.entries()) {
        const own = answers.filter((_, n) => n % 4 === k);
        for (const at of subset)
          assert.equal(
            shareOf(own, (it) => it.at === at),
            1 / subset.length,
          );
      }
    }
  }),
);

slow('preferred instances keep their calls although they are slower, busy, or fail a few', () =>
  withService(4, async (service) => {
    const { random, serve } = service;
    serve((at) => [at < 2 ? 400 : 5, random() < 0.05 ? 500 : 200]);
    await send(service, 8, 0, { prefer: inA });
    assert.deepEqual(answering(await send(service, 400, 10, { prefer: inA })), [0, 1]);
  }),
);

slow('a preferred zone that hangs or is overloaded spills over, and gets its calls back', () =>
  withService(4, async (service) => {
    const { repeat, serve, stock, timeout, world } = service;
    const queue = queues(service);
    for (const msOf of [(at: number) => queue(at, 40), () => 60_000]) {
      await send(service, 20, 0, { prefer: inA });
      serve((at) => [at < 2 ? msOf(at) : 10]);
      const answers = await repeat(1_000, 10, () =>
        stock.fetch('/', { method: 'POST', prefer: inA, signal: timeout(3_000) }),
      );
      assert.ok(shareOf(answers, ({ status }) => status === 200) > 0.95);
      serve(() => [10]);
      await world.sleep(10_000);
      await send(service, 200, 0, { prefer: inA });
      assert.deepEqual(answering(await send(service, 20, 0, { prefer: inA })), [0, 1]);
    }
  }),
);

slow(
  'failing checks move calls out of a preferred majority, unless the others fail theirs too',
  () =>
    withService(5, async (service) => {
      for (const [sick, used] of [
        [
          [0, 1, 2],
          [3, 4],
        ],
        [
          [3, 4],
          [0, 1, 2],
        ],
      ]) {
        for (const at of sick!) service.sick.add(at);
        await service.world.sleep(3_000);
        assert.deepEqual(answering(await send(service, 12, 0, { prefer: inA })), used);
      }
    }),
);

slow('a broken canary fails few of its writes, however small its share is', () =>
  withService(3, async ({ repeat, serve, stock }) => {
    serve((at) => [1, at === 0 ? 500 : 200]);
    const answers = await repeat(3_000, 0, (n) =>
      stock.fetch('/', { method: 'POST', prefer: ({ at }) => (at === 0) === (n % 20 === 0) }),
    );
    assert.ok(answers.filter(({ at }) => at === 0).length <= 9);
  }),
);

slow("callers agree on a key's instance, which is that of membersFor()", () =>
  withService(
    4,
    async ({ backends, gateways, random, repeat, serve }) => {
      serve(() => [5 - 30 * Math.log(1 - random())]);
      const names = backends.map(({ name }) => name);
      for (const { network } of gateways) {
        const stock = registry(network, 'stock', json());
        const answers = await repeat(200, 1, (n) => stock.fetch('/', { affinity: `user ${n}` }));
        const homes = answers.map((_, n) =>
          network.membersFor(`user ${n}`).find((name) => names.includes(name)),
        );
        assert.deepEqual(
          answers.map(({ at }) => names[at]),
          homes,
        );
      }
    },
    2,
  ),
);

slow(
  'a retry goes where the key would go without its instance, and a shared outage moves no key',
  () =>
    withService(4, async ({ handles, repeat, serve, stock }) => {
      const homes = async (method = 'GET'): Promise<number[]> =>
        (await repeat(60, 0, (n) => stock.fetch('/', { method, affinity: `${n}` }))).map(
          (it) => it.at,
        );
      const before = await homes();
      serve((at) => [1, at === 0 ? 503 : 200]);
      const retried = await homes();
      await handles[0]!.withdraw();
      const without = await homes();
      assert.deepEqual(retried, without);
      assert.deepEqual(
        without.filter((_, n) => before[n] !== 0),
        before.filter((at) => at !== 0),
      );
      serve(() => [1, 500]);
      await homes('POST');
      assert.deepEqual(await homes('POST'), without);
    }),
);

slow('a hot key spills over, and returns when it has cooled', () =>
  withService(4, async (service) => {
    const { repeat, serve, stock, timeout } = service;
    const queue = queues(service);
    serve((at) => [queue(at, 20)]);
    const hit = (count: number, everyMs: number): Promise<Answer[]> =>
      repeat(count, everyMs, () => stock.fetch('/', { affinity: 'hot', signal: timeout(2_000) }));
    const home = answering(await hit(10, 0));
    const hot = answering(await hit(600, 8));
    assert.deepEqual([home.length, hot.length > 1, hot.includes(-1)], [1, true, false]);
    assert.deepEqual(answering(await hit(10, 0)), home);
  }),
);

test('a predicate that throws or is async rejects only its call: at once, in a retry and in a wait', () =>
  withService(2, async ({ handles, serve, stock, tries, world }) => {
    for (const option of ['only', 'prefer']) {
      await assert.rejects(stock.fetch('/', { [option]: () => assert.fail('a bug') }), /a bug/);
      await assert.rejects(
        stock.run(() => 1, { [option]: () => Promise.reject(new Error('later')) }),
        new RegExp(`${option} returned a promise`),
      );
      serve(() => [1, 503]);
      const beforeRetry = (): boolean => tries.length === 0 || assert.fail('a bug');
      await assert.rejects(stock.fetch('/', { [option]: beforeRetry }), /a bug/);
      assert.equal(tries.splice(0).length, 1);
    }
    const only = ({ at }: Backend): boolean => at === 7 && assert.fail('a bug');
    const waiting = assert.rejects(
      stock.run(() => 1, { only }),
      /a bug/,
    );
    const other = stock.run(({ at }) => at, { only: ({ at }) => at === 7 });
    await world.sleep(100);
    handles[0]!.register({ at: 7, url: '', zone: '', version: '' });
    await waiting;
    assert.equal(await other, 7);
  }));

test("wrong and misspelt routing options are refused, but not a client's own", () =>
  withService(1, async ({ gateway, stock }) => {
    for (const options of [
      { only: 'v2' },
      { prefer: { zone: 'a' } },
      { affinity: 17 },
      { onTry: true },
      { onyl: inA },
      { preferred: inA },
      { afinity: 'ann' },
      { ontry: inA },
    ]) {
      await assert.rejects(stock.fetch('/', options as never), INVALID);
      await assert.rejects(
        stock.run(() => 1, options as never),
        INVALID,
      );
      assert.throws(() => registry(gateway.network, 'stock', json(), options as never), INVALID);
    }
    const foreign = { prefix: '/v1', retry: inA, onRetry: inA, referer: 'a', affinity: null };
    const hooks = { onLog: inA, onOk: inA, once: inA };
    assert.equal((await stock.fetch('/', { ...foreign, ...hooks })).status, 200);
  }));

test('onTry names the instances of a call that times out, and may abort it', () =>
  withService(3, async ({ backends, serve, stock, timeout, tries }) => {
    serve(() => (tries.length === 0 ? [1, 503] : [60_000]));
    const told: unknown[] = [];
    const signal = timeout(100);
    await assert.rejects(
      stock.fetch('/', { signal, onTry: ({ member, value }) => told.push([member, value.at]) }),
      (error) => error === signal.reason,
    );
    assert.deepEqual([told, told.length], [tries.map((at) => [backends[at]!.name, at]), 2]);
    const end = new AbortController();
    await assert.rejects(stock.fetch('/', { signal: end.signal, onTry: () => end.abort() }));
    assert.equal(tries.length, 2);
  }));

slow('no key moves for a few slow calls, a short stall, or a slowdown of all instances', () =>
  withService(3, async (service) => {
    const { repeat, serve, stock } = service;
    const homes = async (keys: number, count: number, everyMs: number): Promise<number[]> =>
      (await repeat(count, everyMs, (n) => stock.fetch('/', { affinity: `${n % keys}` }))).map(
        ({ at }) => at,
      );
    for (const [keys, slowMs, count, everyMs] of [
      [1, 1_000, 12, 200],
      [1, 100, 100, 2],
      [60, 1_000, 300, 5],
    ] as const) {
      serve(() => [2]);
      const before = await homes(keys, 300, 0);
      serve(() => [slowMs]);
      assert.deepEqual(await homes(keys, count, everyMs), before.slice(0, count));
    }
  }),
);

test("a key whose own calls fail moves no other key, but the instance's failure does", () =>
  withService(3, async ({ repeat, serve, stock }) => {
    let statusOf: (at: number, key: number) => number = () => 200;
    const homes = async (): Promise<number[]> => {
      const answers = await repeat(300, 0, (n) => {
        const key = n % 3 === 0 ? -1 : n % 20;
        serve((at) => [1, statusOf(at, key)]);
        return stock.fetch('/', { method: 'POST', affinity: `${key}` });
      });
      return answers.map(({ at }) => at);
    };
    const before = await homes();
    statusOf = (_, key) => (key < 0 ? 429 : 200);
    assert.deepEqual(await homes(), before);
    statusOf = (at) => (at === before[0] ? 500 : 200);
    assert.ok(shareOf(await homes(), (at) => at === before[0]) < 0.06);
  }));

slow('an idle zone that has timed out gets calls again before the other is overloaded too', () =>
  withService(4, async (service) => {
    const { repeat, serve, stock, timeout } = service;
    const call = () => stock.fetch('/', { method: 'POST', prefer: inA, signal: timeout(1_000) });
    const queue = queues(service);
    serve((at) => [at < 2 ? 5_000 : 20]);
    await repeat(100, 12, call);
    serve((at) => [queue(at, 20)]);
    assert.equal(
      shareOf(await repeat(1_500, 6, call), ({ status }) => status === 200),
      1,
    );
  }),
);

slow('hedged calls leave a preferred zone that has frozen', () =>
  withService(4, async ({ backends, repeat, serve, stock, timeout }) => {
    const call = () => stock.fetch('/', { prefer: inA, hedgeMs: 50, signal: timeout(20_000) });
    await repeat(8, 0, call);
    serve((at) => [at < 2 ? 60_000 : 10]);
    for (const { node } of backends.slice(0, 2)) node.pause(60_000);
    assert.deepEqual(answering(await repeat(20, 100, call)), [2, 3]);
  }),
);
