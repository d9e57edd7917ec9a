import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemberlistDelegates, RuntimeOptions } from '../../../src/memberlist/index.ts';
import { Memberlist } from '../../../src/cluster/index.ts';
import type { NetworkDBOptions, TableCodec } from '../../../src/networkdb/index.ts';
import { NetworkDB } from '../../../src/networkdb/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';

/*
 * Plain JavaScript can pass values that the types forbid. Each is rejected with an error code or
 * counted as a failed hook. None may cause a native error, a hang or an unhandled rejection.
 */

const WRONG = { code: 'ERR_ARGUMENT_INVALID' };

test('an invalid timeout is rejected before the ping starts, and close raises no error', async () => {
  const group = new MemberCluster();
  const { member } = await group.spawn();
  for (const timeoutMs of [NaN, '5', -1]) {
    const ping = member.ping({ host: '10.0.0.9', port: 9 }, { timeoutMs: timeoutMs as number });
    await assert.rejects(ping, WRONG);
  }
  await assert.rejects(member.ping('n1', null as never), WRONG);
  await group.close();
});

test('rejoin rejects targets that are not an array, and a later rejoin works', async () => {
  const group = new MemberCluster();
  const [, b] = await group.spawnJoined(2);
  await group.settle(b!.member.leave());
  await assert.rejects(b!.member.rejoin(null as never), WRONG);
  assert.equal(await group.settle(b!.member.rejoin()), 1);
  await group.close();
});

test('messages that are not a Uint8Array are rejected', async () => {
  const group = new MemberCluster();
  const [a] = await group.spawnJoined(2);
  for (const message of ['text', null, 5, new Uint16Array(4)] as unknown as Uint8Array[]) {
    assert.throws(() => a!.member.sendBestEffort('n2', message), WRONG);
    await assert.rejects(a!.member.sendReliable('n2', message), WRONG);
  }
  await group.close();
});

test('delegates that do not return bytes count as failed hooks, and joins still succeed', async () => {
  const group = new MemberCluster();
  const wrong = {
    user: { localState: () => 'x', getBroadcasts: () => 5 },
    ping: { ackPayload: () => ({}) },
  } as unknown as MemberlistDelegates;
  const seed = await group.spawn();
  const node = await group.spawn({}, { delegates: wrong });
  assert.equal(await group.settle(node.member.join([seed.host])), 1);
  group.runFor(3_000);
  assert.equal(seed.member.memberCount, 2);
  assert.ok((node.member.stats().counters['hooks.failed'] ?? 0) >= 3);
  const metadata = { user: { localMetadata: () => 'text' } } as unknown as MemberlistDelegates;
  await assert.rejects(group.spawn({}, { delegates: metadata }), WRONG);
  await group.close();
});

test('a logger that lacks a level is rejected, and one that throws is harmless', async () => {
  const group = new MemberCluster();
  const seed = await group.spawn();
  for (const logger of [{}, 5, { info: () => undefined }]) {
    const runtime = { ...seed.runtime, logger } as unknown as RuntimeOptions;
    await assert.rejects(Memberlist.create({ runtime }), { code: 'ERR_CONFIG_INVALID' });
  }
  const fail = (): never => {
    throw new Error('a broken logger');
  };
  const broken = { debug: fail, info: fail, warn: fail, error: fail };
  const host = '10.0.0.50';
  const { network } = group;
  const runtime = createMemoryRuntime({ network, host, seed: 5, logger: broken });
  const { member } = await group.spawn({ runtime }, { host });
  assert.equal(await group.settle(member.join([seed.host])), 1);
  group.runFor(5_000);
  assert.equal(seed.member.memberCount, 2);
  await group.close();
});

test('null options are rejected as an invalid configuration', async () => {
  const nothing = NetworkDB.create(null as unknown as NetworkDBOptions);
  await assert.rejects(nothing, { code: 'ERR_CONFIG_INVALID' });
  await assert.rejects(Memberlist.create(null as never), { code: 'ERR_CONFIG_INVALID' });
});

test('a codec that does not return bytes fails the write, and nothing is stored', async () => {
  const cluster = new DbCluster();
  const { db } = await cluster.spawnDb();
  const network = await cluster.settle(db.joinNetwork('prod'));
  for (const encoded of ['text', undefined]) {
    const codec = { encode: () => encoded, decode: () => 'x' } as unknown as TableCodec<string>;
    const table = network.table('t', codec);
    assert.throws(() => table.set('k', 'v'), { code: 'ERR_TABLE_CODEC' });
    assert.equal(table.get('k'), undefined);
  }
  await cluster.close();
});
