import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { test } from 'node:test';

import { splitSeeds } from '../../../src/coordination/discovery/written-seeds.ts';
import { env } from '../../../src/coordination/discovery/index.ts';
import type { EtcdOptions } from '../../../src/coordination/etcd/index.ts';
import { etcd, parseDiscoveryOptions } from '../../../src/coordination/etcd/index.ts';
import type { ConfigError } from '../../../src/index.ts';
import { Asking } from '../../../testkit/peers/seeker.ts';
import { slow } from '../../support/slow.ts';

/** Returns the configuration problems as `path: rule`. */
function problemsOf(run: () => unknown): string[] {
  try {
    run();
  } catch (error) {
    const { code, problems, message } = error as ConfigError;
    assert.equal(code, 'ERR_CONFIG_INVALID');
    assert.doesNotMatch(message, /geheim/, 'the error leaks the password');
    return problems.map(({ path, rule }) => `${path}: ${rule}`);
  }
  return [];
}

test("Docker's options are read as its daemon reads them", () => {
  const cases: [Record<string, string>, number, number][] = [
    [{}, 20, 60],
    [{ 'discovery.heartbeat': '+10' }, 10, 30],
    [{ 'discovery.heartbeat': '010', 'discovery.ttl': '11' }, 10, 11],
    [{ 'discovery.ttl': '10' }, 3, 10],
    [{ 'discovery.ttl': '3', 'kv.path': 'x' }, 1, 3],
  ];
  for (const [options, heartbeat, ttl] of cases) {
    const expected = { heartbeatMs: heartbeat * 1_000, ttlMs: ttl * 1_000 };
    assert.deepEqual(parseDiscoveryOptions(options), expected, JSON.stringify(options));
  }
  for (const text of ['', ' ', '1e3', '0x10', '10s', '1.5', '0', '-5', ' 10']) {
    const options = { 'discovery.heartbeat': text };
    assert.equal(problemsOf(() => parseDiscoveryOptions(options)).length, 1, text);
  }
  for (const options of [
    { 'discovery.ttl': '1' },
    { 'discovery.ttl': '2' },
    { 'discovery.heartbeat': '10', 'discovery.ttl': '10' },
  ]) {
    assert.match(problemsOf(() => parseDiscoveryOptions(options))[0] ?? '', /^discovery\.ttl: /);
  }
  const wrong = { 'discovery.hartbeat': '10', 'discovery.ttl': 'x' };
  const found = problemsOf(() => parseDiscoveryOptions(wrong));
  assert.match(found.join('\n'), /^discovery\.hartbeat: .*\ndiscovery\.ttl: whole seconds/);
});

test('the ttl must exceed the heartbeat, and each defaults from the other', () => {
  const store = etcd('http://127.0.0.1:2379');
  assert.deepEqual(
    problemsOf(() => store.seeds({ heartbeatMs: 5_000, ttlMs: 5_000 })),
    ['ttlMs: above heartbeatMs, which is 5000'],
  );
  assert.equal(problemsOf(() => store.seeds({ ttlMs: 10_000 })).length, 0);
  assert.equal(problemsOf(() => store.seeds({ ttlMs: 20_000, heartbeatMs: 0 })).length, 1);
  assert.equal(problemsOf(() => store.seeds({ ttlMs: Infinity, heartbeatMs: 1_000 })).length, 1);
  for (const wrong of [{ ttlMs: Infinity }, { ttlMs: NaN }, { heartbeatMs: NaN }]) {
    const paths = problemsOf(() => store.seeds(wrong)).map((problem) => problem.split(':')[0]);
    assert.deepEqual(paths, Object.keys(wrong));
  }
  assert.throws(() => store.seeds({ ttl: 5 } as never), { code: 'ERR_ARGUMENT_INVALID' });
  assert.throws(() => store.lead('jobs'), { message: /join with seeds\(\) of this store first/ });
});

// @shows etcd-1
test('invalid store options are rejected immediately, without showing secrets', () => {
  const secret = { user: 'root', password: 'geheim' };
  const cases: [string | string[], EtcdOptions, RegExp][] = [
    ['127.0.0.1:2379', {}, /^url\[0\]: http/],
    ['http://root:geheim@127.0.0.1:2379', {}, /^url\[0\]: http/],
    ['http://127.0.0.1:2379/v3', {}, /^url\[0\]: http/],
    [[], {}, /^url: one URL or more/],
    ['http://10.0.0.1:2379', secret, /^url: https: where a password/],
    ['http://127.0.0.1:2379', { password: 'geheim' }, /^user: given with a password/],
    ['http://127.0.0.1:2379', { prefix: 'shop' }, /^prefix: text that ends with a slash/],
    ['http://127.0.0.1:2379', { pasword: 'geheim' } as never, /^pasword: one of/],
    ['http://127.0.0.1:2379', { ca: 'geheim' }, /^url: https: where certificates are given/],
    ['https://127.0.0.1:2379', { ca: 'geheim' }, /^ca: a certificate in PEM/],
    ['https://127.0.0.1:2379', { cert: 'geheim', key: 'geheim' }, /^cert, key: a certificate and/],
    ['https://127.0.0.1:2379', { cert: 'x' }, /^key: given, since cert and key go together/],
  ];
  for (const [url, options, problem] of cases) {
    assert.match(problemsOf(() => etcd(url, options)).join('\n'), problem, String(url));
  }
  assert.deepEqual(
    problemsOf(() => etcd('http://localhost:2379', secret)),
    [],
  );
  assert.deepEqual(
    problemsOf(() => etcd('https://etcd.internal', secret)),
    [],
  );
});

test('an invalid etcd URL in a variable is rejected with the reason but not the password', async () => {
  const cases: [string, RegExp][] = [
    ['etcd:127.0.0.1', /etcd:http:\/\/host:port.*a string of 9 characters/],
    ['etcd:localhost:2379', /etcd:http:\/\/host:port/],
    ['etcd:root:geheim@localhost:2379', /etcd:http:\/\/host:port/],
    ['root:geheim@localhost:2379', /NETWORKDB_TEST_ETCD: .*a string of/],
    ['etcd:http://root:geheim%@127.0.0.1:2379', /% .*is written as %25 .*string/],
    ['etcd:http://127.0.0.1:2379?discovery.hartbeat=5', /discovery\.hartbeat/],
    ['etcd:http://127.0.0.1:2379?ttl=5', /ttl/],
    ['etcd:http://127.0.0.1:2379?discovery.ttl=1', /discovery\.ttl/],
    ['etcd:http://root:geheim@10.0.0.1:2379', /https: where a password/],
    ['etcd:https://127.0.0.1?kv.cacertfile=/no/such.pem', /there is no file \/no\/such\.pem/],
  ];
  for (const [text, message] of cases) {
    process.env['NETWORKDB_TEST_ETCD'] = text;
    const error = await new Asking(env('NETWORKDB_TEST_ETCD')).next().catch((e: unknown) => e);
    assert.match(String(error), message);
    assert.doesNotMatch(String(error), /geheim/);
  }
  process.env['NETWORKDB_TEST_ETCD'] = '10.0.0.1,http://root:geheim@10.0.0.1:2379';
  const asking = new Asking(env('NETWORKDB_TEST_ETCD'));
  assert.deepEqual(await asking.next(), ['10.0.0.1']);
  assert.match(asking.warnings.join(), /line 1: a URL is not an address/);
});

// @shows etcd-1
slow('no part of a password is shown or taken for a host, whatever signs it holds', async () => {
  for (const sign of ['/', ',', ';', ' ', '?', '#', '@', '\\', ',x,', '@x,', '?x=']) {
    for (const [head, scheme] of [
      ['geheim', 'http://'],
      ['4711', 'http://'],
      ['geheim', ''],
    ] as const) {
      // The host is not this machine, so plain HTTP with a password is refused before any dial.
      const url = `${scheme}root:${head}${sign}geheim@etcd.invalid:2379`;
      const told: unknown[] = [];
      assert.throws(
        () => etcd(url),
        (error) => told.push(error) > 0,
      );
      for (const text of [url, `etcd:${url}`]) {
        process.env['NETWORKDB_TEST_ETCD'] = text;
        const asking = new Asking(env('NETWORKDB_TEST_ETCD'));
        await assert.rejects(asking.next(), (error) => told.push(error, asking.warnings) > 0, text);
      }
      assert.doesNotMatch(
        inspect(told, { depth: 6 }).replace(/^ +at .*/gm, ''),
        /geheim|4711/,
        url,
      );
    }
  }
});

test('a comma in a password does not split its URL', () => {
  const entries = [
    '10.0.0.1:7946',
    'etcd:https://a:b,c;d@e1',
    'etcd:https://e2:1',
    'etcd:https://a:b@e3',
    'web',
  ];
  assert.deepEqual(
    splitSeeds(entries.join()).map(({ text }) => text),
    entries,
  );
});
