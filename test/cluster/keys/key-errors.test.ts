// A key may be text or bytes. Errors end up in logs, so they reveal only its type and length.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';

import { keyFingerprint, Keyring } from '../../../src/codec/index.ts';
import type { MemberlistOptions } from '../../../src/memberlist/index.ts';
import { resolveMemberlistConfig } from '../../../src/memberlist/index.ts';
import { resolveNetworkDBConfig } from '../../../src/networkdb/index.ts';
import { GossipError } from '../../../src/runtime/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { checkNodeConfig } from '../../../src/simulator/spawn-options.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

const KEY = Buffer.from('k3y!'.repeat(8));
const TEXTS = [KEY.toString('hex'), KEY.toString('base64'), KEY.toString('latin1')];

/** Key formats that both wires reject. */
const WRONG: readonly unknown[] = [
  ...TEXTS.map((text) => `${text}${text.slice(0, 9)}`),
  `hex:${TEXTS[1]}`,
  KEY.subarray(1),
  [...KEY],
  KEY.toJSON(),
  { key: TEXTS[0] },
];

function assertHidden(error: unknown): void {
  assert.ok(error instanceof GossipError, inspect(error));
  const limits = { depth: 9, maxArrayLength: null, maxStringLength: null };
  // A line number in the stack may equal a byte of the key.
  const inspected = inspect(error, limits).replaceAll(/^ +at .*:\d+:\d+/gm, '');
  const shown = `${error.message}\n${inspected}\n${JSON.stringify(error)}`;
  for (const part of [...TEXTS.map((text) => text.slice(0, 8)), '6b 33 79', '107']) {
    assert.ok(!shown.includes(part), shown);
  }
}

function errorOf(call: () => unknown): unknown {
  try {
    call();
  } catch (error) {
    return error;
  }
  return assert.fail('nothing was thrown');
}

slow('a config error for a malformed or misplaced key does not reveal the key', () => {
  const [hex, base64] = TEXTS as [string, string];
  const groups: unknown[] = [
    ...WRONG.map((key) => ({ encryption: { keys: [key] } })),
    ...[hex, KEY, [hex]].map((encryption) => ({ encryption })),
    ...[`${hex},${hex}0`, KEY, { 0: hex }].map((keys) => ({ encryption: { keys } })),
    ...[hex, [...KEY]].map((key) => ({ encryption: { keys: [KEY], key } })),
    ...[hex, KEY, [base64], Object.fromEntries(KEY.entries())].map((encryptionKey) => ({
      encryptionKey,
    })),
  ];
  for (const options of groups as MemberlistOptions[]) {
    for (const wire of ['protobuf', 'memberlist'] as const) {
      const given = { ...options, wire };
      assertHidden(errorOf(() => resolveMemberlistConfig(given)));
      assertHidden(errorOf(() => resolveNetworkDBConfig(given)));
      assertHidden(errorOf(() => checkNodeConfig(given)));
    }
  }
  const encryption = { keys: ['x'.repeat(31), KEY.subarray(1)] };
  assert.match(
    String(errorOf(() => resolveMemberlistConfig({ encryption }))),
    /keys\[0\].*\(got a string of 31 characters\)\n.*keys\[1\].*\(got a Uint8Array of 31 bytes\)/,
  );
});

test('a keyring rejects a malformed key without revealing it', async () => {
  const cluster = new MemberCluster();
  for (const wire of ['protobuf', 'memberlist'] as const) {
    const { member } = await cluster.spawn({ wire, encryption: { keys: [KEY] } });
    const { keyring } = member;
    for (const wrong of WRONG as string[]) {
      for (const call of [
        () => keyring.add(wrong),
        () => keyring.use(wrong),
        () => keyring.remove(wrong),
        () => keyring.replaceKeys([wrong], KEY),
        () => keyring.replaceKeys([KEY], wrong),
        () => keyring.replaceKeys(wrong as unknown as string[], KEY),
        () => new Keyring([wrong], [32]),
      ]) {
        assertHidden(errorOf(call));
      }
    }
    assert.deepEqual(
      keyring.list().map(({ fingerprint }) => fingerprint),
      [keyFingerprint(KEY)],
    );
  }
  await cluster.close();
});

// @shows secrets-7
slow('logs, warnings and stats show no key during joins, a mismatch and a rotation', async () => {
  const [next, wrong] = [Buffer.from('n3xt'.repeat(8)), Buffer.from('b4d?'.repeat(8))];
  for (const wire of ['protobuf', 'memberlist'] as const) {
    const cluster = new MemberCluster();
    const output: unknown[] = [];
    const keep = (...args: unknown[]): void => void output.push(args);
    const logger = { debug: keep, info: keep, warn: keep, error: keep };
    const spawn = async (seed: number, key: Uint8Array) => {
      const host = `10.0.5.${seed}`;
      const runtime = createMemoryRuntime({ network: cluster.network, host, seed, logger });
      const { member } = await cluster.spawn(
        { wire, runtime, encryption: { keys: [key] } },
        { host },
      );
      member.on('warning', keep);
      if (seed > 1) await cluster.settle(member.join(['10.0.5.1']).catch(keep));
      return member;
    };
    const first = await spawn(1, KEY);
    await spawn(2, KEY);
    await spawn(3, wrong);
    keep(await cluster.settle(first.rotateKey({ key: next, revoke: false })));
    await spawn(4, KEY);
    keep(first.stats(), first.keyring.list());
    await cluster.close();
    const text = inspect(output, { depth: 9, maxArrayLength: null }).replace(/\s/g, '');
    assert.match(text, /ERR_KEY_MISMATCH/);
    for (const start of [KEY, next, wrong].map((key) => key.subarray(0, 6))) {
      const forms = [
        start.toString('hex'),
        start.toString('base64'),
        start.toString(),
        start.join(),
      ];
      for (const form of forms) assert.ok(!text.includes(form), form);
    }
  }
});

test('a key works as text wherever it works as bytes', async () => {
  const next = Buffer.alloc(32, 9);
  const cluster = new MemberCluster();
  for (const wire of ['protobuf', 'memberlist'] as const) {
    const { member } = await cluster.spawn({ wire, encryption: { keys: [KEY.toString('hex')] } });
    const { keyring } = member;
    const shown = (): string[] => keyring.list().map(({ fingerprint }) => fingerprint);
    assert.deepEqual(shown(), [keyFingerprint(KEY)]);
    keyring.add(next.toString('base64'));
    keyring.use(`base64:${next.toString('base64')}`);
    assert.deepEqual(shown(), [next, KEY].map(keyFingerprint));
    keyring.remove(`hex:${KEY.toString('hex')}`);
    assert.deepEqual(shown(), [keyFingerprint(next.toString('hex'))]);
    keyring.add(KEY);
    keyring.replaceKeys([KEY.toString('base64'), next], KEY.toString('hex'));
    assert.deepEqual(shown(), [KEY, next].map(keyFingerprint));
  }
  await cluster.close();
});
