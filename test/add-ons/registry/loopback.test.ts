import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import { isLoopbackName } from '../../../src/runtime/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import type { Replica } from './fleet.ts';
import { listed, replicaOf } from './fleet.ts';

interface Outcome {
  readonly fetched: readonly string[];
  readonly warnings: readonly string[];
}

/** Lets backends register a URL one after another, over a minute apart, and calls the service after each. */
async function callAfterRegistering(
  t: TestContext,
  url: string,
  spawn: (world: World) => Promise<Replica['node'][]>,
): Promise<Outcome> {
  const fetched: string[] = [];
  const mock = t.mock.method(globalThis, 'fetch', async (input: string) => {
    fetched.push(input);
    return new Response(null);
  });
  const { value: warnings } = await simulate({ seed: 1, nodes: 0 }, async (world) => {
    const [caller, ...backends] = await Promise.all((await spawn(world)).map(replicaOf));
    for (const { name, orders } of backends) {
      orders.register({ name, url });
      await world.until(() => listed(caller!).includes(name));
      await caller!.orders.fetch('/orders', { method: 'POST' });
      await orders.fetch('/orders', { method: 'POST' });
      await orders.withdraw();
      await world.sleep(61_000);
    }
    assert.deepEqual(
      backends.flatMap((it) => it.warnings),
      [],
      'a backend may call itself',
    );
    return caller!.warnings;
  });
  mock.mock.restore();
  return { fetched, warnings };
}

const onThreeHosts = (world: World) => world.spawnMany(3);

slow(
  'a loopback URL from another host raises one warning on the caller, which still calls it',
  async (t) => {
    const { fetched, warnings } = await callAfterRegistering(t, 'http://[::1]:3000', onThreeHosts);
    assert.deepEqual(fetched, Array(4).fill('http://[::1]:3000/orders'));
    assert.equal(warnings.length, 1);
    assert.match(warnings.join(), /^WARN_USAGE .* of orders on another host .* loopback URL/);
  },
);

slow('another URL raises no warning', async (t) => {
  const { warnings } = await callAfterRegistering(t, 'http://10.0.0.2:3000', onThreeHosts);
  assert.deepEqual(warnings, []);
});

test("every hostname that leads to the caller's own machine counts as loopback", () => {
  const local = ['127.0.0.1', '127.1.2.3', '[::1]', '[::ffff:7f00:1]', '0.0.0.0', '[::]'];
  const names = ['localhost', 'localhost.', 'shop.localhost'];
  const others = ['10.0.0.2', '[fd00::2]', 'localhost.example', 'mylocalhost', '127.example'];
  assert.deepEqual([...local, ...names, ...others].filter(isLoopbackName), [...local, ...names]);
});

slow("a loopback URL from the caller's own machine raises no warning", async (t) => {
  const spawnOn = (callerHost: string, backendHost: string) => async (world: World) => {
    const caller = await world.spawn({ host: callerHost });
    const { transport } = caller.runtime;
    const [first] = transport.interfaceAddresses();
    t.mock.method(transport, 'interfaceAddresses', () => [
      first,
      { ...first, host: '192.168.1.5' },
    ]);
    return [caller, await world.spawn({ host: backendHost, config: { bindPort: 7000 } })];
  };
  for (const spawn of [
    spawnOn('10.0.0.5', '10.0.0.5'),
    spawnOn('10.0.0.5', '192.168.1.5'),
    spawnOn('127.0.0.1', '127.0.0.2'),
  ]) {
    const { warnings } = await callAfterRegistering(t, 'http://localhost:3000', spawn);
    assert.deepEqual(warnings, []);
  }
});
