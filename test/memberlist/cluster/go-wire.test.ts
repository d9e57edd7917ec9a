// Clusters on the memberlist wire, in virtual time. They form, detect crashes, respect the packet cap,
// and handle names, ports and versions as Go nodes do.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemberlistOptions } from '../../../src/memberlist/index.ts';
import { Memberlist } from '../../../src/cluster/index.ts';
import { resolveMemberlistConfig } from '../../../src/memberlist/config/config.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

const GO: MemberlistOptions = { wire: 'memberlist' };

function keyOf(length: number): Uint8Array {
  return new Uint8Array(length).fill(length + 1);
}

for (const [name, options] of Object.entries({
  plain: {},
  'AES-128': { encryption: { keys: [keyOf(16)] } },
  'AES-192': { encryption: { keys: [keyOf(24)] } },
  'AES-256 under a label': { encryption: { keys: [keyOf(32)] }, label: 'blue' },
  'labelled and not compressed': { label: 'blue', compression: false },
  'padded, of protocol 1': { encryption: { keys: [keyOf(16)] }, protocolVersion: 1 },
}) satisfies [string, MemberlistOptions][]) {
  slow(`a cluster forms and detects a crash (${name})`, async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(5, { ...GO, ...options });
    const [first, ...others] = nodes;
    assert.ok(first !== undefined);
    const failed: string[] = [];
    first.member.on('fail', ({ name: node }) => failed.push(node));
    others.at(-1)?.runtime.crash();
    const alive = nodes.slice(0, 4);
    assert.ok(
      cluster.runUntil(() => alive.every(({ member }) => member.memberCount === 4), 60_000),
    );
    assert.deepEqual(failed, ['n5']);
    const { counters } = first.member.stats();
    const refused = Object.entries(counters).filter(
      ([counter, count]) => /dropped|rejected/.test(counter) && count > 0,
    );
    assert.deepEqual(refused, []);
    await cluster.close();
  });
}

slow('no packet exceeds the cap, including all overhead', async () => {
  let largest = 0;
  const cluster = new MemberCluster();
  const options = {
    ...GO,
    encryption: { keys: [keyOf(16)] },
    label: 'blue',
    maxPacketBytes: 600,
    compression: false,
  };
  const delegates = { user: { localMetadata: () => new Uint8Array(200).fill(7) } };
  const nodes: MemberNode[] = [];
  for (let i = 0; i < 12; i += 1) nodes.push(await cluster.spawn(options, { delegates }));
  for (const { runtime } of nodes) {
    const { transport } = runtime;
    const send = transport.sendPacket.bind(transport);
    transport.sendPacket = (to, bytes, done) => {
      largest = Math.max(largest, bytes.length);
      send(to, bytes, done);
    };
  }
  for (const { member } of nodes.slice(1)) await cluster.settle(member.join([nodes[0]!.host]));
  assert.ok(cluster.runUntil(() => nodes.every(({ member }) => member.memberCount === 12), 30_000));
  cluster.runFor(5000);
  assert.ok(largest > 500 && largest <= 600, String(largest));
  await cluster.close();
});

slow('packets to known members carry a checksum', async () => {
  const cluster = new MemberCluster();
  const first: number[] = [];
  const [a, b] = [await cluster.spawn(GO), await cluster.spawn(GO)];
  const { transport } = a.runtime;
  const send = transport.sendPacket.bind(transport);
  transport.sendPacket = (to, bytes, done) => {
    first.push(bytes[0] as number);
    send(to, bytes, done);
  };
  await cluster.settle(a.member.join([b.host]));
  cluster.runFor(3000);
  assert.ok(first.length > 3);
  assert.ok(first.every((type) => type === 12));
  await cluster.close();
});

slow('the name of a dead member can move to another address only after 30 seconds', async () => {
  const cluster = new MemberCluster();
  // The dead are remembered for long enough to see the difference.
  const options = { ...GO, gossip: { toTheDeadMs: 600_000 } };
  const [a, b, c] = await cluster.spawnJoined(3, options);
  assert.ok(a !== undefined && b !== undefined && c !== undefined);
  c.runtime.crash();
  assert.ok(cluster.runUntil(() => a.member.member('n3')?.state === 'dead', 60_000));
  const moved = await cluster.spawn({ ...options, nodeName: 'n3' }, { host: '10.0.0.9' });
  await cluster.settle(moved.member.join([a.host]));
  cluster.runFor(5000);
  assert.equal(a.member.member('n3')?.state, 'dead');
  cluster.runFor(30_000);
  await cluster.settle(moved.member.join([a.host]));
  assert.ok(cluster.runUntil(() => a.member.member('n3')?.host === '10.0.0.9', 60_000));
  assert.equal(a.member.member('n3')?.state, 'alive');
  await cluster.close();
});

test('members with different wire formats reject each other and suggest a fix', async () => {
  const cluster = new MemberCluster();
  const go = await cluster.spawn(GO);
  const ours = await cluster.spawn();
  const warnings: string[] = [];
  for (const { member } of [go, ours]) {
    member.on('warning', ({ message }) => warnings.push(message));
  }
  for (const [one, other] of [
    [go, ours],
    [ours, go],
  ] as const) {
    await assert.rejects(cluster.settle(one.member.join([other.host])), {
      code: 'ERR_JOIN_FAILED',
    });
  }
  assert.equal(warnings.length, 2);
  assert.ok(warnings.every((text) => text.includes('give both sides the same wire option')));
  assert.equal(go.member.memberCount, 1);
  assert.equal(ours.member.memberCount, 1);
  await cluster.close();
});

test('a join with a wrong key or label fails on both sides and changes nothing', async () => {
  const cluster = new MemberCluster();
  const seed = await cluster.spawn({ ...GO, encryption: { keys: [keyOf(16)] }, label: 'blue' });
  for (const changes of [
    { label: 'blue' },
    { label: 'red', encryption: { keys: [keyOf(16)] } },
    { label: 'blue', encryption: { keys: [keyOf(32)] } },
  ] satisfies MemberlistOptions[]) {
    const stranger = await cluster.spawn({ ...GO, ...changes });
    await assert.rejects(cluster.settle(stranger.member.join([seed.host])), {
      code: 'ERR_JOIN_FAILED',
    });
    assert.equal(stranger.member.memberCount, 1);
  }
  assert.equal(seed.member.memberCount, 1);
  await cluster.close();
});

slow('a stream carries a 20 MiB message and rejects a larger one', async () => {
  const cluster = new MemberCluster();
  let heard = 0;
  const user = { onUserMessage: (message: Uint8Array) => (heard = message.length) };
  const a = await cluster.spawn({ ...GO, compression: false });
  const b = await cluster.spawn({ ...GO, compression: false }, { delegates: { user } });
  await cluster.settle(a.member.join([b.host]));
  const size = 20 * 1024 * 1024;
  await assert.rejects(a.member.sendReliable('n2', new Uint8Array(size + 1)), {
    code: 'ERR_MESSAGE_TOO_LARGE',
  });
  await cluster.settle(a.member.sendReliable('n2', new Uint8Array(size)));
  assert.ok(cluster.runUntil(() => heard === size, 60_000));
  await cluster.close();
});

test('option validation depends on the wire format', () => {
  const valid = resolveMemberlistConfig({ ...GO, encryption: { keys: [keyOf(24)] } });
  assert.equal(valid.limits.maxStreamMessageBytes, 20 * 1024 * 1024);
  assert.equal(resolveMemberlistConfig({}).limits.maxStreamMessageBytes, 64 * 1024 * 1024);
  const tooLarge = { maxStreamMessageBytes: 20 * 1024 * 1024 + 1 };
  const refused: [MemberlistOptions, string][] = [
    [{ encryption: { keys: [keyOf(16)] } }, 'encryption.keys[0]'],
    [{ ...GO, encryption: { keys: [keyOf(20)] } }, 'encryption.keys[0]'],
    [{ ...GO, limits: tooLarge }, 'limits.maxStreamMessageBytes'],
    [{ ...GO, protocolVersion: 6 }, 'protocolVersion'],
    [{ ...GO, protocolVersion: 0 }, 'protocolVersion'],
    [{ ...GO, delegateVersion: { min: 3, max: 5, current: 2 } }, 'delegateVersion.current'],
    [{ wire: 'carrier pigeon' as 'memberlist' }, 'wire'],
  ];
  for (const [options, path] of refused) {
    assert.throws(
      () => resolveMemberlistConfig(options),
      (error: { problems: { path: string }[] }) => {
        return error.problems.length === 1 && error.problems[0]?.path === path;
      },
      path,
    );
  }
});

slow('members with incompatible delegate versions cannot join each other', async () => {
  const cluster = new MemberCluster();
  const serf = { min: 2, max: 5, current: 4 };
  const [a, b] = [
    await cluster.spawn({ ...GO, delegateVersion: serf }),
    await cluster.spawn({ ...GO, delegateVersion: { min: 6, max: 7, current: 7 } }),
  ];
  await assert.rejects(cluster.settle(a.member.join([b.host])), { code: 'ERR_JOIN_FAILED' });
  const c = await cluster.spawn({ ...GO, delegateVersion: serf });
  assert.equal(await cluster.settle(c.member.join([a.host])), 1);
  assert.ok(c.member instanceof Memberlist);
  await cluster.close();
});
