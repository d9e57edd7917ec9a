import assert from 'node:assert/strict';
import { describe, test } from 'node:test';

import {
  AllowedNetworks,
  isAddressBlock,
} from '../../../src/memberlist/config/allowed-networks.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';

describe('allowed networks', () => {
  test('match by family and prefix, and treat mapped addresses as IPv4', () => {
    const mixed = new AllowedNetworks(['10.0.0.0/8', '127.0.0.1/32', 'fd00::/8']);
    const v4 = new AllowedNetworks(['0.0.0.0/0']);
    const all = new AllowedNetworks(null);
    const cases: [AllowedNetworks, string, boolean][] = [
      [mixed, '10.255.0.1', true],
      [mixed, '11.0.0.1', false],
      [mixed, '127.0.0.1', true],
      [mixed, '127.0.0.2', false],
      [mixed, 'fd12::1', true],
      [mixed, 'fe80::1', false],
      [mixed, '::ffff:10.0.0.1', true],
      [v4, '203.0.113.9', true],
      [v4, '::1', false],
      [all, '::1', true],
    ];
    for (const [networks, host, allowed] of cases)
      assert.equal(networks.allows(host), allowed, host);
  });

  test('use CIDR notation', () => {
    for (const good of ['10.0.0.0/8', ' 10.0.0.0/8 ', '::/0', 'fd00::/8']) {
      assert.ok(isAddressBlock(good), good);
    }
    for (const bad of ['10.0.0.0', '10.0.0.0/33', 'x/8', '', 8, null]) {
      assert.ok(!isAddressBlock(bad), String(bad));
    }
  });

  test('exclude members at other addresses, which can still see the cluster', async () => {
    const cluster = new MemberCluster();
    const strict = { allowedNetworks: ['10.0.0.0/24'] };
    const a = await cluster.spawn(strict);
    const b = await cluster.spawn(strict);
    const foreign = await cluster.spawn({}, { host: '10.9.0.1' });
    await cluster.settle(b.member.join([a.host]));
    await cluster.settle(foreign.member.join([a.host]));
    cluster.runFor(5000);
    assert.deepEqual(
      [a, b].map(({ member }) => member.members().map(({ name }) => name)),
      [
        ['n1', 'n2'],
        ['n1', 'n2'],
      ],
    );
    assert.equal(foreign.member.memberCount, 3);
    assert.ok((a.member.stats().counters['claims.refused.admission'] ?? 0) > 0);
    await cluster.close();
  });

  test('reject an empty list or a non-CIDR entry', async () => {
    const cluster = new MemberCluster();
    await assert.rejects(cluster.spawn({ allowedNetworks: [] }), { code: 'ERR_CONFIG_INVALID' });
    await assert.rejects(cluster.spawn({ allowedNetworks: ['10.0.0.1'] }), {
      code: 'ERR_CONFIG_INVALID',
    });
  });
});

describe('the admission delegate', () => {
  test('can reject a member, and is not called for the local node', async () => {
    const cluster = new MemberCluster();
    const asked: string[] = [];
    const delegates = {
      admission: {
        admitMember: ({ name }: { name: string }) => {
          asked.push(name);
          return name !== 'n3';
        },
      },
    };
    const a = await cluster.spawn({}, { delegates });
    const b = await cluster.spawn();
    const c = await cluster.spawn();
    await cluster.settle(b.member.join([a.host]));
    await cluster.settle(c.member.join([a.host]));
    cluster.runFor(2000);
    assert.deepEqual([...new Set(asked)].sort(), ['n2', 'n3']);
    assert.deepEqual(
      a.member.members().map(({ name }) => name),
      ['n1', 'n2'],
    );
    await cluster.close();
  });

  test('fails the join and merges nothing if it rejects the merge on the joiner', async () => {
    const cluster = new MemberCluster();
    const heard: string[][] = [];
    const delegates = {
      admission: {
        admitMerge: (members: readonly { name: string }[]) => {
          heard.push(members.map(({ name }) => name));
          return false;
        },
      },
    };
    const a = await cluster.spawn();
    const b = await cluster.spawn({}, { delegates });
    await assert.rejects(
      cluster.settle(b.member.join([a.host])),
      (error: { cause?: AggregateError }) => {
        const [cause] = (error.cause?.errors ?? []) as { code: string }[];
        return cause?.code === 'ERR_MERGE_REFUSED';
      },
    );
    assert.deepEqual(heard, [['n1']]);
    assert.equal(b.member.memberCount, 1);
    await cluster.close();
  });

  test('rejects the member if it throws, and the failure is counted', async () => {
    const cluster = new MemberCluster();
    let isArmed = false;
    const delegates = {
      admission: {
        admitMember: () => {
          if (isArmed) throw new Error('cannot decide');
          return true;
        },
      },
    };
    const a = await cluster.spawn({}, { delegates });
    isArmed = true;
    const b = await cluster.spawn();
    await cluster.settle(b.member.join([a.host]));
    cluster.runFor(1000);
    assert.equal(a.member.memberCount, 1);
    assert.ok((a.member.stats().counters['hooks.failed'] ?? 0) > 0);
    await cluster.close();
  });
});

test('the ping delegate supplies ack payloads and receives round-trip times of direct probes', async () => {
  const cluster = new MemberCluster();
  const heard: [string, number, string][] = [];
  const a = await cluster.spawn(
    {},
    {
      delegates: {
        ping: {
          onPingComplete: (member, roundTripMs, payload) => {
            heard.push([member.name, roundTripMs, Buffer.from(payload).toString()]);
          },
        },
      },
    },
  );
  const b = await cluster.spawn(
    {},
    { delegates: { ping: { ackPayload: () => Buffer.from('hi') } } },
  );
  await cluster.settle(b.member.join([a.host]));
  cluster.runFor(3000);
  assert.ok(heard.length >= 2);
  assert.deepEqual(heard[0], ['n2', 2, 'hi']);
  await cluster.close();
});
