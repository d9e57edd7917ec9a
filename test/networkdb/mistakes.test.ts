// The messages for mistakes that newcomers make.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkDBOptions } from '../../src/index.ts';
import { joinCluster, NetworkDB } from '../../src/index.ts';
import { Memberlist } from '../../src/cluster/index.ts';
import { resolveNetworkDBConfig } from '../../src/networkdb/index.ts';
import { simulate } from '../../src/simulator/index.ts';

const KEY = '07'.repeat(32);

test("Go's names of options point to ours, in every call that has the option", async () => {
  for (const [name, ours] of Object.entries({
    NodeID: 'nodeName',
    nodeId: 'nodeName',
    BindPort: 'bindPort',
    PacketBufferSize: 'maxPacketBytes',
    SecretKey: 'encryption.keys',
    TCPTimeout: 'limits.streamTimeoutMs',
    rejoinClusterInterval: 'rejoin.bootstrapIntervalMs',
  })) {
    const [options, hint] = [{ [name]: 1 }, new RegExp(`did you mean ${ours}\\?`)];
    await assert.rejects(NetworkDB.create(options), hint);
    await assert.rejects(Memberlist.create(options), hint);
    await assert.rejects(joinCluster('shop', options), hint);
  }
  const ofTables = { StatsPrintPeriod: 1 } as never;
  await assert.rejects(NetworkDB.create(ofTables), /did you mean logging\.statsIntervalMs\?/);
  await assert.rejects(Memberlist.create(ofTables), /must be a known option \(got/);
});

test("Go's options that cannot just be renamed get advice", async () => {
  for (const [name, advice] of Object.entries({
    DisableTcpPings: /set probe\.streamFallback to false/,
    DisableTcpPingsForNode: /opposite meaning/,
    Events: /add listeners with on\(\)/,
  })) {
    const options = { [name]: true };
    await assert.rejects(NetworkDB.create(options), advice);
    await assert.rejects(Memberlist.create(options), advice);
    await assert.rejects(joinCluster('shop', options), advice);
  }
});

test('new on a class with a private constructor names create()', () => {
  for (const [name, Class] of Object.entries({ NetworkDB, Memberlist })) {
    const expected = { code: 'ERR_ARGUMENT_INVALID', message: new RegExp(`await ${name}.create`) };
    for (const args of [[], [{ nodeName: 'a' }]])
      assert.throws(() => Reflect.construct(Class, args), expected);
  }
});

test('rotateKey with a bare key shows the call, and not the key', async () => {
  await simulate({ nodes: 1, config: { encryption: { keys: [KEY] } } }, async (world) => {
    for (const key of [new Uint8Array(32), Buffer.alloc(32), KEY]) {
      await assert.rejects(world.node('n1').db.rotateKey(key as never), {
        code: 'ERR_ARGUMENT_INVALID',
        message: /^\D*rotateKey\(\{ key, revoke \}\)\D*$/,
      });
    }
  });
});

test('only a probe interval below 10 ms gets a note about seconds', async () => {
  const warningsOf = async (config: NetworkDBOptions): Promise<string> => {
    const heard: string[] = [];
    await simulate({ config }, async (world) => {
      const { db } = await world.spawn();
      db.on('warning', ({ code, message }) => heard.push(`${code} ${message}`));
      await world.sleep(100);
    });
    return heard.join('\n');
  };
  assert.match(
    await warningsOf({ probe: { intervalMs: 9 } }),
    /^WARN_USAGE probe\.intervalMs .* set it to 9000$/,
  );
  assert.equal(
    await warningsOf({ probe: { intervalMs: 10, timeoutMs: 1 }, gossip: { intervalMs: 1 } }),
    '',
  );
  assert.equal(await warningsOf({ probe: { intervalMs: false } }), '');
});

test('false is advised for gossip.intervalMs only where it is accepted', async () => {
  const resolve = (intervalMs: number | false) => () =>
    resolveNetworkDBConfig({ gossip: { intervalMs } });
  assert.throws(resolve(0), /at most 30 days \(got 0\)$/);
  assert.throws(resolve(false), /tables need gossip \(got false\)$/);
  await assert.rejects(Memberlist.create({ gossip: { intervalMs: 0 } }), /or false for off/);
});

test("the simulator prints the hint of a node's option once", async () => {
  const config = { probe: { intervalMs: '100' } } as never;
  await assert.rejects(
    simulate({ config }, (world) => world.sleep(1)),
    /for off; pass a number, not text \(got/,
  );
});
