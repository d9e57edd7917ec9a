import assert from 'node:assert/strict';
import { test } from 'node:test';

import { isVirtualNetwork } from '../../../src/runtime/node/virtual-networks.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';

/** Starts a member on a machine with these interfaces. `routed` has the default route, if the system tells. */
async function choiceAmong(cards: Record<string, string>, routed = ''): Promise<string> {
  const cluster = new MemberCluster();
  const interfaces = Object.entries(cards).map(([name, cidr]) => {
    const [host = '', bits] = cidr.split('/');
    const kind = { isVirtual: isVirtualNetwork(name), hasDefaultRoute: name === routed };
    return { host, prefixBits: Number(bits), isInternal: false, ...kind };
  });
  const { host } = interfaces[0]!;
  const runtime = createMemoryRuntime({ network: cluster.network, host, seed: 1 });
  const transport = cluster.network.transport({ host, interfaces });
  const { member } = await cluster.spawn({
    bindAddress: '0.0.0.0',
    runtime: { ...runtime, transport },
  });
  cluster.runFor(100);
  const isGuess = 'warnings.WARN_ADVERTISE_GUESSED' in member.stats().counters;
  const choice = `${member.localMember.host}${isGuess ? ', a guess' : ''}`;
  await cluster.close();
  return choice;
}

const WIFI = '192.168.1.23/24';

test('the real network wins over the bridges of containers and virtual machines, without a routing table', async () => {
  const bridges = [
    'docker0',
    'br-0123456789ab',
    'virbr0',
    'cilium_host',
    'vxlan.calico',
    'kube-ipvs0',
    'bridge100',
    'vmnet8',
    'vboxnet0',
    'vnic0',
  ];
  bridges.push('vEthernet (WSL (Hyper-V firewall))', 'vEthernet (Default Switch)');
  bridges.push('VirtualBox Host-Only Network', 'VMware Network Adapter VMnet8');
  for (const name of bridges) {
    assert.equal(await choiceAmong({ [name]: '10.211.55.2/16', en0: WIFI }), '192.168.1.23', name);
  }
  const external = { 'vEthernet (External)': WIFI, 'vEthernet (WSL)': '172.28.16.1/20' };
  assert.equal(await choiceAmong(external), '192.168.1.23');
});

test('a public address wins over a bridge, and a bridge over loopback', async () => {
  assert.equal(
    await choiceAmong({ docker0: '172.17.0.1/16', eth0: '8.1.2.3/24' }, 'eth0'),
    '8.1.2.3',
  );
  assert.equal(await choiceAmong({ lo: '127.0.0.1/8', docker0: '172.17.0.1/16' }), '172.17.0.1');
});

test('a choice among several networks is called a guess, unless the system names the default route', async () => {
  const cards = { machines: '172.28.16.1/20', wifi: WIFI };
  assert.equal(await choiceAmong(cards), '192.168.1.23, a guess');
  assert.equal(await choiceAmong(cards, 'machines'), '172.28.16.1');
});
