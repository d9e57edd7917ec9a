import assert from 'node:assert/strict';
import { networkInterfaces } from 'node:os';
import { test } from 'node:test';

import type { MemberlistOptions, Warning } from '../../../src/memberlist/index.ts';
import { Memberlist } from '../../../src/cluster/index.ts';
import { selectHost } from '../../../src/memberlist/config/select-address.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';

const CARDS = [
  ['lo', '127.0.0.1', 8],
  ['eth0', '172.18.0.3', 16],
  ['eth1', 'fe80::7', 64],
  ['eth1', 'fd00::7', 64],
  ['eth1', '10.0.1.7', 24],
  ['eth1.100', '10.0.2.7', 24],
  ['Ethernet 2', 'fd01::7', 64],
  ['Ethernet 2', 'fe80::8', 64],
  ['tailscale0', '100.64.0.9', 32],
] as const;

/** Starts a member on a machine with the addresses of `CARDS`. */
async function start(options: MemberlistOptions) {
  const cluster = new MemberCluster();
  const interfaces = CARDS.map(([name, host, prefixBits]) => {
    return { name, host, prefixBits, isInternal: name === 'lo' };
  });
  const host = '10.0.1.7';
  const runtime = createMemoryRuntime({ network: cluster.network, host, seed: 1 });
  const transport = cluster.network.transport({ host, interfaces });
  const member = await cluster.settle(
    Memberlist.create({ ...options, runtime: { ...runtime, transport } }),
  );
  const warnings: Warning[] = [];
  member.on('warning', (warning) => warnings.push(warning));
  cluster.runFor(100);
  const advertised = member.localMember.host;
  await cluster.settle(member.close());
  return { advertised, warnings };
}

test('a subnet or an interface selects the address that the machine has there', async () => {
  for (const [advertiseAddress, expected] of [
    ['10.0.1.0/24', '10.0.1.7'],
    ['172.16.0.0/12', '172.18.0.3'],
    ['10.0.2.99/24', '10.0.2.7'],
    ['fd00::/16', 'fd00::7'],
    ['eth1', '10.0.1.7'],
    ['eth1.100', '10.0.2.7'],
    ['Ethernet 2', 'fd01::7'],
  ] as const) {
    assert.deepEqual(await start({ advertiseAddress }), { advertised: expected, warnings: [] });
  }
  const bound = await start({ advertiseAddress: '10.0.0.0/8', bindAddress: '10.0.1.7' });
  assert.equal(bound.advertised, '10.0.1.7');
});

test("if none or several match, the error lists the machine's addresses", async () => {
  for (const [options, problem] of [
    [{ advertiseAddress: '10.0.0.0/8' }, '10.0.1.7 and 10.0.2.7 match'],
    [{ advertiseAddress: '192.168.0.0/16' }, 'none matches'],
    [{ advertiseAddress: 'fe80::/10' }, 'none matches'],
    [{ advertiseAddress: 'eth9' }, 'none matches'],
    [{ advertiseAddress: 'fd00::/16', bindAddress: '0.0.0.0' }, 'listens on none that matches'],
    [{ advertiseAddress: 'eth0', bindAddress: '10.0.1.7' }, 'listens on none that matches'],
  ] as const) {
    const message = new RegExp(
      `advertiseAddress: .*${problem}; this machine has .*172.18.0.3/16 on eth0, fd00::7/64 on eth1`,
    );
    await assert.rejects(start(options), { code: 'ERR_CONFIG_INVALID', message });
  }
});

test("a floating address loses to the machine's own, and a tunnel's address does not", () => {
  const cards = [
    ['eth0', '10.8.0.100', 32],
    ['eth0', '203.0.113.7', 32],
    ['eth0', '10.8.0.2', 24],
    ['eth0:vip', '10.8.0.101', 32],
    ['eth1', 'fd00::100', 128],
    ['eth1', 'fd00::2', 64],
    ['wg0', '10.64.0.7', 32],
    ['wg0', 'fd64::7', 64],
  ] as const;
  const interfaces = cards.map(([name, host, prefixBits]) => ({
    name,
    host,
    prefixBits,
    isInternal: false,
  }));
  const select = (value: string, bindAddress: string | null = null): string =>
    selectHost(value, bindAddress, interfaces, { path: 'advertiseAddress', value });
  for (const [selector, expected] of [
    ['eth0', '10.8.0.2'],
    ['10.8.0.0/24', '10.8.0.2'],
    ['eth1', 'fd00::2'],
    ['wg0', '10.64.0.7'],
    ['eth0:vip', '10.8.0.101'],
    ['10.8.0.100/32', '10.8.0.100'],
  ] as const)
    assert.equal(select(selector), expected, selector);
  assert.equal(select('eth0', '10.8.0.100'), '10.8.0.100');
  assert.throws(() => select('10.0.0.0/8'), /but 10.8.0.2 and 10.64.0.7 match/);
});

test('the warning of a guess suggests values that select the other addresses', async () => {
  const [{ code, fields, message } = assert.fail()] = (await start({})).warnings;
  assert.equal(code, 'WARN_ADVERTISE_GUESSED');
  assert.deepEqual(fields['others'], ['10.0.1.7', '10.0.2.7', '100.64.0.9']);
  assert.deepEqual(fields['subnets'], ['10.0.1.0/24', '10.0.2.0/24', 'tailscale0']);
  assert.match(message, /10\.0\.1\.0\/24/);
});

test("an interface has the system's name for it", async () => {
  const [advertiseAddress] =
    Object.entries(networkInterfaces()).find(([, all]) =>
      all?.some(({ address }) => address === '127.0.0.1'),
    ) ?? assert.fail('no loopback');
  const member = await Memberlist.create({
    advertiseAddress,
    bindAddress: '127.0.0.1',
    bindPort: 0,
  });
  const { host } = member.localMember;
  await member.close();
  assert.equal(host, '127.0.0.1');
});
