import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeCompound } from '../../src/codec/index.ts';
import type { MemberlistOptions } from '../../src/memberlist/index.ts';
import { Memberlist } from '../../src/cluster/index.ts';
import { hostToBytes } from '../../src/runtime/index.ts';
import { createMemoryRuntime } from '../../src/simulator/index.ts';
import { RawPeer } from '../../testkit/peers/raw-peer.ts';
import type { LogLine } from '../support/ports/recording-logger.ts';
import { recordingLogger } from '../support/ports/recording-logger.ts';
import { MemberCluster } from '../../testkit/memberlists.ts';
import { alive, dead, startId, suspect } from '../support/claims-bench.ts';

/*
 * Log output by level. Each test triggers events and looks for their log lines.
 */

const HOST = '10.0.0.50';

/** Starts one member with a recording logger, plus a raw peer. */
async function bench(options: MemberlistOptions = {}): Promise<{
  readonly cluster: MemberCluster;
  readonly member: Memberlist;
  readonly raw: RawPeer;
  readonly find: (message: string) => LogLine[];
  readonly end: () => Promise<void>;
}> {
  const cluster = new MemberCluster();
  const logger = recordingLogger();
  const runtime = createMemoryRuntime({ network: cluster.network, host: HOST, seed: 5 });
  const given = { nodeName: 'me', bindAddress: HOST, runtime: { ...runtime, logger } };
  const member = await cluster.settle(Memberlist.create({ ...given, ...options }));
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  return {
    cluster,
    member,
    raw,
    find: (message) => logger.lines.filter((line) => line.message === message),
    end: async () => {
      await cluster.settle(member.close());
      await cluster.settle(raw.close());
    },
  };
}

test('debug: the address, streams, push/pulls, unanswered probes and failed join targets', async () => {
  const { cluster, member, raw, find, end } = await bench();
  assert.equal(find('listening')[0]?.level, 'debug');
  await assert.rejects(cluster.settle(member.join(['10.0.7.7', '10.0.7.8'])));
  assert.deepEqual(
    find('a join target could not be contacted').map(({ fields }) => fields['target']),
    ['10.0.7.7', '10.0.7.8'],
  );
  assert.equal(find('starting a push/pull').length, 2);
  await cluster.settle(raw.request({ host: HOST }, raw.pushPull()));
  assert.equal(find('a stream was opened')[0]?.fields['host'], raw.address.host);
  assert.ok(cluster.runUntil(() => find('no direct answer to a probe').length > 0, 5_000));
  assert.equal(find('no direct answer to a probe')[0]?.fields['node'], 'raw');
  await end();
});

test('info: new suspicions, expired suspicions and address changes', async () => {
  const { cluster, raw, find, end } = await bench();
  raw.send({ host: HOST }, raw.alive(), alive('b', 1));
  cluster.runFor(5);
  raw.send({ host: HOST }, dead('b', 1, 'b'), suspect('raw', 1, 'b'));
  cluster.runFor(5);
  const moved = alive('b', 2, { address: hostToBytes('10.0.0.3'), startId: startId(2) });
  raw.send({ host: HOST }, moved);
  cluster.runFor(5);
  assert.equal(find('member is suspect')[0]?.fields['from'], 'b');
  const [line] = find('member is at another address');
  assert.equal(line?.level, 'info');
  assert.equal(line.fields['host'], '10.0.0.3');
  assert.deepEqual(line.fields['former'], { host: '10.0.0.2', port: 7946 });
  assert.ok(cluster.runUntil(() => find('suspect did not refute').length > 0, 60_000));
  assert.equal(find('suspect did not refute')[0]?.fields['confirmations'], 0);
  await end();
});

test('warn: refutations, probes for another name, truncated packets, junk and ignored claims', async () => {
  const { cluster, raw, find, end } = await bench({ allowedNetworks: ['10.0.0.0/16'] });
  const to = { host: HOST };
  const origin = { sourceAddress: hostToBytes('10.0.9.9'), sourcePort: 7946, sourceNode: 'raw' };
  const cut = encodeCompound([Uint8Array.of(8, 1), Uint8Array.of(8, 2, 3)]).slice(0, -1);
  for (let i = 0; i < 20; i += 1) {
    raw.send(to, suspect('me', 100 + i));
    raw.send(to, { type: 'ping', seq: i, node: 'former', ...origin });
    raw.sendMessage(to, cut);
    raw.sendMessage(to, Uint8Array.of(200, 1));
    raw.send(to, alive('bad', 1, { versions: Uint8Array.of(0, 0, 0, 0, 0, 0) }));
    raw.send(to, alive('far', 1, { address: hostToBytes('172.16.0.1') }));
  }
  cluster.runFor(5);
  const counted = (message: string): (readonly [string, unknown])[] =>
    find(message).map(({ level, fields }) => [level, fields['node'] ?? fields['host']]);
  assert.deepEqual(counted('refuting a claim about this node'), [['warn', undefined]]);
  assert.deepEqual(counted('a probe was meant for another name'), [['warn', 'former']]);
  assert.deepEqual(counted('a packet was truncated'), [['warn', '10.0.9.9']]);
  assert.deepEqual(counted('invalid traffic was refused'), [['warn', '10.0.9.9']]);
  assert.deepEqual(counted('a claim was ignored'), [
    ['warn', 'bad'],
    ['warn', 'far'],
  ]);
  await end();
});

test('debug: claims that come from outside the allowed networks', async () => {
  const { cluster, raw, find, end } = await bench({ allowedNetworks: ['10.0.0.0/24'] });
  raw.send({ host: HOST }, alive('b', 1));
  cluster.runFor(5);
  const [line] = find('a claim came from outside the allowed networks');
  assert.equal(line?.level, 'debug');
  assert.equal(line.fields['host'], '10.0.9.9');
  await end();
});
