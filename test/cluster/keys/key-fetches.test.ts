import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeKeyBody } from '../../../src/cluster/key-state/key-body.ts';
import { withKeyIds } from '../../../src/cluster/key-state/key-ids.ts';
import type { KeyMessage } from '../../../src/cluster/key-state/key-message.ts';
import { FIRST_REQUEST_TOKEN, NO_ROTATION } from '../../../src/cluster/key-state/key-message.ts';
import type { RingKey } from '../../../src/codec/index.ts';
import { KeyMessageCodec, KeyStreamCodec, NO_BYTES } from '../../../src/codec/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { NEW, OLD, R1 } from '../../support/key-events.ts';

/* A packet only names its keys, and a receiver that lacks one fetches it over a stream. */

const keyed = { encryption: { keys: [OLD.bytes] } };

function bodyOf(kind: KeyMessage['kind'], token: number, admitting: RingKey[]): Uint8Array {
  return encodeKeyBody({
    kind,
    token,
    admitting,
    state: NO_ROTATION,
    primary: { fingerprint: OLD.fingerprint, bytes: null },
    other: null,
    inventory: { operatorKeys: [OLD.fingerprint], added: [], exposedTo: [], narrow: [] },
    revocations: new Map(),
    lineage: [],
    members: 1,
    ageMs: 0,
  });
}

function send({ runtime }: MemberNode, { host }: MemberNode, body: Uint8Array): void {
  const codec = new KeyMessageCodec({ label: NO_BYTES, entropy: runtime.entropy });
  runtime.transport.sendPacket({ host, port: 7946 }, codec.seal(body, OLD));
}

const streamsOf = ({ member }: MemberNode): number => member.stats().counters['keys.streams'] ?? 0;

test('a member fetches at most 64 messages at once, and goes on when those have timed out', async () => {
  const cluster = new MemberCluster();
  const [node, sender] = [await cluster.spawn(keyed), await cluster.spawn(keyed)];
  cluster.network.dropDial = () => true;
  for (let token = 0; token < 70; token += 1)
    send(sender, node, withKeyIds(bodyOf('tell', token, [R1])));
  cluster.runFor(10_100);
  assert.equal(streamsOf(node), 64);
  send(sender, node, withKeyIds(bodyOf('tell', 0, [R1])));
  cluster.runFor(10);
  assert.equal(streamsOf(node), 65);
  await cluster.close();
});

test('a recorded answer to a request that is over makes a member dial nobody', async () => {
  const cluster = new MemberCluster();
  const [node, sender] = [await cluster.spawn(keyed), await cluster.spawn(keyed)];
  send(sender, node, withKeyIds(bodyOf('answer', FIRST_REQUEST_TOKEN, [R1])));
  cluster.runFor(100);
  assert.equal(streamsOf(node), 0);
  await cluster.close();
});

test('a key fetches nothing once it is revoked, also on a stream that it opened before', async () => {
  const cluster = new MemberCluster();
  const [node, holder] = [await cluster.spawn(keyed), await cluster.spawn(keyed)];
  const { entropy, transport } = holder.runtime;
  const replies: Uint8Array[] = [];
  /** Makes the handshake, and returns a function that asks for an answer. */
  const open = (): (() => void) => {
    const handlers = { onData: (bytes: Uint8Array) => read(bytes), onClose: () => undefined };
    const connection = transport.dial({ host: node.host, port: 7946 }, handlers);
    const written: Uint8Array[] = [];
    const fetch = Uint8Array.of(2, 0x80, 0, 0, 0);
    const read = new KeyStreamCodec(NO_BYTES, entropy).dial(
      OLD,
      fetch,
      (it) => written.push(it),
      (it) => replies.push(it),
    );
    const step = (): void => {
      connection.write(written.shift() as Uint8Array);
      cluster.runFor(10);
    };
    step();
    return step;
  };
  const [early, late] = [open(), open()];
  early();
  assert.equal(replies.length, 1);
  await cluster.settle(node.member.rotateKey({ revoke: true, key: NEW.bytes }));
  late();
  assert.equal(replies.length, 1);
  await cluster.close();
});

test('a process fetches a rotated key over a path on which that takes longer than its asks', async () => {
  const cluster = new MemberCluster({ latencyMs: 300 });
  const seed = await cluster.spawn(keyed);
  const { fingerprint } = await cluster.settle(seed.member.rotateKey({ revoke: false }));
  const { member } = await cluster.spawn(keyed);
  await cluster.settle(member.join([seed.host]));
  assert.equal(member.keyring.list()[0]?.fingerprint, fingerprint);
  await cluster.close();
});

test('a member that has no TCP to the coordinator gets the new key from a third', async () => {
  const cluster = new MemberCluster();
  const [caller, , apart] = (await cluster.spawnJoined(3, keyed)) as [
    MemberNode,
    MemberNode,
    MemberNode,
  ];
  cluster.network.cut(caller.host, apart.host, 'both', 'streams');
  const { fingerprint } = await cluster.settle(
    caller.member.rotateKey({ revoke: true, key: NEW.bytes, timeoutMs: 5000 }),
  );
  assert.equal(apart.member.keyring.list()[0]?.fingerprint, fingerprint);
  await cluster.close();
});

test('a rotation passes a path with a round trip of over two seconds', async () => {
  const cluster = new MemberCluster({ latencyMs: 1100 });
  const options = { ...keyed, probe: { intervalMs: false } } as const;
  const [seed, { member }] = [await cluster.spawn(options), await cluster.spawn(options)];
  await cluster.settle(member.join([seed.host]));
  assert.deepEqual((await cluster.settle(member.rotateKey({ revoke: false }))).missing, []);
  await cluster.close();
});
