import assert from 'node:assert/strict';
import systemDns from 'node:dns';
import { appendFileSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { describe, it } from 'node:test';

import { resolvePorts } from '../../../../src/memberlist/index.ts';
import { resolveNetworkDBConfig } from '../../../../src/networkdb/index.ts';
import type { GossipError } from '../../../../src/runtime/index.ts';
import { nodeResolver } from '../../../../src/runtime/node/index.ts';
import type { NodeResolverOptions } from '../../../../src/runtime/node/index.ts';
import type { Family, SystemLookup } from '../../../../src/runtime/node/names/system-lookup.ts';
import type { Behaviour } from '../../../support/ports/name-server.ts';
import {
  a,
  aaaa,
  answering,
  answerTo,
  HOST,
  NameServer,
  typeOf,
} from '../../../support/ports/name-server.ts';
import { slow } from '../../../support/slow.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';

/*
 * The system resolver takes precedence, and a name server over TCP completes its answer. Both are
 * fakes, so no query leaves the machine.
 */

type Outcome = { readonly error: GossipError | null; readonly hosts: readonly string[] };

/** A system that knows some names, and fails as getaddrinfo does for others. */
function system(known: Readonly<Record<string, readonly string[]>>): SystemLookup {
  return (host, _family, done) => {
    const addresses = known[host];
    setImmediate(() => done(addresses === undefined ? noSuchName() : null, addresses ?? []));
  };
}

function noSuchName(): Error {
  return Object.assign(new Error('getaddrinfo ENOTFOUND'), { code: 'ENOTFOUND' });
}

function tryAgain(): Error {
  return Object.assign(new Error('getaddrinfo EAI_AGAIN'), { code: 'EAI_AGAIN' });
}

function find(host: string, options: NodeResolverOptions): Promise<Outcome> {
  const resolver = nodeResolver({ dnsConfigPath: false, ...options });
  return new Promise((done) => {
    resolver.lookup(host, (error, hosts) => done({ error, hosts }));
  });
}

/** Writes a temporary resolv.conf. */
function configFile(t: TestContext, text: string): string {
  const folder = temporaryFolder(t);
  const path = join(folder, 'resolv.conf');
  writeFileSync(path, text);
  return path;
}

async function serverAt(
  t: TestContext,
  behave: Behaviour,
): Promise<{ server: NameServer; dnsConfigPath: string }> {
  const server = await NameServer.start(t, behave);
  return { server, dnsConfigPath: configFile(t, `nameserver 127.0.0.1:${server.port}\n`) };
}

const THREE = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];

describe("Node's resolver", () => {
  it('returns IP literals in canonical form, asynchronously and without a lookup', async () => {
    const options = { system: () => assert.fail() };
    assert.deepEqual((await find('10.1.2.3', options)).hosts, ['10.1.2.3']);
    assert.deepEqual((await find('[0:0::1]', options)).hosts, ['::1']);
    assert.deepEqual((await find('::ffff:10.1.2.3', options)).hosts, ['10.1.2.3']);
    const told: unknown[] = [];
    nodeResolver().lookup('10.1.2.3', (error) => told.push(error));
    assert.equal(told.length, 0, 'the callback ran synchronously');
  });

  it('finds the local host through the real system', async () => {
    const { error, hosts } = await find('localhost', {});
    assert.equal(error, null);
    assert.ok(hosts.includes('127.0.0.1') || hosts.includes('::1'));
    assert.equal(new Set(hosts).size, hosts.length);
  });

  it('says why a name has no address', async () => {
    const known = { 'printer.local': ['fe80::1%eth0', 'fe80::2'] };
    const cases: [string, RegExp][] = [
      ['', /the name is empty/],
      ['a.b', /ENOTFOUND/],
      ['printer.local', /link-local/],
    ];
    for (const [host, why] of cases) {
      const { error, hosts } = await find(host, { system: system(known) });
      assert.equal(error?.code, 'ERR_NAME_LOOKUP', host);
      assert.equal(error.fields['host'], host);
      assert.match(error.message, why);
      assert.deepEqual(hosts, []);
    }
  });

  it('trusts the system over a name server that disagrees', async (t) => {
    const { server, dnsConfigPath } = await serverAt(t, answering([a('10.9.9.9')], []));
    for (const addresses of [['10.0.0.1'], THREE]) {
      const options = { dnsConfigPath, system: system({ [HOST]: addresses }) };
      assert.deepEqual(await find(HOST, options), { error: null, hosts: addresses });
    }
    assert.deepEqual(server.questions, [`A ${HOST}`], 'a single address is not a truncated answer');
  });

  it('completes a long answer for a short name under its search domain', async (t) => {
    const all = Array.from({ length: 60 }, (_, at) => `10.0.0.${at}`);
    const { dnsConfigPath } = await serverAt(t, (socket, question) => {
      const isKnown = question.questions?.[0]?.name === HOST;
      socket.write(answerTo(question, isKnown ? all.map((each) => a(each)) : []));
    });
    appendFileSync(dnsConfigPath, '\nsearch other.internal cluster.internal\n');
    const options = { dnsConfigPath, system: system({ members: all.slice(0, 48) }) };
    assert.deepEqual((await find('members', options)).hosts, all);
  });

  it('completes a possibly truncated answer, per address family', async (t) => {
    const all = [...THREE, '10.0.0.4'].reverse().map((each) => a(each));
    const { server, dnsConfigPath } = await serverAt(t, answering(all, [aaaa('fd00::9')]));
    const options = { dnsConfigPath, system: system({ [HOST]: [...THREE, 'fd00::1'] }) };
    const { hosts } = await find(HOST, options);
    assert.deepEqual(hosts, [...THREE, 'fd00::1', '10.0.0.4']);
    assert.deepEqual(server.questions, [`A ${HOST}`]);
  });

  it('keeps the system answer if the name server fails in any way', async (t) => {
    const behaviours: Behaviour[] = [
      (socket) => socket.resetAndDestroy(),
      (socket) => socket.write(Buffer.alloc(64, 0xff)),
      () => undefined,
    ];
    const lookup = { system: system({ [HOST]: THREE }), dnsTimeoutMs: 60 };
    for (const behave of behaviours) {
      const { dnsConfigPath } = await serverAt(t, behave);
      assert.deepEqual((await find(HOST, { dnsConfigPath, ...lookup })).hosts, THREE);
    }
    for (const text of ['', 'nameserver nonsense\n']) {
      const dnsConfigPath = configFile(t, text);
      assert.deepEqual((await find(HOST, { dnsConfigPath, ...lookup })).hosts, THREE);
    }
    const missing = { dnsConfigPath: '/no/such/file', ...lookup };
    assert.deepEqual((await find(HOST, missing)).hosts, THREE);
  });

  it('asks a configured name server for names that the system cannot resolve', async (t) => {
    const { dnsConfigPath } = await serverAt(t, answering([a('10.0.0.1')], [aaaa('fd00::1')]));
    const options = { dnsConfigPath, system: system({}) };
    assert.deepEqual((await find(HOST, options)).hosts, ['10.0.0.1', 'fd00::1']);
    const silent: SystemLookup = () => undefined;
    const late = { dnsConfigPath, system: silent, timeoutMs: 1_040, dnsTimeoutMs: 1_000 };
    assert.deepEqual((await find(HOST, late)).hosts, ['10.0.0.1', 'fd00::1']);
  });

  it('uses the IPv4 answer of that server if the IPv6 query fails', async (t) => {
    const withoutV6: Behaviour[] = [
      (socket, question) => socket.write(answerTo(question, [], { responseCode: 2 })),
      () => undefined,
      (socket) => socket.end(),
    ];
    for (const behave of withoutV6) {
      const { dnsConfigPath } = await serverAt(t, (socket, question) => {
        if (typeOf(question) === 'A') socket.end(answerTo(question, [a('10.0.0.1')]));
        else behave(socket, question);
      });
      const options = { dnsConfigPath, system: system({}), dnsTimeoutMs: 200 };
      const { hosts } = await find(HOST, options);
      assert.deepEqual(hosts, ['10.0.0.1'], String(behave));
    }
  });

  it('does not query the name server for dotless or invalid names', async (t) => {
    const { server, dnsConfigPath } = await serverAt(t, answering([a('10.0.0.1')], []));
    for (const host of ['api', 'é.x']) {
      const { error } = await find(host, { dnsConfigPath, system: system({}) });
      assert.equal(error?.code, 'ERR_NAME_LOOKUP');
    }
    assert.equal(server.connections, 0);
  });

  it('follows the dns options of a node and queries no server when TCP is off', async (t) => {
    const { server, dnsConfigPath: configPath } = await serverAt(t, answering([a('10.0.0.1')], []));
    const lookup = t.mock.method(
      systemDns,
      'lookup',
      (_host: string, _options: object, done: (error: Error) => void) => {
        setImmediate(done, noSuchName());
      },
    );
    syncBuiltinESMExports();
    t.after(() => {
      lookup.mock.restore();
      syncBuiltinESMExports();
    });
    const ask = (dns: object): Promise<readonly string[]> => {
      const { memberlist } = resolveNetworkDBConfig({ dns: { configPath, ...dns } });
      const { resolver } = resolvePorts({}, memberlist.dns);
      return new Promise((done) => resolver.lookup(HOST, (_error, hosts) => done(hosts)));
    };
    for (const dns of [{ tcp: false }, { tcpFirst: false }]) {
      const { memberlist } = resolveNetworkDBConfig({ dns });
      assert.equal(memberlist.dns.tcp, false);
      assert.deepEqual(await ask(dns), []);
    }
    assert.equal(server.connections, 0);
    assert.deepEqual(await ask({}), ['10.0.0.1']);
    assert.equal(lookup.mock.callCount(), 3);
  });

  it('leaves time for the system when the TCP timeout is as long as the whole lookup', async (t) => {
    t.mock.timers.enable({ apis: ['setTimeout'] });
    const delayed: SystemLookup = (_host, _family, done) => {
      setTimeout(() => done(null, ['10.0.0.1']), 900);
    };
    const dnsConfigPath = configFile(t, '');
    const found = find(HOST, { dnsConfigPath, system: delayed, timeoutMs: 2_000 });
    t.mock.timers.tick(900);
    assert.deepEqual((await found).hosts, ['10.0.0.1']);
  });
});

describe('the system resolver', () => {
  /** Answers by address family. An omitted family never gets an answer. */
  const answers =
    (by: Partial<Record<Family, Error | readonly string[]>>, asked: Family[] = []): SystemLookup =>
    (_host, family, done) => {
      asked.push(family);
      const answer = by[family];
      if (answer === undefined) return;
      setImmediate(() => {
        if (answer instanceof Error) done(answer, []);
        else done(null, answer);
      });
    };

  it('is asked once for both address families', async () => {
    const asked: Family[] = [];
    const options = { system: answers({ 0: ['10.0.0.1', 'fd00::1'] }, asked) };
    assert.deepEqual((await find(HOST, options)).hosts, ['10.0.0.1', 'fd00::1']);
    assert.deepEqual(asked, [0]);
    const missing: Family[] = [];
    const { error } = await find(HOST, { system: answers({ 0: noSuchName() }, missing) });
    assert.equal(error?.code, 'ERR_NAME_LOOKUP');
    assert.deepEqual(missing, [0]);
  });

  it('returns one family if the query for the other fails', async () => {
    const cases: Partial<Record<Family, Error | readonly string[]>>[] = [
      { 0: tryAgain(), 4: ['10.0.0.1'], 6: tryAgain() },
      { 0: tryAgain(), 4: ['10.0.0.1'] },
      { 0: tryAgain(), 4: tryAgain(), 6: ['fd00::1'] },
    ];
    for (const by of cases) {
      const { hosts } = await find(HOST, { system: answers(by) });
      assert.deepEqual(hosts, by[4] instanceof Error ? ['fd00::1'] : ['10.0.0.1']);
    }
  });

  it('times out if it does not answer', async () => {
    const { error } = await find(HOST, { system: answers({}), timeoutMs: 20 });
    assert.match(error?.message ?? '', /the system did not answer within 20 ms/);
    const failing = answers({ 0: tryAgain(), 4: tryAgain(), 6: tryAgain() });
    assert.match((await find(HOST, { system: failing })).error?.message ?? '', /EAI_AGAIN/);
  });
});

describe('a slow system resolver', () => {
  /** Leaves the system 20 ms at first. The file names no server, so TCP finds nothing at once. */
  const within = (t: TestContext, timeoutMs: number): NodeResolverOptions => {
    return { dnsConfigPath: configFile(t, ''), timeoutMs, dnsTimeoutMs: timeoutMs - 20 };
  };

  it('is still heard after TCP has found nothing, also if it does not know the name', async (t) => {
    const known = system({ [HOST]: ['10.0.0.1'], api: ['10.0.0.2'] });
    const late: SystemLookup = (...question) => void setTimeout(known, 100, ...question);
    const options = { ...within(t, 5_000), system: late };
    assert.deepEqual((await find(HOST, options)).hosts, ['10.0.0.1']);
    assert.deepEqual((await find('api', options)).hosts, ['10.0.0.2']);
    assert.match(String((await find('a.b', options)).error), /ENOTFOUND/);
  });

  slow('gets 3 s more, unless the timeout has been lowered', async (t) => {
    const errorWithin = async (timeoutMs: number): Promise<string> =>
      String((await find(HOST, { ...within(t, timeoutMs), system: () => undefined })).error);
    assert.match(await errorWithin(5_000), /within 3020 ms/);
    assert.match(await errorWithin(4_000), /within 20 ms/);
  });

  it('is heard if it answers while TCP is asked in vain', async (t) => {
    let answer = (): void => undefined;
    const { dnsConfigPath } = await serverAt(t, (socket) => {
      answer();
      socket.end();
    });
    const late: SystemLookup = (_host, _family, done) => {
      answer = () => done(null, ['10.0.0.1']);
    };
    const options = { dnsConfigPath, system: late, timeoutMs: 4_020, dnsTimeoutMs: 4_000 };
    assert.deepEqual(await find(HOST, options), { error: null, hosts: ['10.0.0.1'] });
  });
});
