// Tracks each member's last key.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MESSAGE_TYPE } from '../../../src/codec/index.ts';
import { RingKeys } from '../../../src/cluster/keys/keyring-api.ts';
import type { MemberRecord } from '../../../src/memberlist/members/member.ts';
import type { Address } from '../../../src/runtime/index.ts';
import { hostToBytes } from '../../../src/runtime/index.ts';
import { alive, dead, ClaimsBench, startId } from '../../support/claims-bench.ts';

const KEYS = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
const [ONE, TWO] = KEYS as [Uint8Array, Uint8Array];
const USER_MESSAGE: Uint8Array = Uint8Array.of(MESSAGE_TYPE.user, 1);

/** A bench with members `m0` to `m4` at 10.0.1.0 and so on. */
function benchOfFive(keys: Uint8Array[] = KEYS) {
  const bench = new ClaimsBench({ encryption: { keys } });
  const records = [0, 1, 2, 3, 4].map((at) => {
    bench.claims.alive(alive(`m${at}`, 1, { address: hostToBytes(`10.0.1.${at}`) }));
    return bench.record(`m${at}`);
  });
  const peer = new ClaimsBench({ encryption: { keys } }).parts;
  /** Delivers a packet with one message, by default a user message. */
  const receive = (from: Address, key: Uint8Array, message = USER_MESSAGE): void => {
    peer.keyring.use(key);
    bench.parts.inbound.onPacket(peer.wire.packets.seal(message), from);
  };
  return { bench, receive, records };
}

function counted({ parts }: ClaimsBench): Record<string, number> {
  const heard = new RingKeys(parts, () => undefined, null as never)
    .list()
    .filter((key) => key.heardMembers > 0);
  return Object.fromEntries(heard.map((key) => [key.isPrimary ? 'one' : 'two', key.heardMembers]));
}

test('with a single key, each member is counted once', () => {
  const { bench, receive, records } = benchOfFive([ONE]);
  const [a, b, c] = records as [MemberRecord, MemberRecord, MemberRecord];
  assert.deepEqual(counted(bench), {});
  receive(a.address, ONE);
  receive(b.address, ONE);
  receive({ ...b.address }, ONE);
  receive(b.address, ONE);
  receive(c.address, ONE);
  assert.deepEqual(counted(bench), { one: 3 });
  // A packet is attributed to its source address, even if it names another sender.
  const ping = bench.parts.wire.encodePacketMessage({
    type: 'ping',
    seq: 1,
    node: 'me',
    sourceNode: 'm3',
    sourceAddress: hostToBytes('10.0.1.3'),
    sourcePort: 7946,
  });
  receive(c.address, ONE, ping);
  receive({ host: '10.9.9.9', port: 7946 }, ONE, ping);
  assert.deepEqual(counted(bench), { one: 3 });
  bench.claims.dead(dead('m1', 1));
  assert.deepEqual(counted(bench), { one: 2 });
});

test('with two keys, each member is counted under the key it used last', () => {
  const { bench, receive, records } = benchOfFive();
  for (const record of records) receive(record.address, ONE);
  const [a, b, c] = records as [MemberRecord, MemberRecord, MemberRecord];
  receive(a.address, TWO);
  assert.deepEqual(counted(bench), { one: 4, two: 1 });
  receive(b.address, TWO);
  receive(c.address, TWO);
  receive(c.address, ONE);
  assert.deepEqual(counted(bench), { one: 3, two: 2 });
  for (const record of records) receive(record.address, TWO);
  assert.deepEqual(counted(bench), { two: 5 });
});

test('a member that moves to another address is no longer counted', () => {
  const { bench, receive, records } = benchOfFive();
  for (const record of records) receive(record.address, ONE);
  bench.claims.dead(dead('m2', 1, 'm2'));
  const moved = { address: hostToBytes('10.0.2.2'), startId: startId(2) };
  bench.claims.alive(alive('m2', 5, moved));
  assert.equal(bench.record('m2').address.host, '10.0.2.2');
  assert.deepEqual(counted(bench), { one: 4 });
});

test('the keys of strangers are forgotten, and those of members are kept', () => {
  const { bench, receive, records } = benchOfFive();
  for (const record of records) receive(record.address, ONE);
  for (let port = 1; port <= 50; port += 1) receive({ host: '10.9.9.9', port }, TWO);
  assert.equal(bench.parts.endpoints.lastKey({ host: '10.9.9.9', port: 1 }), undefined);
  assert.deepEqual(counted(bench), { one: 5 });
});
