import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import type { MemberlistConfig, MemberlistOptions } from '../../../src/memberlist/index.ts';
import { resolveMemberlistConfig } from '../../../src/memberlist/index.ts';
import { ConfigError } from '../../../src/runtime/index.ts';

/** Returns the paths of all invalid options. */
function problems(options: unknown): string[] {
  try {
    resolveMemberlistConfig(options as MemberlistOptions);
  } catch (error) {
    if (error instanceof ConfigError) return error.problems.map(({ path }) => path).sort();
    throw error;
  }
  return [];
}

test('each profile has the published numbers', () => {
  const table = {
    lan: [1000, 500, 200, 3, 30_000, 4, 4, 3, 30_000, 10_000],
    wan: [5000, 3000, 500, 4, 60_000, 6, 4, 3, 60_000, 30_000],
    local: [1000, 200, 100, 3, 15_000, 3, 2, 1, 15_000, 1000],
  } as const;
  for (const profile of ['lan', 'wan', 'local'] as const) {
    const { probe, gossip, pushPull, suspicion, limits } = resolveMemberlistConfig({ profile });
    const numbers = [
      probe.intervalMs,
      probe.timeoutMs,
      gossip.intervalMs,
      gossip.nodes,
      pushPull.intervalMs,
      suspicion.mult,
      gossip.retransmitMult,
      probe.indirectChecks,
      gossip.toTheDeadMs,
      limits.streamTimeoutMs,
    ];
    assert.deepEqual(numbers, table[profile], profile);
    assert.equal(suspicion.maxTimeoutMult, 6);
  }
});

test('every option has a default', () => {
  const config = resolveMemberlistConfig({});
  assert.equal(config.nodeName, null);
  assert.equal(config.bindAddress, null);
  assert.equal(config.bindPort, 7946);
  assert.equal(config.wire, 'protobuf');
  assert.equal(config.maxPacketBytes, 1400);
  assert.equal(config.maxDirectPacketBytes, 1400);
  assert.deepEqual(config.encryption, {
    keys: [],
    verifyIncoming: true,
    verifyOutgoing: true,
    keyLogFile: null,
    keyFile: null,
    rotateEveryMs: false,
  });
});

test('overriding one field of a profile leaves the others unchanged', () => {
  const { probe } = resolveMemberlistConfig({ profile: 'wan', probe: { timeoutMs: 2000 } });
  assert.deepEqual([probe.intervalMs, probe.timeoutMs], [5000, 2000]);
});

test('an undefined field keeps its default', () => {
  const options = {
    bindPort: undefined,
    profile: undefined,
    probe: { intervalMs: undefined, timeoutMs: 400 },
    limits: undefined,
  } as unknown as MemberlistOptions;
  const config = resolveMemberlistConfig(options);
  assert.equal(config.bindPort, 7946);
  assert.equal(config.probe.intervalMs, 1000);
  assert.equal(config.probe.timeoutMs, 400);
  assert.equal(config.limits.streamTimeoutMs, 10_000);
});

test('one error lists every problem with its path, value and rule', () => {
  const options = {
    nodeName: '',
    bindAddress: 'somewhere',
    bindPort: 70_000,
    advertiseAddress: '0.0.0.0',
    advertisePort: 0,
    wire: 'morse',
    label: 'x'.repeat(256),
    profile: 'moon',
    probe: { intervalMs: 0, timeoutMs: -1, indirectChecks: 1.5, streamFallback: 'yes' },
    suspicion: { mult: 0, maxTimeoutMult: 0 },
    awareness: { maxMult: 0 },
    gossip: {
      intervalMs: 'often',
      prompt: 2,
      nodes: 0,
      toTheDeadMs: 0,
      retransmitMult: 0,
      maxBytesPerSecond: 1,
    },
    pushPull: { intervalMs: NaN },
    encryption: { keys: [new Uint8Array(31), 'key'], verifyIncoming: 1 },
    limits: { maxMembers: 1 },
  };
  assert.deepEqual(problems(options), [
    'advertiseAddress',
    'advertisePort',
    'awareness.maxMult',
    'bindAddress',
    'bindPort',
    'encryption.keys[0]',
    'encryption.keys[1]',
    'encryption.verifyIncoming',
    'gossip.intervalMs',
    'gossip.maxBytesPerSecond',
    'gossip.nodes',
    'gossip.prompt',
    'gossip.retransmitMult',
    'gossip.toTheDeadMs',
    'label',
    'limits.maxMembers',
    'nodeName',
    'probe.indirectChecks',
    'probe.intervalMs',
    'probe.streamFallback',
    'probe.timeoutMs',
    'profile',
    'pushPull.intervalMs',
    'suspicion.maxTimeoutMult',
    'suspicion.mult',
    'wire',
  ]);
});

test('each invalid value is reported under its own path', () => {
  const cases: [unknown, string][] = [
    ...['a\0b', 'web-1\n', ' web-1', '\ufeffweb-1', 'web\u2028', '\u001b[31mred', ' '].map(
      (nodeName): [unknown, string] => [{ nodeName }, 'nodeName'],
    ),
    [{ nodeName: '\ud800' }, 'nodeName'],
    [{ nodeName: 'ü'.repeat(128) }, 'nodeName'],
    [{ nodeName: 7 }, 'nodeName'],
    [{ bindAddress: 7 }, 'bindAddress'],
    [{ advertiseAddress: null }, 'advertiseAddress'],
    [{ bindAddress: 'fe80::1%eth0' }, 'bindAddress'],
    [{ advertiseAddress: '224.0.0.1' }, 'advertiseAddress'],
    [{ advertiseAddress: 'host.example' }, 'advertiseAddress'],
    [{ maxPacketBytes: 511 }, 'maxPacketBytes'],
    [{ maxPacketBytes: 1400, maxDirectPacketBytes: 1399 }, 'maxDirectPacketBytes'],
    [{ maxDirectPacketBytes: 65_508 }, 'maxDirectPacketBytes'],
    [{ probe: { intervalMs: 500, timeoutMs: 500 } }, 'probe.timeoutMs'],
    [{ probe: { interval: 500 } }, 'probe.interval'],
    [{ probe: null }, 'probe'],
    [{ gossip: [] }, 'gossip'],
    [{ gossip: { intervalMs: 0 } }, 'gossip.intervalMs'],
    [{ encryption: null }, 'encryption'],
    [{ encryption: { keys: [] } }, 'encryption.keys'],
    [{ encryption: {} }, 'encryption.keys'],
    [{ runtime: 3 }, 'runtime'],
    [{ runtime: { bogus: 1 } }, 'runtime.bogus'],
    [{ runtime: { onListenerThrow: 3 } }, 'runtime.onListenerThrow'],
    [{ dns: { tcp: 'yes' } }, 'dns.tcp'],
    [{ dns: { configPath: '' } }, 'dns.configPath'],
    [{ dns: { timeoutMs: 0 } }, 'dns.timeoutMs'],
    [{ dns: { tcpTimeoutMs: 5000 } }, 'dns.tcpTimeoutMs'],
    [{ dns: { dnsConfigPath: '/etc/resolv.conf' } }, 'dns.dnsConfigPath'],
    [{ nodename: 'a' }, 'nodename'],
    [{ limits: { maxStreamMessageBytes: 64 * 1024 * 1024 + 1 } }, 'limits.maxStreamMessageBytes'],
    [null, 'options'],
    ['lan', 'options'],
  ];
  for (const [options, path] of cases) {
    assert.deepEqual(problems(options), [path], JSON.stringify(options));
  }
});

test('the DNS-over-TCP timeout must leave time for the system resolver', () => {
  const { dns } = resolveMemberlistConfig({});
  assert.deepEqual(dns, {
    tcp: true,
    configPath: '/etc/resolv.conf',
    tcpTimeoutMs: 2000,
    timeoutMs: 5000,
    cacheMs: 40_000,
  });
  assert.deepEqual(problems({ dns: { timeoutMs: 1000 } }), ['dns.tcpTimeoutMs']);
  assert.deepEqual(problems({ dns: { timeoutMs: 1000, tcp: false } }), []);
  assert.deepEqual(problems({ dns: { timeoutMs: 1000, tcpFirst: false } }), [], 'its former name');
});

test('a packet must fit the label plus two names as long as the local one', () => {
  const nodeName = 'n'.repeat(180);
  assert.deepEqual(problems({ nodeName, maxPacketBytes: 512 }), []);
  assert.deepEqual(problems({ nodeName, maxPacketBytes: 512, label: 'cluster'.repeat(20) }), [
    'maxPacketBytes',
  ]);
  assert.deepEqual(problems({ nodeName: 'n'.repeat(255), maxPacketBytes: 600 }), [
    'maxPacketBytes',
  ]);
});

test('false disables periodic tasks, and the probe interval no longer limits the timeout', () => {
  const config = resolveMemberlistConfig({
    probe: { intervalMs: false, timeoutMs: 9000 },
    gossip: { intervalMs: false },
    pushPull: { intervalMs: false },
  });
  assert.equal(config.probe.intervalMs, false);
  assert.equal(config.gossip.intervalMs, false);
  assert.equal(config.pushPull.intervalMs, false);
});

test('the config is deeply frozen and shares nothing with the input', () => {
  const key = new Uint8Array(32).fill(1);
  const keys = [key];
  const probe = { timeoutMs: 300 };
  const config = resolveMemberlistConfig({ probe, encryption: { keys } });
  keys.push(key);
  key.fill(2);
  probe.timeoutMs = 1;
  assert.equal(config.encryption.keys.length, 1);
  assert.equal(config.encryption.keys[0]?.[0], 1);
  assert.equal(config.probe.timeoutMs, 300);
  const groups: (keyof MemberlistConfig)[] = [
    'encryption',
    'probe',
    'suspicion',
    'awareness',
    'gossip',
    'pushPull',
    'dns',
    'limits',
  ];
  assert.ok(Object.isFrozen(config));
  assert.ok(Object.isFrozen(config.encryption.keys));
  for (const group of groups) assert.ok(Object.isFrozen(config[group]), group);
});

test('addresses are accepted in any common form and stored in canonical form', () => {
  const config = resolveMemberlistConfig({
    bindAddress: '[0::0]',
    advertiseAddress: '::ffff:10.1.2.3',
  });
  assert.equal(config.bindAddress, '::');
  assert.equal(config.advertiseAddress, '10.1.2.3');
});

test('the page of options names the real default of each tuning option that it lists', () => {
  const sections = readFileSync('docs/reference/options.md', 'utf8').split('\n### ');
  const defaults = new Map(sections.map((it) => [it.split(/\s/, 1)[0], it.split('Default: ')[1]]));
  let checked = 0;
  for (const profile of ['lan', 'wan', 'local'] as const) {
    const { probe, suspicion, awareness, gossip, pushPull, rejoin, dns, limits } =
      resolveMemberlistConfig({ profile });
    const groups = { probe, suspicion, awareness, gossip, pushPull, rejoin, dns, limits };
    for (const [group, options] of Object.entries(groups)) {
      for (const [name, value] of Object.entries(options)) {
        const text = defaults.get(`${group}.${name}`);
        if (text === undefined) continue;
        checked += 1;
        const shown =
          new RegExp(`${profile} (\\d+)`).exec(text)?.[1] ?? /\w+(\.\d+)?/.exec(text)?.[0];
        assert.equal(shown, String(value), `${group}.${name} in ${profile}`);
      }
    }
  }
  assert.ok(checked >= 3 * 10, `${checked} defaults`);
});

test('the default probe timeout follows an interval that is lowered to it or below', () => {
  const timeouts = [2_000, 600, 500, 100].map(
    (intervalMs) => resolveMemberlistConfig({ probe: { intervalMs } }).probe.timeoutMs,
  );
  assert.deepEqual(timeouts, [500, 500, 250, 50]);
});
