import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { chooseBindHost } from '../../../src/memberlist/config/choose-address.ts';
import type { Memberlist } from '../../../src/cluster/index.ts';
import type { MemberlistOptions, Warning } from '../../../src/memberlist/index.ts';
import { ConfigError } from '../../../src/cluster/index.ts';
import { resolveMemberlistConfig } from '../../../src/memberlist/index.ts';
import type { InterfaceAddress } from '../../../src/runtime/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { MovingTransport } from '../../support/ports/moving-transport.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/*
 * Bind and advertised addresses. An unreachable member must report the reason.
 */

/** Returns the validation error message, or an empty string for valid options. */
function problem(options: MemberlistOptions): string {
  try {
    resolveMemberlistConfig(options);
    return '';
  } catch (error) {
    assert.ok(error instanceof ConfigError);
    return error.message;
  }
}

function interfaces(...hosts: string[]): InterfaceAddress[] {
  return hosts.map((host) => ({ host, prefixBits: 24, isInternal: false }));
}

describe('the advertised address', () => {
  it('must be in an address family that the member listens on', () => {
    const refused: [string, string][] = [
      ['127.0.0.1', '::1'],
      ['0.0.0.0', 'fd00::1'],
      ['fd00::1', '10.0.0.1'],
    ];
    for (const [bindAddress, advertiseAddress] of refused) {
      const text = problem({ bindAddress, advertiseAddress });
      assert.match(text, /advertiseAddress: must be an IPv[46] address.*bindAddress '::'/);
    }
    for (const advertiseAddress of ['10.0.0.1', 'fd00::1']) {
      assert.equal(problem({ advertiseAddress }), '');
      assert.equal(problem({ bindAddress: '::', advertiseAddress }), '');
    }
  });

  it('determines the default bind address', async () => {
    assert.equal(chooseBindHost('fd00::1', interfaces('10.0.0.1')), '::');
    assert.equal(chooseBindHost('10.0.0.1', interfaces('fd00::1')), '0.0.0.0');
    const cluster = new MemberCluster();
    const options = { bindAddress: undefined } as unknown as { bindAddress: string };
    const a = await cluster.spawn({ ...options, advertiseAddress: 'fd00::1' }, { host: 'fd00::1' });
    const b = await cluster.spawn({ bindAddress: '::' }, { host: 'fd00::2' });
    assert.equal(await cluster.settle(b.member.join(['[fd00::1]:7946'])), 1);
    assert.equal(a.member.memberCount, 2);
    await cluster.close();
  });

  it('is detected on an IPv6-only machine', async () => {
    const cluster = new MemberCluster();
    const options = { bindAddress: undefined } as unknown as { bindAddress: string };
    const { member } = await cluster.spawn(options, { host: 'fd00::7' });
    const warnings: string[] = [];
    member.on('warning', ({ code }) => warnings.push(code));
    cluster.runFor(1);
    assert.equal(member.localMember.host, 'fd00::7');
    assert.deepEqual(warnings, []);
    await cluster.close();
    assert.equal(chooseBindHost(null, interfaces('fd00::7', 'fe80::7', '127.0.0.1')), '::');
    assert.equal(chooseBindHost(null, interfaces('fd00::7', '10.0.0.7')), '0.0.0.0');
    assert.equal(chooseBindHost(null, interfaces('fe80::7', '127.0.0.1')), '0.0.0.0');
  });
});

describe('a link-local IPv6 address', () => {
  it('is rejected with an explanation by options, join and ping', async () => {
    const why = /link-local IPv6 address is not reachable/;
    const cluster = new MemberCluster();
    const { member } = await cluster.spawn();
    for (const host of ['fe80::1%eth0', 'fe80::1']) {
      assert.match(problem({ bindAddress: host }), why);
      assert.match(problem({ advertiseAddress: host }), why);
      for (const target of [host, `[${host}]:7946`, `web/[${host}]:7946`, { host }]) {
        await assert.rejects(member.join([target]), why);
      }
      await assert.rejects(member.ping({ host, port: 7946 }), why);
    }
    await cluster.close();
  });

  it('is never chosen', async () => {
    const cluster = new MemberCluster();
    const { member } = await cluster.spawn({ bindAddress: '::' }, { host: 'fe80::7' });
    assert.equal(member.localMember.host, '::1');
    await cluster.close();
  });
});

describe('a machine whose address changes', () => {
  const bridge = { host: '172.17.0.1', prefixBits: 16, isInternal: false };
  const loopback = { host: '127.0.0.1', prefixBits: 8, isInternal: true };

  /** A cluster of four, one of them on a machine that can move. */
  async function start(options: MemberlistOptions = {}): Promise<{
    cluster: MemberCluster;
    moving: MovingTransport;
    member: Memberlist;
    warnings: Warning[];
  }> {
    const cluster = new MemberCluster();
    const others = await cluster.spawnJoined(3);
    const host = '10.0.1.1';
    const runtime = createMemoryRuntime({ network: cluster.network, host, seed: 9 });
    const card = { host, prefixBits: 24, isInternal: false, hasDefaultRoute: true };
    const first = cluster.network.transport({ host, interfaces: [card, bridge, loopback] });
    const moving = new MovingTransport(first);
    const { member } = await cluster.spawn({
      nodeName: 'laptop',
      bindAddress: '0.0.0.0',
      runtime: { ...runtime, transport: moving },
      ...options,
    });
    const warnings: Warning[] = [];
    member.on('warning', (warning) => {
      if (warning.code === 'WARN_ADDRESS_CHANGED') warnings.push(warning);
    });
    await cluster.settle(member.join([others[0]!.host]));
    cluster.runFor(5_000);
    assert.equal(member.localMember.host, host);
    return { cluster, moving, member, warnings };
  }

  slow('advertises its new address, and never falls back to a container bridge', async () => {
    const { cluster, moving, member, warnings } = await start();
    moving.unplug([bridge, loopback]);
    cluster.runFor(3_000);
    assert.equal(member.localMember.host, '10.0.1.1');
    const card = { host: '10.0.2.2', prefixBits: 24, isInternal: false, hasDefaultRoute: true };
    const next = cluster.network.transport({
      host: card.host,
      interfaces: [card, bridge, loopback],
    });
    moving.plugIn(next, () => undefined);
    const knows = ({ member: other }: MemberNode): boolean => {
      const known = other.member('laptop');
      return known?.host === card.host && known.state === 'alive';
    };
    assert.ok(cluster.runUntil(() => cluster.nodes.slice(0, 3).every(knows), 10_000));
    cluster.runFor(60_000);
    assert.ok(cluster.nodes.slice(0, 3).every(knows));
    assert.deepEqual(
      warnings.map(({ fields }) => fields),
      [{ former: '10.0.1.1', host: card.host }],
    );
    await cluster.close();
  });

  for (const later of ['192.168.1.23', '10.7.0.5']) {
    it(`returns from a bridge to Wi-Fi at ${later}, if the system names no default route`, async () => {
      const cluster = new MemberCluster();
      const [wifi, machines, back] = ['192.168.1.23', '192.168.56.1', later].map((host) => {
        return { host, prefixBits: 24, isInternal: false };
      });
      const { host } = wifi!;
      const runtime = createMemoryRuntime({ network: cluster.network, host, seed: 9 });
      const transport = cluster.network.transport({ host });
      let interfaces = [wifi!, machines!];
      transport.interfaceAddresses = () => interfaces;
      const { member } = await cluster.spawn({
        bindAddress: '0.0.0.0',
        runtime: { ...runtime, transport },
      });
      interfaces = [machines!];
      await cluster.settle(member.join([]));
      cluster.runFor(60_000);
      assert.equal(member.localMember.host, machines!.host);
      interfaces = [back!, machines!];
      cluster.runFor(5_000);
      assert.equal(member.localMember.host, later);
      await cluster.close();
    });
  }

  it('warns that it needs a restart if the address was configured', async () => {
    const { cluster, moving, member, warnings } = await start({ advertiseAddress: '10.0.1.1' });
    moving.unplug([{ ...bridge, host: '10.0.2.2' }]);
    cluster.runFor(10_000);
    assert.equal(member.localMember.host, '10.0.1.1');
    assert.equal(warnings.length, 1);
    assert.match(warnings[0]!.message, /restart it with .*advertiseAddress.*10\.0\.2\.2/);
    await cluster.close();
  });

  it('does not warn if the advertised address is forwarded from elsewhere', async () => {
    const cluster = new MemberCluster();
    const { member } = await cluster.spawn({ advertiseAddress: '10.9.9.9' });
    await cluster.spawn();
    const warnings: string[] = [];
    member.on('warning', ({ code }) => warnings.push(code));
    await cluster.settle(member.join([cluster.nodes[1]!.host]));
    cluster.runFor(10_000);
    assert.ok(!warnings.includes('WARN_ADDRESS_CHANGED'));
    await cluster.close();
  });
});
