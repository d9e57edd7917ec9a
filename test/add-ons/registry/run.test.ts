import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { Service } from '../../../src/add-ons/registry/service.ts';
import { json, utf8 } from '../../../src/index.ts';
import type { Target } from './fleet.ts';
import { called, withFleet } from './fleet.ts';

const hang = (): Promise<never> => new Promise(() => undefined);

test('run() repeats a call only with retryIf, on up to three different instances', () =>
  withFleet({ gateways: 1, backends: 4 }, async ({ gateway: { network, orders } }) => {
    const tried: string[] = [];
    const work = ({ name }: Target): never => assert.fail(`try ${tried.push(name)}`);
    await assert.rejects(orders.run(work), /try 1/);
    await assert.rejects(orders.run(work, { retryIf: () => false }), /try 2/);
    await assert.rejects(orders.run(work, { retryIf: () => true }), /try 5/);
    assert.equal(new Set(tried.slice(2)).size, 3);
    await assert.rejects(orders.run(work, { retryIf: () => assert.fail('a bug') }), /a bug/);
    const retryIf = (): never => Promise.resolve(false) as never;
    await assert.rejects(orders.run(work, { retryIf }), /must be synchronous/);
    assert.equal(await orders.run(() => 7), 7);
    assert.deepEqual(Service.open(network, 'orders').balancer.counts, {
      calls: 6,
      retries: 2,
      failures: 5,
    });
  }));

for (const [what, usualMs, afterMs, reason, used] of [
  ['an early abort does not count', 0, 50, undefined, 2],
  ['a timeout counts', 0, 50, new DOMException('late', 'TimeoutError'), 1],
  ['a single late abort does not count', 0, 1_000, undefined, 2],
  ['an abort within the usual time does not count', 1_000, 1_000, undefined, 2],
] as const) {
  test(`${what} against the instance`, () =>
    withFleet({ gateways: 1, backends: 2 }, async ({ world, gateway: { orders } }) => {
      await Promise.all(Array.from({ length: 10 }, () => orders.run(() => world.sleep(usualMs))));
      const end = new AbortController();
      const call = orders.run(hang, { signal: end.signal, retryIf: () => true });
      await world.sleep(afterMs);
      end.abort(reason);
      await assert.rejects(call, (error) => error === end.signal.reason);
      assert.equal((await called(orders)).length, used);
    }));
}

test('run() starts no work after a misuse or an abort, and leaves no listener on a signal', () =>
  withFleet({ gateways: 1, backends: 1 }, async ({ gateway: { network, orders } }) => {
    const work = (): never => assert.fail('it ran');
    const invalid = { code: 'ERR_ARGUMENT_INVALID' };
    await assert.rejects(orders.run(null as never), invalid);
    for (const options of [null, { retryIf: true }, { signal: 5 }, { timeoutMs: 5 }])
      await assert.rejects(orders.run(work, options as never), invalid);
    for (const options of [true, { failOpen: 'no' }, { failopen: false }])
      assert.throws(() => registry(network, 'orders', json(), options as never), invalid);
    await assert.rejects(orders.run(work, { signal: AbortSignal.abort() }), { name: 'AbortError' });
    const { signal } = new AbortController();
    await orders.run(() => 1, { signal });
    assert.deepEqual(getEventListeners(signal, 'abort'), []);
    await orders.close();
    await assert.rejects(orders.run(work), { code: 'ERR_CLOSED' });
  }));

test('a call waits 2 s for an instance, and its error says why there is none', () =>
  withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway, backend }) => {
    const strict = registry(gateway.network, 'orders', json(), { failOpen: false });
    const fails = async (
      message: RegExp,
      call = (): Promise<unknown> => strict.run(() => 1),
    ): Promise<void> => {
      await world.sleep(500);
      const since = world.now;
      await assert.rejects(call(), { code: 'ERR_TIMEOUT', message });
      assert.equal(Math.round(world.now - since), 2_000);
    };
    await fails(/\(left out: 1 without a usable url\)/, () => strict.fetch('/'));
    assert.equal(Service.open(gateway.network, 'orders').balancer.counts.failures, 1);
    registry(backend.network, 'orders', utf8()).register('no JSON');
    await fails(/\(left out: 1 with a value that the codec cannot decode\)/);
    backend.orders.register({ name: 'sick' }, { check: () => false });
    await fails(/\(left out: 1 with a failing check\)/);
    await backend.orders.withdraw();
    await fails(/service orders has no instance on the network shop .*has registered it/);

    const waiting = strict.run((value) => value);
    await world.sleep(1_500);
    backend.orders.register({ name: 'back' });
    assert.deepEqual(await waiting, { name: 'back' });
    backend.node.crash();
    await fails(/\(left out: 1 on a suspect or failed member\)/);
    await world.until(() => gateway.network.peers().length === 1);
    const other = registry(gateway.network, 'other', json());
    await fails(/knows no other member/, () => other.run(() => 1));
    gateway.network.leave();
    await fails(/has left the network/, () => other.run(() => 1));
  }));
