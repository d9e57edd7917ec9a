// A hot reload evaluates a module again, in a process whose node lives on.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInThisContext } from 'node:vm';

import { cronCoordinator } from '../../../src/add-ons/cron/index.ts';
import type { JoinedCluster, Network } from '../../../src/index.ts';
import { joinCluster, json } from '../../../src/index.ts';
import type { SimProcess } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';

/** Calls `joinCluster()` from a version of a file. */
type Join = (version?: number, file?: string) => Promise<JoinedCluster>;

/** Plays a process whose modules call `join`. @returns the node's warnings of usage */
async function warningsOf(
  play: (join: Join) => Promise<void>,
  NODE_ENV = 'development',
): Promise<string[]> {
  const { env } = process;
  process.env = { NODE_ENV, CLUSTER_KEYS: 'ab'.repeat(32) };
  const warnings: string[] = [];
  await simulate({ seed: 1 }, async (world) => {
    const { host: bindAddress, runtime } = await new Promise<SimProcess>((resolve) => {
      world.start('dev server', (self) => resolve(self));
    });
    const join: Join = (version = 0, file = 'shop.js') => {
      const module = runInThisContext(
        `(join) => (...args) => join(...args) // ${version}`,
        file,
      ) as <F>(join: F) => F;
      return module(joinCluster)('shop', { bindAddress, runtime, seeds: [] });
    };
    const { db } = await join();
    db.on('warning', ({ code, message }) => code === 'WARN_USAGE' && warnings.push(message));
    await play(join);
    await world.sleep(10);
    await db.stop();
  }).finally(() => (process.env = env));
  return warnings;
}

function reloads(count: number, module: (network: Network) => unknown) {
  return async (join: Join): Promise<void> => {
    for (let at = 0; at < count; at += 1) module((await join(at)).network);
  };
}

const ignore = (): void => undefined;

test('a second serve() names the recipe, and with it only the newest code answers and listens', async () => {
  const warnings = await warningsOf(async (join) => {
    const heard: number[] = [];
    let reload: AbortController | undefined;
    for (let version = 1; version <= 5; version += 1) {
      const { db, network } = await join(version);
      reload?.abort();
      const { signal } = (reload = new AbortController());
      const [stock, news] = [network.service('stock', json()), network.channel('news', json())];
      stock.serve(() => version, { signal });
      news.subscribe(() => heard.push(version), { signal, local: true });
      await news.publish('sale');
      assert.equal(await stock.call(db.name, 0), version);
      const message = /already serves "stock".*\{ signal \}.*abort\(\).*develop-locally\.md/;
      assert.throws(() => stock.serve(ignore), { code: 'ERR_ARGUMENT_INVALID', message });
    }
    assert.deepEqual(heard, [1, 2, 3, 4, 5]);
  });
  assert.deepEqual(warnings, []);
});

for (const [what, name, listen] of [
  ['subscription', 'channel news', (on: Network) => on.channel('news').subscribe(ignore)],
  ['subscription', 'table flags', (on: Network) => on.table('flags').subscribe(ignore)],
  ['watch', 'channel news', (on: Network) => on.channel('news').watch()],
  ['watch', 'table flags', (on: Network) => on.table('flags').watch({ batch: {} })],
] as const) {
  test(`a ${what} of the ${name} without a signal gets one warning from the third load on`, async () => {
    assert.deepEqual(await warningsOf(reloads(2, listen)), []);
    for (const count of [3, 9]) {
      const [warning = '', ...more] = await warningsOf(reloads(count, listen));
      assert.match(warning, new RegExp(`^the ${name} gains .*\\{ signal \\}.*develop-locally`));
      assert.deepEqual(more, []);
    }
  });
}

test('many subscribers raise nothing if they follow one call, are closed, or read different things', async () => {
  const many = (network: Network): void => {
    for (let at = 0; at < 50; at += 1) network.channel('news').subscribe(ignore);
  };
  const closed = (network: Network): void => {
    network.channel('news').subscribe(ignore).close();
    network.table('flags').subscribe(ignore, { batch: {} }).close();
  };
  let modules = 0;
  const own = (network: Network): unknown => network.table(`t${(modules += 1)}`).subscribe(ignore);
  for (const play of [reloads(1, many), reloads(9, closed), reloads(9, own)])
    assert.deepEqual(await warningsOf(play), []);
});

test('modules that each make a cron coordinator raise nothing', async () => {
  assert.deepEqual(await warningsOf(reloads(4, (network) => cronCoordinator(network))), []);
});

test('routes that subscribe for each client raise nothing, also under a development server', async () => {
  const clients = async (join: Join): Promise<void> => {
    for (let at = 0; at < 9; at += 1)
      (await join(0, `route-${at % 3}.js`)).network.channel('news').subscribe(ignore);
  };
  assert.deepEqual(await warningsOf(clients), []);
});

test('reloads raise nothing outside a development server', async () => {
  const play = reloads(5, (network) => network.channel('news').subscribe(ignore));
  for (const mode of ['production', '']) assert.deepEqual(await warningsOf(play, mode), []);
});

test('with the recipe of the warning, only the newest code listens, and nothing is raised', async () => {
  const play = (hasSignal: boolean, heard: number[]) => async (join: Join) => {
    let reload: AbortController | undefined;
    for (let version = 1; version <= 4; version += 1) {
      const news = (await join(version)).network.channel('news', json());
      reload?.abort();
      const { signal } = (reload = new AbortController());
      news.subscribe(() => heard.push(version), { local: true, ...(hasSignal && { signal }) });
      if (version === 4) await news.publish('sale');
    }
  };
  const [before, after]: [number[], number[]] = [[], []];
  const [warning = ''] = await warningsOf(play(false, before));
  assert.match(warning, /earlier ones still run.*pass \{ signal \}, and abort the previous one/);
  assert.deepEqual(await warningsOf(play(true, after)), []);
  assert.deepEqual([before, after], [[1, 2, 3, 4], [4]]);
});
