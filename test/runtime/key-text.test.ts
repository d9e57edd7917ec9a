// Keys that turn up where none belongs, and names that only resemble them.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { inspect } from 'node:util';

import type { Logger } from '../../src/runtime/index.ts';
import {
  ConfigError,
  excerpt,
  GossipError,
  HIDDEN_KEY,
  holdsKey,
  hostLogger,
  mayHoldKey,
  withoutKeys,
} from '../../src/runtime/index.ts';
import { simulate } from '../../src/simulator/index.ts';

type Form = 'hex' | 'base64' | 'base64url';

function keysOf(bytes: number, form: Form): string[] {
  return Array.from({ length: 300 }, (_, at) =>
    createHash('sha256').update(`key ${at}`).digest().subarray(0, bytes).toString(form),
  );
}

const [KEY = ''] = keysOf(32, 'base64');
const SHOWN = new RegExp(KEY.slice(0, 8).replaceAll('+', '\\+'));

test('keys of every size and encoding are recognised, also behind a lost line break', () => {
  for (const bytes of [16, 24, 32]) {
    for (const form of ['hex', 'base64', 'base64url'] as const) {
      const keys = keysOf(bytes, form);
      const isPlain = form === 'hex' || keys[0]!.endsWith('=');
      const assertCaught = (catches: (key: string) => boolean): void => {
        const missed = keys.filter((key) => !catches(key));
        // Base64 without padding may by chance look like words.
        assert.ok(missed.length <= (isPlain ? 0 : 6), `${missed.length} like ${missed[0]}`);
      };
      assertCaught((key) => mayHoldKey(key) && mayHoldKey(`waitCLUSTER_KEYS=${key}`));
      if (bytes > 16 || isPlain) assertCaught((key) => holdsKey(key) && holdsKey(`a KEYS=${key}`));
      if (bytes > 16 || isPlain)
        assertCaught((key) => withoutKeys(`got "${key}", and`) === `got "${HIDDEN_KEY}", and`);
    }
  }
});

test('paths, hosts and ids that resemble keys are neither hidden nor refused', () => {
  const [hex32, hex64] = [keysOf(16, 'hex')[0], keysOf(32, 'hex')[0]];
  for (const text of [
    `/var/lib/docker/volumes/${hex64}/_data/tables`,
    `..\\data\\${hex64}\\tables`,
    `${hex64}/10.0.0.5:7946`,
    `${hex32}-1234567890.eu-west-1.elb.amazonaws.com`,
    'orders-production-europe-west-1-blue-canary',
    '/srv/OurTeams/Projects/MyShopApp/DataFolder',
    'OrdersProductionEuropeWestBlue01',
    'NETWORKDB_EXISTING_NETWORKS=',
    '123e4567-e89b-42d3-a456-426614174000',
    'a'.repeat(300),
  ])
    assert.deepEqual([withoutKeys(text), holdsKey(text)], [text, false]);
  assert.equal(withoutKeys(`put hex:${hex32}`), `put hex:${HIDDEN_KEY}`);
});

test('the fields of errors and warnings show no key, but keep the names of members and short ids', async () => {
  const [[short], [long]] = [keysOf(16, 'hex'), keysOf(32, 'hex')];
  const kept = { members: [long], network: short, sizeBytes: 7 };
  const given = { ...kept, path: KEY, table: long, attempts: [{ target: short }] };
  const hidden = { path: HIDDEN_KEY, table: HIDDEN_KEY, attempts: [{ target: HIDDEN_KEY }] };
  assert.deepEqual(new GossipError('ERR_FILE', 'wrong', given).fields, { ...kept, ...hidden });
  const warnings: unknown[] = [];
  const run = simulate({ nodes: 1 }, async (world) => {
    const { db } = world.node('n1');
    db.on('warning', (warning) => warnings.push(warning));
    db.on('join', () => assert.fail(`cannot use ${KEY}`));
    await world.spawn();
  });
  await assert.rejects(run, /cannot use/);
  assert.match(inspect(warnings, { depth: 8 }), /WARN_LISTENER/);
  assert.doesNotMatch(inspect(warnings, { depth: 8 }), SHOWN);
});

// @shows secrets-9
test('errors show no key: in a message, in a wrong value, or cut off by an excerpt', () => {
  const values = [KEY, [1, KEY], { zone: KEY }, Buffer.from(KEY, 'base64')];
  const error = new ConfigError(
    values.map((value) => ({ path: `x.${KEY}`, value, rule: 'right' })),
  );
  assert.doesNotMatch(inspect(error, { depth: 8 }), SHOWN);
  assert.doesNotMatch(inspect(error, { depth: 8 }), /<Buffer/);
  assert.doesNotMatch(inspect(new GossipError('ERR_FILE', `cannot read ${KEY}`)), SHOWN);
  assert.doesNotMatch(excerpt(`${'-- '.repeat(22)}${KEY}`), SHOWN);
});

// @shows secrets-9
test('a log line hides keys in its message, fields and errors, but keeps the name of a node', () => {
  const lines: unknown[] = [];
  const write = (...line: unknown[]): void => void lines.push(line);
  const sink: Logger = { debug: write, info: write, warn: write, error: write };
  const [node] = keysOf(32, 'hex');
  const error = Object.assign(new Error('refused', { cause: new Error(`bad key ${KEY}`) }), {
    code: 'E_MINE',
  });
  const fields = { node, target: KEY, attempts: [{ target: KEY }], error };
  hostLogger(sink, () => assert.fail()).warn(fields, `about ${KEY}`);
  const text = inspect(lines, { depth: 8 });
  assert.doesNotMatch(text, SHOWN);
  assert.ok(text.includes(node!) && text.includes('E_MINE') && text.includes('refused'));
});

test("an error's cause shows no key, and stays the same object if it has none", () => {
  const causeOf = (cause: unknown): unknown => new GossipError('ERR_FILE', 'no', { cause }).cause;
  for (const cause of [
    KEY,
    new Error(`cannot open ${KEY}`),
    new Error('refused', { cause: new AggregateError([new Error(KEY)]) }),
    Object.assign(new Error('refused'), { headers: new Map([['token', KEY]]) }),
  ])
    assert.doesNotMatch(inspect(causeOf(cause), { depth: 8 }), SHOWN);
  const lookup = Object.assign(new TypeError('unknown'), { code: 'ENOTFOUND', hostname: KEY });
  assert.match(inspect(causeOf(lookup)), /TypeError\]: unknown[^]*code: 'ENOTFOUND'\s*}$/);
  const ours = new GossipError('ERR_FILE', 'no', { members: keysOf(32, 'hex') });
  for (const cause of [new Error('refused'), ours]) assert.equal(causeOf(cause), cause);
});
