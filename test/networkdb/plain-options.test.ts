import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { PlainJoinClusterOptions } from '../../src/index.ts';
import { joinCluster, json } from '../../src/index.ts';
import { resolveNetworkDBConfig } from '../../src/networkdb/config.ts';
import { planCluster } from '../../src/networkdb/node/one-call/cluster-options.ts';
import { readClusterEnvironment } from '../../src/memberlist/config/environment.ts';
import type { SimProcess } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { slow } from '../support/slow.ts';

const [KEY, OTHER] = ['ab'.repeat(32), 'cd'.repeat(32)];

test('a fraction of maxBytes is dropped, and less than a byte is refused', () => {
  const limitOf = (maxBytes: number) =>
    resolveNetworkDBConfig({ limits: { maxBytes } }).tables.limits.maxBytes;
  assert.equal(limitOf(1000.75), 1000);
  for (const wrong of [0.5, NaN, Infinity]) assert.throws(() => limitOf(wrong), /limits.maxBytes/);
});

slow('keys and seeds may be one string each, or a list with spaces after its commas', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const join = async (host: string, options: PlainJoinClusterOptions) => {
      const { runtime } = await new Promise<SimProcess>((resolve) => {
        world.start(host, (self) => resolve(self), { host });
      });
      return joinCluster('shop', { ...options, bindAddress: host, runtime, timeoutMs: 20_000 });
    };
    const first = await join('10.0.0.1', { encryption: { keys: KEY }, seeds: '' });
    const keys = `${KEY}, ${OTHER}`;
    const second = await join('10.0.0.2', { encryption: { keys }, seeds: '10.0.0.2, 10.0.0.1' });
    const third = await join('10.0.0.3', {
      encryption: { keys: keys.split(',') },
      seeds: '10.0.0.3, 10.0.0.1:7946'.split(','),
    });
    assert.equal(second.db.keyring.list().length, 2);
    assert.equal(third.db.members().length, 3);
    assert.throws(
      () => first.network.table('flags', json(), { lifeTime: 'network' } as never),
      /did you mean lifetime\?/,
    );
    for (const { db } of [first, second, third]) await db.stop();
  });
});

test('a string of keys that is empty or wrong is refused without being shown', () => {
  for (const keys of ['', `${KEY},my-secret`]) {
    const resolve = () => resolveNetworkDBConfig({ encryption: { keys } } as never);
    assert.throws(resolve, { message: /^(?![^]*my-secret)[^]*encryption\.keys\[\d\]: must be/ });
  }
});

test('the error for a misspelt or misplaced option names the nearest one', async () => {
  for (const [options, nearest] of [
    [{ nodeNmae: 'a' }, 'nodeName'],
    [{ node_name: 'a' }, 'nodeName'],
    [{ seed: ['a'] }, 'seeds'],
    [{ table: {} }, 'tables'],
    [{ tgas: {} }, 'tags'],
    [{ port: 1 }, 'bindPort'],
    [{ timeout: 1 }, 'timeoutMs'],
    [{ keys: [KEY] }, 'encryption.keys'],
    [{ encrypton: { keys: [KEY] }, seeds: 'a' }, 'encryption'],
    [{ probe: { interval: 1 } }, 'probe.intervalMs'],
    [{ limits: { maxByte: 1 } }, 'limits.maxBytes'],
    [{ tables: { maxEntries: 1 } }, 'limits.maxEntries'],
    [{ host: 'a' }, 'bindAddress'],
    [{ memory: {} }, 'runtime.memory'],
    [{ colour: 'blue' }, undefined],
  ] as const) {
    await assert.rejects(joinCluster('shop', options as never), ({ message }: Error) => {
      assert.match(message, /must be a known option/);
      assert.equal(/did you mean (.+)\?/.exec(message)?.[1], nearest, message);
      return true;
    });
  }
});

test('the error says where seeds go in create(), and how a dotted name is written', () => {
  const resolve = (options: object) => () => resolveNetworkDBConfig(options);
  assert.throws(resolve({ seeds: ['a'] }), /did you mean db\.join\(seeds\)/);
  assert.throws(resolve({ 'limits.maxBytes': 1 }), /write it as \{ limits: \{ maxBytes: … \} \}/);
});

test('a blank string of seeds counts as unset, as a blank variable does', () => {
  const environment = { ...readClusterEnvironment(), seeds: 'shop.internal' };
  const { seeds } = planCluster({ seeds: ' ', encryption: { keys: [KEY] } }, environment);
  assert.notEqual(seeds, null);
});
