// A flush waits until other members have the local writes.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network, Table } from '../../../../src/networkdb/index.ts';
import { utf8 } from '../../../../src/networkdb/index.ts';
import { DbCluster } from '../../../../testkit/cluster.ts';
import { slow } from '../../../support/slow.ts';
import type { Member } from '../spread/outboxes/members.ts';
import { memberOf, withMembers } from '../spread/outboxes/members.ts';

async function memberlistsOf(count: number) {
  const cluster = new DbCluster();
  const nodes = await cluster.spawnJoinedDbs(count);
  const networks: Network[] = [];
  for (const { db } of nodes) networks.push(await cluster.settle(db.joinNetwork('prod')));
  const tables = networks.map((network): Table<string> => network.table('t', utf8()));
  const [network] = networks;
  const [table] = tables;
  assert.ok(network && table);
  const names = nodes.map(({ db }) => db.name);
  return { cluster, nodes, network, table, tables, names };
}

slow(
  'a flush resolves when all peers have the writes, including deletes and lasting entries',
  async () => {
    const { cluster, network, table, tables, names } = await memberlistsOf(4);
    const lasting = network.table('settings', utf8(), { lifetime: 'network' });
    for (let i = 0; i < 200; i += 1) table.set(`k${i}`, 'x');
    table.delete('k7');
    lasting.set('s', 'y');
    const { holders, missing, tookMs } = await cluster.settle(network.flush());
    assert.deepEqual([...holders].sort(), names.slice(1).sort());
    assert.deepEqual(missing, []);
    assert.ok(tookMs > 0 && tookMs < 1_000, `${tookMs}`);
    for (const each of tables) assert.equal(each.size, 199);
    await cluster.close();
  },
);

slow('a flush reports unreachable members as missing, also on timeout', async () => {
  const { cluster, nodes, network, table, names } = await memberlistsOf(4);
  const [first, , , last] = nodes;
  assert.ok(first && last);
  const hosts = nodes.map(({ host }) => host);
  cluster.network.partition([hosts.slice(0, 3), hosts.slice(3)]);
  table.set('k', 'x');
  const some = await cluster.settle(network.flush({ members: 'majority', majorityOf: 4 }));
  assert.ok(some.holders.length >= 2 && !some.holders.includes(last.db.name));
  const two = await cluster.settle(network.flush({ members: 2 }));
  assert.deepEqual(two.missing, [names[3]]);
  await assert.rejects(cluster.settle(network.flush({ timeoutMs: 200 })), {
    code: 'ERR_TIMEOUT',
    fields: { timeoutMs: 200, holders: two.holders, missing: two.missing },
  });
  await cluster.close();
});

test('a flush rejects on abort, on close and on invalid options', async () => {
  const { cluster, nodes, network } = await memberlistsOf(2);
  const [first] = nodes;
  assert.ok(first);
  const controller = new AbortController();
  const given = assert.rejects(network.flush({ members: 5, signal: controller.signal }), /enough/);
  controller.abort(new Error('enough'));
  await given;
  for (const members of [0, 1.5, 'most' as 'all']) {
    await assert.rejects(network.flush({ members }), { code: 'ERR_ARGUMENT_INVALID' });
  }
  const open = assert.rejects(network.flush({ members: 5 }), { code: 'ERR_CLOSED' });
  await cluster.settle(first.db.close());
  await open;
  await assert.rejects(network.flush(), { code: 'ERR_CLOSED' });
  await cluster.close();
});

test('a flush resolves immediately on a lone node, and rejects after leaving the network', async () => {
  const { cluster, network, table } = await memberlistsOf(1);
  table.set('k', 'x');
  assert.deepEqual(await network.flush(), {
    holders: [],
    missing: [],
    failed: [],
    saved: [],
    tookMs: 0,
  });
  network.leave();
  await assert.rejects(network.flush(), { code: 'ERR_NETWORK_NOT_JOINED' });
  await cluster.close();
});

test('a flush with an invalid timeout or signal rejects and leaves no timer', async () => {
  const { cluster, network } = await memberlistsOf(2);
  const signal = {} as AbortSignal;
  const timeouts = [-1, NaN, Infinity, '5' as never].map((timeoutMs) => ({ timeoutMs }));
  for (const options of [{ signal, timeoutMs: 10 }, ...timeouts, null as never]) {
    await assert.rejects(network.flush(options), { code: 'ERR_ARGUMENT_INVALID' });
    assert.doesNotThrow(() => cluster.runFor(100));
  }
  await cluster.close();
});

slow('a flush names the failed members of its network, also on a member that never met them', () =>
  withMembers(4, async (world, [writer, cutOff, leaver, stayer]) => {
    const failedFor = async ({ lasting, network }: Member): Promise<readonly string[]> => {
      lasting.set('k', `${world.now}`);
      return (await network.flush()).failed;
    };
    leaver.network.leave();
    await world.sleep(1_000);
    const split = (): void => world.partition([[cutOff.node, leaver.node]]);
    split();
    assert.deepEqual(await failedFor(writer), ['n2']);
    const newcomer = await world.spawn({ join: [stayer!.node] });
    split();
    assert.deepEqual(await failedFor(await memberOf(newcomer)), ['n2']);
    world.heal();
    await world.until(() => writer.network.peers().includes('n2'));
    assert.deepEqual(await failedFor(writer), []);
  }),
);

slow(
  "a joiner waits for a member that fell silent right after it had flushed its network's first setting",
  () =>
    withMembers(
      3,
      async (world, [writer, joiner]) => {
        const settingsOf = (it: Network) => it.table('settings', utf8(), { lifetime: 'network' });
        const network = await writer.node.db.joinNetwork('tenant');
        await world.sleep(5_000);
        settingsOf(network).set('ingress', 'deny');
        assert.ok((await network.flush()).tookMs < 10);
        world.partition([[writer.node]]);
        await world.sleep(15_000);
        const joining = joiner.node.db
          .joinNetwork('tenant')
          .then((it) => settingsOf(it).get('ingress'));
        await world.sleep(5_000);
        world.heal();
        assert.equal(await joining, 'deny');
        settingsOf(network).set('ingress', 'log');
        assert.deepEqual((await network.flush()).holders, ['n2']);
      },
      { tables: { copies: 1 } },
    ),
);
