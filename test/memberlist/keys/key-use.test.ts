// Tracks each member's last key: as a flag on its record while there is one key, then in a map.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { KeyUse } from '../../../src/memberlist/keys/key-use.ts';
import type { MemberRecord } from '../../../src/memberlist/members/member.ts';
import { hostToBytes } from '../../../src/runtime/index.ts';
import { alive, dead, ClaimsBench, startId } from '../../support/claims-bench.ts';

/** A bench with members `m0` to `m4` at 10.0.1.0 and so on. */
function benchOfFive(): { bench: ClaimsBench; use: KeyUse; records: MemberRecord[] } {
  const bench = new ClaimsBench();
  const records = [0, 1, 2, 3, 4].map((at) => {
    bench.claims.alive(alive(`m${at}`, 1, { address: hostToBytes(`10.0.1.${at}`) }));
    return bench.record(`m${at}`);
  });
  return { bench, use: new KeyUse(bench.parts.context.table), records };
}

function counted(use: KeyUse): Record<string, number> {
  return Object.fromEntries(use.counts());
}

test('with a single key, each member is counted once', () => {
  const { bench, use, records } = benchOfFive();
  const [a, b, c] = records as [MemberRecord, MemberRecord, MemberRecord];
  assert.deepEqual(counted(use), {});
  use.received(a.address, 'one', a);
  use.received(b.address, 'one', b);
  use.received({ ...b.address }, 'one', b);
  use.received(b.address, 'one');
  use.received(c.address, 'one');
  assert.deepEqual(counted(use), { one: 3 });
  // A packet is attributed to its source address, even if it names another sender.
  use.received(c.address, 'one', records[3]);
  use.received({ host: '10.9.9.9', port: 7946 }, 'one', records[4]);
  assert.deepEqual(counted(use), { one: 3 });
  bench.claims.dead(dead('m1', 1));
  assert.deepEqual(counted(use), { one: 2 });
});

test('with two keys, each member is counted under the key it used last', () => {
  const { use, records } = benchOfFive();
  for (const record of records) use.received(record.address, 'one', record);
  const [a, b, c] = records as [MemberRecord, MemberRecord, MemberRecord];
  use.received(a.address, 'two', a);
  assert.deepEqual(counted(use), { one: 4, two: 1 });
  use.received(b.address, 'two');
  use.received(c.address, 'two', c);
  use.received(c.address, 'one', c);
  assert.deepEqual(counted(use), { one: 3, two: 2 });
  for (const record of records) use.received(record.address, 'two', record);
  assert.deepEqual(counted(use), { two: 5 });
});

test('a member that moves to another address is no longer counted', () => {
  const { bench, use, records } = benchOfFive();
  for (const record of records) use.received(record.address, 'one', record);
  bench.claims.dead(dead('m2', 1, 'm2'));
  const moved = { address: hostToBytes('10.0.2.2'), startId: startId(2) };
  bench.claims.alive(alive('m2', 5, moved));
  assert.equal(bench.record('m2').address.host, '10.0.2.2');
  assert.deepEqual(counted(use), { one: 4 });
});
