// Tracks each member's last key.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { keyFingerprint } from '../../../src/codec/index.ts';
import { RingKeys } from '../../../src/memberlist/keys/ring-keys.ts';
import type { MemberRecord } from '../../../src/memberlist/members/member.ts';
import { hostToBytes } from '../../../src/runtime/index.ts';
import { alive, dead, ClaimsBench, startId } from '../../support/claims-bench.ts';

const KEYS = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
const [ONE, TWO] = KEYS.map((key) => keyFingerprint(key)) as [string, string];

/** A bench with members `m0` to `m4` at 10.0.1.0 and so on. */
function benchOfFive(keys = KEYS) {
  const bench = new ClaimsBench({ encryption: { keys } });
  const records = [0, 1, 2, 3, 4].map((at) => {
    bench.claims.alive(alive(`m${at}`, 1, { address: hostToBytes(`10.0.1.${at}`) }));
    return bench.record(`m${at}`);
  });
  return { bench, use: bench.parts.clusterKeys, records };
}

function counted({ parts }: ClaimsBench): Record<string, number> {
  const heard = new RingKeys(parts, () => undefined).list().filter((key) => key.heardMembers > 0);
  return Object.fromEntries(heard.map((key) => [key.isPrimary ? 'one' : 'two', key.heardMembers]));
}

test('while one key is in use, each member is counted once', () => {
  const { bench, use, records } = benchOfFive();
  const [a, b, c] = records as [MemberRecord, MemberRecord, MemberRecord];
  assert.deepEqual(counted(bench), {});
  use.heard(a.address, ONE, a);
  use.heard(b.address, ONE, b);
  use.heard({ ...b.address }, ONE, b);
  use.heard(b.address, ONE);
  use.heard(c.address, ONE);
  assert.deepEqual(counted(bench), { one: 3 });
  // A packet is attributed to its source address, even if it names another sender.
  use.heard(c.address, ONE, records[3]);
  use.heard({ host: '10.9.9.9', port: 7946 }, ONE, records[4]);
  assert.deepEqual(counted(bench), { one: 3 });
  bench.claims.dead(dead('m1', 1));
  assert.deepEqual(counted(bench), { one: 2 });
});

test('with two keys, each member is counted under the key it used last', () => {
  const { bench, use, records } = benchOfFive();
  for (const record of records) use.heard(record.address, ONE, record);
  const [a, b, c] = records as [MemberRecord, MemberRecord, MemberRecord];
  use.heard(a.address, TWO, a);
  assert.deepEqual(counted(bench), { one: 4, two: 1 });
  use.heard(b.address, TWO);
  use.heard(c.address, TWO, c);
  use.heard(c.address, ONE, c);
  assert.deepEqual(counted(bench), { one: 3, two: 2 });
  for (const record of records) use.heard(record.address, TWO, record);
  assert.deepEqual(counted(bench), { two: 5 });
});

test('a member that moves to another address is no longer counted', () => {
  const { bench, use, records } = benchOfFive();
  for (const record of records) use.heard(record.address, ONE, record);
  bench.claims.dead(dead('m2', 1, 'm2'));
  const moved = { address: hostToBytes('10.0.2.2'), startId: startId(2) };
  bench.claims.alive(alive('m2', 5, moved));
  assert.equal(bench.record('m2').address.host, '10.0.2.2');
  assert.deepEqual(counted(bench), { one: 4 });
});

test('a keyring with one key counts only the members that probes and acks name', () => {
  const { bench, use, records } = benchOfFive(KEYS.slice(0, 1));
  const [a, b, c] = records as [MemberRecord, MemberRecord, MemberRecord];
  use.heard(a.address, ONE, a);
  use.heard(b.address, ONE);
  use.heard(b.address, ONE, c);
  assert.deepEqual(counted(bench), { one: 1 });
});
