// A call that reads one of our variables ignores no other in silence.
import assert from 'node:assert/strict';
import { globSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import { joinCluster, json, NetworkDB } from '../../../src/index.ts';
import { Memberlist } from '../../../src/cluster/index.ts';
import { ignoredVariables } from '../../../src/memberlist/index.ts';
import { nodeClock } from '../../../src/runtime/node/index.ts';
import { simulate } from '../../../src/simulator/index.ts';

const CLUSTER_KEYS = 'ab'.repeat(32);
const LOOPBACK = { bindAddress: '127.0.0.1', bindPort: 0 };

function useEnvironment(t: TestContext, variables: NodeJS.ProcessEnv): void {
  const { env } = process;
  process.env = variables;
  t.after(() => (process.env = env));
}

type Start = (runtime: object) => Promise<{ close(): Promise<void> }>;

/** The variables that a start says it ignores. */
async function ignoredBy(start: Start): Promise<string[]> {
  const names: string[] = [];
  const ignore = (): void => undefined;
  const warn = (_: object, text: string): void =>
    void names.push(...(/ignores (\w+)/.exec(text)?.slice(1) ?? []));
  await (await start({ logger: { debug: ignore, info: ignore, warn, error: ignore } })).close();
  return names;
}

test('create() saves to the file of NETWORKDB_TABLES_FILE, unless its option says no', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'tables-'));
  t.after(() => rmSync(folder, { recursive: true }));
  useEnvironment(t, { CLUSTER_KEYS, NETWORKDB_TABLES_FILE: join(folder, 'tables') });
  await (await NetworkDB.create({ ...LOOPBACK, tables: { file: null } })).close();
  assert.deepEqual(readdirSync(folder), []);
  for (const expected of [undefined, 1]) {
    const db = await NetworkDB.create(LOOPBACK);
    const table = (await db.joinNetwork('api')).table('t', json(), { lifetime: 'network' });
    const found = table.get('k');
    table.set('k', 1);
    await db.stop();
    assert.equal(found, expected);
  }
});

test('each call names the variables that it ignores, until it has their options', async (t) => {
  const others = { NETWORKDB_LABEL: 'blue', NETWORKDB_ADVERTISE: '127.0.0.1' };
  useEnvironment(t, { CLUSTER_KEYS, ...others, NETWORKDB_MACHINE: 'rack-1' });
  const [unread, all] = [Object.keys(others), [...Object.keys(others), 'NETWORKDB_MACHINE']];
  const advised = { ...LOOPBACK, label: 'blue', advertiseAddress: '127.0.0.1' };
  const cases: [Start, string[]][] = [
    [(runtime) => NetworkDB.create({ ...LOOPBACK, runtime }), unread],
    [(runtime) => NetworkDB.create({ ...advised, runtime }), []],
    [(runtime) => NetworkDB.create({ ...advised, runtime, encryption: false }), []],
    [(it) => NetworkDB.create({ ...LOOPBACK, runtime: { ...it, clock: nodeClock() } }), all],
    [(runtime) => Memberlist.create({ ...LOOPBACK, runtime }), all],
    [(runtime) => Memberlist.create({ ...LOOPBACK, runtime, encryption: false }), []],
    [async (runtime) => (await joinCluster('api', { ...LOOPBACK, runtime })).db, []],
  ];
  for (const [start, expected] of cases)
    assert.deepEqual(await ignoredBy(start), expected, String(start));
});

test('the other two ways that the warning names end it too', async (t) => {
  useEnvironment(t, { CLUSTER_KEYS, NETWORKDB_MACHINE: 'rack-1' });
  const bare: Start = (runtime) => Memberlist.create({ ...LOOPBACK, runtime });
  assert.deepEqual(await ignoredBy(bare), ['NETWORKDB_MACHINE']);
  assert.match(
    ignoredVariables('it', {}).join(),
    /NETWORKDB_MACHINE: to use its value, use joinCluster\(\); .* unset it for this one/,
  );
  const whole: Start = async (runtime) => (await joinCluster('api', { ...LOOPBACK, runtime })).db;
  assert.deepEqual(await ignoredBy(whole), []);
  delete process.env['NETWORKDB_MACHINE'];
  assert.deepEqual(await ignoredBy(bare), []);
});

test('keys in the options put NETWORKDB_KEY_FILE out of use, and joinCluster() says so', async (t) => {
  useEnvironment(t, { NETWORKDB_KEY_FILE: '/run/keys' });
  const options = { ...LOOPBACK, encryption: { keys: [CLUSTER_KEYS] } };
  const start: Start = async (runtime) => (await joinCluster('api', { ...options, runtime })).db;
  assert.deepEqual(await ignoredBy(start), ['NETWORKDB_KEY_FILE']);
});

test('a simulated node reads no variable, and warns of none', async (t) => {
  useEnvironment(t, { CLUSTER_KEYS, NETWORKDB_LABEL: 'blue', NETWORKDB_TABLES_FILE: '/tables' });
  await simulate({ nodes: 1 }, async (world) => {
    const { db, files } = world.node('n1');
    (await db.joinNetwork('api')).table('t', json(), { lifetime: 'network' }).set('k', 1);
    await world.sleep(5_000);
    assert.equal(db.stats().membership.counters['warnings.WARN_USAGE'] ?? 0, 0);
    assert.equal(files.get('/tables'), null);
  });
});

test('every variable in the source can be named as ignored', (t) => {
  const source = globSync(join(import.meta.dirname, '../../../src/**/*.ts'))
    .map((path) => readFileSync(path, 'utf8'))
    .join();
  const names = [...new Set(source.match(/(?<=')(?:NETWORKDB|CLUSTER)_[A-Z_]+(?=')/g))];
  useEnvironment(t, Object.fromEntries(names.map((name) => [name, 'x'])));
  const named = ignoredVariables('it', {}).map((text) => /ignores (\w+)/.exec(text)?.[1]);
  assert.deepEqual(new Set(named), new Set(names));
});
