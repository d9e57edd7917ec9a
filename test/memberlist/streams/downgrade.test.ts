import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Memberlist } from '../../../src/cluster/index.ts';
import { MESSAGE_TYPE } from '../../../src/codec/index.ts';
import { encodeHint } from '../../../src/codec/protobuf-wire/refusals.ts';
import { NetworkDB, utf8 } from '../../../src/index.ts';
import type { StreamHandlers } from '../../../src/runtime/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import { recordedTransport } from '../../../testkit/peers/recorder.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { settleFully } from '../../support/command.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

const KEY = new Uint8Array(32).fill(7);
const keyed = { encryption: { keys: [KEY] } };
/** How release 2.0 refuses a handshake. */
const HINT = encodeHint({ type: 'error', reason: 'malformed', text: 'ERR_CODEC_MALFORMED' });

/** Answers each handshake of a member as 2.0 would, and passes all else. @returns the sizes of its other streams */
function forgeRefusals({ runtime }: Pick<Awaited<ReturnType<MemberCluster['spawn']>>, 'runtime'>) {
  const { clock, transport } = runtime;
  const sizes: number[] = [];
  const dial = transport.dial.bind(transport);
  transport.dial = (to, handlers: StreamHandlers) => {
    const connection = dial(to, handlers);
    const write = connection.write.bind(connection);
    let at: number | undefined;
    connection.write = (bytes) => {
      if (at === undefined && bytes[0] === MESSAGE_TYPE.noise) {
        clock.schedule(1, () => handlers.onData(HINT));
        return true;
      }
      at ??= sizes.push(0) - 1;
      sizes[at]! += bytes.length;
      return write(bytes);
    };
    return connection;
  };
  return sizes;
}

// @shows traffic-8
test('a refusal in the words of 2.0 fails the join, and leads to no stream without Noise', async () => {
  const cluster = new MemberCluster();
  const seed = await cluster.spawn(keyed);
  const joiner = await cluster.spawn(keyed);
  const sizes = forgeRefusals(joiner);
  await assert.rejects(cluster.settle(joiner.member.join([seed.host])), {
    code: 'ERR_MEMBER_TOO_OLD',
    message: /upgrade every member to 3\.0 first/,
  });
  assert.deepEqual([seed.member.memberCount, sizes], [1, []]);
  await cluster.close();
});

test('a stream of 2.0 raises a warning, and is told in the clear to go through 3.0', async () => {
  for (const [options, start] of [
    [keyed, [MESSAGE_TYPE.sealed, 0xe2]],
    [{}, [MESSAGE_TYPE.framed, 0x80]],
  ] as const) {
    const cluster = new MemberCluster();
    const seed = await cluster.spawn(options);
    const warnings: string[] = [];
    seed.member.on('warning', ({ code }) => warnings.push(code));
    const old = await RawPeer.start(cluster, { host: '10.9.0.1' });
    const answer = await cluster.settle(old.dialBytes(seed, Uint8Array.from(start)));
    assert.match(Buffer.from(answer).toString('latin1'), /upgrade to 3\.0 first$/);
    assert.deepEqual(warnings, ['WARN_MEMBER_TOO_OLD']);
    await cluster.settle(old.close());
    await cluster.close();
  }
});

test('a member that cannot read a handshake is not taken for one of 2.0', async () => {
  const cluster = new MemberCluster();
  const seed = await cluster.spawn({ label: 'shop', skipInboundLabelCheck: true });
  const { member } = await cluster.spawn({ label: 'shop' });
  await assert.rejects(cluster.settle(member.join([seed.host])), { code: 'ERR_JOIN_FAILED' });
  await cluster.close();
});

// @shows traffic-8
test('a handshake under another key costs no key exchange, and a replayed one brings no request', async () => {
  const cluster = new MemberCluster();
  const seed = await cluster.spawn(keyed);
  const runtime = createMemoryRuntime({ network: cluster.network, host: '10.0.7.1', seed: 70 });
  const { requests, transport } = recordedTransport(runtime.transport);
  const joiner = await cluster.spawn({
    ...keyed,
    bindAddress: '10.0.7.1',
    runtime: { ...runtime, transport },
  });
  await cluster.settle(joiner.member.join([seed.host]));
  const { entropy } = seed.runtime;
  const fill = entropy.fill.bind(entropy);
  let ephemeralKeys = 0;
  entropy.fill = (bytes) => {
    if (bytes.length === 32) ephemeralKeys += 1;
    fill(bytes);
  };
  const served = (): unknown => seed.member.stats().counters['pushPulls.served'];
  const before = served();

  for (const keys of [[], [new Uint8Array(32)]]) {
    const outsider = await RawPeer.start(cluster, { host: '10.9.0.1', keys });
    await assert.rejects(cluster.settle(outsider.request(seed, outsider.pushPull())), {
      code: 'ERR_NOT_SEALED',
    });
    await cluster.settle(outsider.close());
  }
  assert.equal(ephemeralKeys, 0);

  const outsider = await RawPeer.start(cluster, { host: '10.9.0.1' });
  const answer = await cluster.settle(outsider.dialBytes(seed, requests()[0]!.bytes));
  assert.deepEqual([ephemeralKeys, served(), answer.length < 150], [1, before, true]);
  await cluster.settle(outsider.close());
  await cluster.close();
});

slow(
  'tables and keys pass through an upgrade, a revocation and a rollback',
  needs(LAST_RELEASE),
  async () => {
    const { NetworkDB: Earlier } = await loadRelease(LAST_RELEASE);
    const cluster = new DbCluster();
    const hosts = [1, 2, 3].map((place) => `10.2.0.${place}`);
    const members: NetworkDB[] = [];
    const warnings: string[] = [];
    let stored: (string | Uint8Array)[] = [KEY];
    let starts = 0;
    const notes = (db: NetworkDB) =>
      db.network('n')!.table('notes', utf8(), { lifetime: 'network' });
    const rotate = async (db: NetworkDB, revoke: boolean): Promise<void> => {
      const save = (keys: string[]): void => void (stored = keys);
      const result = await settleFully(cluster, db.rotateKey({ revoke, ...(revoke && { save }) }));
      assert.deepEqual(result.missing, []);
      for (const { keyring } of members)
        assert.equal(keyring.list()[0]?.fingerprint, result.fingerprint);
    };
    for (const Release of [Earlier, NetworkDB, Earlier]) {
      for (const [at, host] of hosts.entries()) {
        if (members[at] !== undefined) await settleFully(cluster, members[at].stop());
        const runtime = createMemoryRuntime({
          network: cluster.network,
          host,
          seed: (starts += 1),
        });
        const options = {
          nodeName: `n${at}`,
          bindAddress: host,
          runtime,
          encryption: { keys: stored },
        };
        const db = (members[at] = await settleFully(cluster, Release.create(options)));
        db.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
        if (starts > 1) await settleFully(cluster, db.join([hosts[at === 0 ? 1 : 0] as string]));
        const network = await settleFully(cluster, db.joinNetwork('n'));
        notes(db).set(`start ${starts}`, 'x'.repeat(3000));
        await settleFully(cluster, network.flush());
        cluster.runFor(3000);
        for (const each of members) assert.equal(notes(each).size, starts);
        if (starts > 2) await rotate(members[starts % 2] as NetworkDB, at === 1);
      }
    }
    assert.deepEqual(warnings, []);
    for (const db of members) await settleFully(cluster, db.close());
    await cluster.close();
  },
);

slow('bare members of both releases join, send and rotate', needs(LAST_RELEASE), async () => {
  const { Memberlist: Earlier } = await loadRelease<{ Memberlist: typeof Memberlist }>(
    LAST_RELEASE,
    'cluster/public.js',
  );
  for (const wire of ['protobuf', 'memberlist'] as const) {
    const cluster = new MemberCluster();
    const host = '10.2.0.1';
    const runtime = createMemoryRuntime({ network: cluster.network, host, seed: 100 });
    const got: Uint8Array[] = [];
    const delegates = { user: { onUserMessage: (bytes: Uint8Array) => void got.push(bytes) } };
    const options = { ...keyed, wire, bindAddress: host, runtime };
    const earlier = await cluster.settle(Earlier.create(options, delegates));
    const { member } = await cluster.spawn({ ...keyed, wire });
    await cluster.settle(member.join([host]));
    for (const caller of [member, earlier, member]) {
      const { fingerprint } = await cluster.settle(caller.rotateKey({ revoke: false }));
      for (const { keyring } of [member, earlier])
        assert.equal(keyring.list()[0]?.fingerprint, fingerprint);
    }
    const large = new Uint8Array(200_000).fill(3);
    await cluster.settle(member.sendReliable(earlier.localMember, large));
    assert.deepEqual(got, [large]);
    await cluster.settle(earlier.close());
    await cluster.close();
  }
});
