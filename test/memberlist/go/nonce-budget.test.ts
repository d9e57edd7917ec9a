// AES-GCM keys have a usage limit, so members count encrypted messages and warn before reaching it.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Warning } from '../../../src/memberlist/index.ts';
import { watchNonceBudget } from '../../../src/memberlist/go/nonce-budget.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { ClaimsBench } from '../../support/claims-bench.ts';

const KEY = new Uint8Array(32).fill(7);
const NEXT = new Uint8Array(32).fill(8);

// @shows beside-go-6
test('reaching half the AES-GCM usage limit warns once per key', () => {
  const bench = new ClaimsBench({ wire: 'memberlist', encryption: { keys: [KEY, NEXT] } });
  const context = bench.parts;
  const { keyring } = context;
  const told: Warning[] = [];
  context.events.listeners.on('warning', (warning) => told.push(warning));
  const { primary } = keyring;
  keyring.countSealed(primary, 2 ** 31 - 1024);
  assert.equal(told.length, 0);
  keyring.countSealed(primary, 1024);
  keyring.countSealed(primary, 1024);
  assert.deepEqual(
    told.map(({ code, fields }) => [code, fields['fingerprint'], fields['sealedMessages']]),
    [['WARN_KEY_WORN', primary.fingerprint, 2 ** 31]],
  );
  assert.match(told[0]?.message ?? '', /2\^31 messages .* rotate the key/);
  keyring.use(NEXT);
  keyring.countSealed(keyring.primary, 2 ** 31);
  assert.equal(told.length, 2);
  assert.equal(context.counters.get('warnings.WARN_KEY_WORN'), 2);
});

test('the usage limit of a key is divided among the members', () => {
  const worn: number[] = [];
  const onSealed = watchNonceBudget(
    { memberCount: () => 1000 },
    { nonceBudgetLow: (_key, sealed) => worn.push(sealed) },
  );
  const key = { bytes: KEY, fingerprint: '0' };
  for (let sealed = 1; sealed <= 3_000_000; sealed += 1) onSealed(key, sealed);
  assert.deepEqual(worn, [Math.ceil(2 ** 31 / 1000)]);
});

for (const wire of ['memberlist', 'protobuf'] as const) {
  test(`the key list counts the messages encrypted with each key on the ${wire} wire`, async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(2, { wire, encryption: { keys: [KEY] } });
    const [{ member }] = nodes as [(typeof nodes)[0], ...typeof nodes];
    cluster.runFor(10_000);
    const { counters } = member.stats();
    const sent = (counters['packets.sent'] ?? 0) + (counters['pushPulls.served'] ?? 0);
    const started = counters['streams.dialled'] ?? 0;
    assert.ok(sent > 10);
    assert.equal(member.keyring.list()[0]?.sealedMessages, sent + started);
    member.keyring.add(NEXT);
    member.keyring.use(NEXT);
    const [next, former] = member.keyring.list();
    assert.equal(next?.sealedMessages, 0);
    assert.equal(former?.sealedMessages, sent + started);
    assert.equal(counters['warnings.WARN_KEY_WORN'], undefined);
    await cluster.close();
  });
}

test('secretbox keys have no usage limit', () => {
  const bench = new ClaimsBench({ encryption: { keys: [KEY] } });
  bench.parts.keyring.countSealed(bench.parts.keyring.primary, 2 ** 40);
  assert.deepEqual(bench.events, []);
});
