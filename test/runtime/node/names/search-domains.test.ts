// An outage of the zone behind a short name. The system, its resolv.conf and DNS are fakes, so no query leaves the process.
import assert from 'node:assert/strict';
import dns from 'node:dns';
import files from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import type { GossipError } from '../../../../src/runtime/index.ts';
import { isOutage } from '../../../../src/runtime/index.ts';
import { nodeResolver } from '../../../../src/runtime/node/index.ts';
import { nodeServices } from '../../../../src/runtime/node/names/srv.ts';

const RESOLV_CONF = 'search prod.svc.internal svc.internal\noptions ndots:5\n';

function failure(code: string): Error {
  return Object.assign(new Error(code), { code });
}

/**
 * Fakes a system that knows no name, as it says when the last name that it tries does not exist.
 *
 * @param zone - the records or the error code of each name that the name server knows
 */
function fakeDns(
  t: TestContext,
  zone: Readonly<Record<string, string | readonly object[] | readonly string[]>>,
  { reported = 'ENOTFOUND', resolvConf = RESOLV_CONF } = {},
): void {
  const answer = async (name: string): Promise<readonly unknown[]> => {
    const found = zone[name] ?? 'ENOTFOUND';
    return typeof found === 'string' ? Promise.reject(failure(found)) : found;
  };
  t.mock.method(dns, 'lookup', (_: string, __: object, done: (error: Error) => void) => {
    setImmediate(done, failure(reported));
  });
  t.mock.method(dns.promises.Resolver.prototype, 'resolve4', answer);
  t.mock.method(dns.promises.Resolver.prototype, 'resolveSrv', answer);
  t.mock.method(files, 'readFile', async () => resolvConf);
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
}

async function find(host: string): Promise<'outage' | 'unknown' | readonly string[]> {
  return new Promise((done) => {
    nodeResolver().lookup(host, (error, hosts) => {
      done(error === null ? hosts : isOutage(error) ? 'outage' : 'unknown');
    });
  });
}

for (const code of ['EREFUSED', 'ESERVFAIL', 'ETIMEOUT']) {
  test(`${code} for a search domain is an outage, although the system reports an unknown name`, async (t) => {
    fakeDns(t, { 'members.svc.internal': code, '_gossip._tcp.members.prod.svc.internal': code });
    assert.equal(await find('members'), 'outage');
    const services = nodeServices('_gossip._tcp.members', undefined, new AbortController().signal);
    await assert.rejects(services, (error: GossipError) => isOutage(error));
  });
}

test('a name that exists under no search domain is unknown, so that a first start ends', async (t) => {
  fakeDns(t, { 'members.prod.svc.internal': 'ENODATA' });
  assert.equal(await find('members'), 'unknown');
});

test('a later search domain answers while an earlier one fails', async (t) => {
  fakeDns(t, {
    'members.prod.svc.internal': 'ESERVFAIL',
    'members.svc.internal': ['10.0.0.1'],
    '_gossip._tcp.members.svc.internal': [{ name: 'a.internal', port: 7946 }],
  });
  assert.deepEqual(await find('members'), ['10.0.0.1']);
  const { signal } = new AbortController();
  const { records } = await nodeServices('_gossip._tcp.members', undefined, signal);
  assert.deepEqual(records, [{ host: 'a.internal', port: 7946 }]);
});

for (const reported of ['ENOTFOUND', 'EAI_AGAIN']) {
  test(`a short name that fails only bare is unknown, if the system reports ${reported}`, async (t) => {
    fakeDns(t, { members: 'ESERVFAIL' }, { reported });
    assert.equal(await find('members'), 'unknown');
  });
}

for (const [what, name, resolvConf, zone] of [
  ['without a search domain', 'members', 'options ndots:5\n', {}],
  ['if it is asked bare first', 'members', 'search svc.internal\noptions ndots:0\n', {}],
  ['if a search domain fails too', 'members', RESOLV_CONF, { 'members.svc.internal': 'ETIMEOUT' }],
  ['if it has a dot', 'members.example', RESOLV_CONF, {}],
] as const) {
  test(`the failure of a bare name is an outage ${what}`, async (t) => {
    fakeDns(t, { ...zone, [name]: 'ESERVFAIL' }, { reported: 'EAI_AGAIN', resolvConf });
    assert.equal(await find(name), 'outage');
  });
}
