import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Warning } from '../../../src/index.ts';
import { Etcd } from '../../../src/coordination/etcd/etcd.ts';
import type { HeartbeatOptions } from '../../../src/coordination/etcd/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { FakeEtcd } from '../../../testkit/peers/fake-etcd.ts';
import { slow } from '../../support/slow.ts';

/*
 * Tests nodes against a fake etcd in virtual time. test/coordination/etcd/with-etcd/ uses a real one.
 */

function storeOf(fake: FakeEtcd, { runtime }: SimNode, problems: unknown[] = []): Etcd {
  const { clock, random } = runtime;
  return new Etcd({
    ...{ clock, random, rpc: fake.connect(), prefix: 'networkdb/' },
    today: () => Date.UTC(2026, 0, 1) + clock.now(),
    onProblem: (error) => problems.push(error),
  });
}

async function spawn(world: World, fake: FakeEtcd, options: HeartbeatOptions = {}) {
  const node = await world.spawn({ join: false });
  const warnings: Warning[] = [];
  node.db.on('warning', (warning) => warnings.push(warning));
  const store = storeOf(fake, node);
  await node.db.join(store.seeds(options));
  return { node, store, warnings };
}

test('five nodes that start together find each other within 2 s', async () => {
  await simulate({}, async (world) => {
    const fake = new FakeEtcd(world.network.clock);
    await Promise.all(Array.from({ length: 5 }, () => spawn(world, fake)));
    await world.until(() => world.hasOneView(), { withinMs: 2_000 });
    assert.equal(fake.get('networkdb/live/n1'), '10.0.0.1:7946');
  });
});

slow(
  'heartbeats write nothing; a node is deregistered on leave, or a ttl after a crash',
  async () => {
    await simulate({}, async (world) => {
      const fake = new FakeEtcd(world.network.clock);
      const options = { heartbeatMs: 10_000, ttlMs: 30_000 };
      const [first, second, third] = [
        await spawn(world, fake, options),
        await spawn(world, fake, options),
        await spawn(world, fake, options),
      ];
      await world.sleep(1_000);
      fake.calls.length = 0;
      await world.sleep(20_000);
      assert.deepEqual(new Set(fake.calls), new Set(['leaseKeepAlive']));
      assert.ok(fake.calls.length >= 6 && fake.calls.length <= 9, String(fake.calls.length));

      await second.node.db.leave();
      assert.equal(fake.get('networkdb/live/n2'), null);
      third.node.crash();
      await world.sleep(15_000);
      assert.notEqual(fake.get('networkdb/live/n3'), null);
      await world.sleep(16_000);
      assert.equal(fake.get('networkdb/live/n3'), null);

      const list = await first.store.nodes();
      assert.deepEqual(
        [...list].map(({ name, status }) => `${name} ${status}`),
        ['n1 up', 'n2 down', 'n3 down'],
      );
      assert.equal(
        await first.store.forget('n1'),
        false,
        'forget() should refuse a node that is up',
      );
      assert.equal(await first.store.forget('n2'), true);
      assert.equal(
        await first.store.forget('n2'),
        false,
        'forget() should return false for an unlisted node',
      );
      assert.equal((await first.store.nodes()).length, 2);
    });
  },
);

slow(
  'the cluster survives an etcd outage, and nodes register again even if etcd lost its data',
  async () => {
    await simulate({}, async (world) => {
      const fake = new FakeEtcd(world.network.clock);
      const nodes = [await spawn(world, fake), await spawn(world, fake)];
      await world.until(() => world.hasOneView());
      fake.isAway = true;
      fake.wake();
      await world.sleep(120_000);
      assert.ok(world.hasOneView());
      for (const { warnings } of nodes) {
        const [warning] = warnings;
        assert.equal(warning?.code, 'WARN_SEEDS');
        assert.match(warning.message, /etcd is away; the cluster keeps running without etcd/);
        assert.ok(warnings.length <= 3, 'expected at most one warning a minute');
      }
      fake.wipe();
      fake.isAway = false;
      const isBack = (): boolean =>
        ['n1', 'n2'].every((name) => fake.get(`networkdb/live/${name}`));
      await world.until(isBack, { withinMs: 10_000, what: 'both are registered' });
      const late = await spawn(world, fake);
      await world.until(() => world.hasOneView(), { withinMs: 2_000 });
      assert.equal(late.node.db.members().length, 3);
    });
  },
);

test('a node starts while etcd is down, and finds the others when it is back', async () => {
  await simulate({}, async (world) => {
    const fake = new FakeEtcd(world.network.clock);
    fake.isAway = true;
    const since = world.now;
    await Promise.all([spawn(world, fake), spawn(world, fake)]);
    assert.equal(world.now - since, 5_000);
    fake.isAway = false;
    await world.until(() => world.hasOneView(), { withinMs: 15_000 });
  });
});

test('a ttl too short to survive a lost heartbeat causes a warning', async () => {
  await simulate({}, async (world) => {
    const fake = new FakeEtcd(world.network.clock);
    const { warnings } = await spawn(world, fake, { heartbeatMs: 10_000, ttlMs: 15_000 });
    assert.match(warnings[0]?.message ?? '', /a ttl of 15000 ms expires after one lost heartbeat/);
  });
});

test('a deleted key is restored within a ttl', async () => {
  await simulate({}, async (world) => {
    const fake = new FakeEtcd(world.network.clock);
    await spawn(world, fake, { ttlMs: 6_000 });
    await world.sleep(1_000);
    for (const key of ['networkdb/live/n1', 'networkdb/nodes/n1']) fake.delete(key);
    await world.sleep(9_000);
    assert.notEqual(fake.get('networkdb/live/n1'), null);
    assert.notEqual(fake.get('networkdb/nodes/n1'), null);
  });
});

test('an invalid record is reported and does not hide the others', async () => {
  await simulate({}, async (world) => {
    const fake = new FakeEtcd(world.network.clock);
    fake.put('networkdb/live/backup', 'see the wiki');
    fake.put('networkdb/nodes/backup', '{"version":2}');
    fake.put('networkdb/nodes/old', 'not even JSON');
    await spawn(world, fake);
    const { warnings, store } = await spawn(world, fake);
    await world.until(() => world.hasOneView(), { withinMs: 2_000 });
    assert.match(warnings[0]?.message ?? '', /"networkdb\/live\/backup" is not an address/);
    const list = await store.nodes();
    assert.equal(list.length, 2);
    assert.deepEqual(list.unreadable, ['networkdb/nodes/backup', 'networkdb/nodes/old']);
  });
});

test('one candidate leads; the next takes over when it resigns, or a ttl after it crashes', async () => {
  await simulate({}, async (world) => {
    const fake = new FakeEtcd(world.network.clock);
    const terms: { name: string; revision: bigint; from: number; to: number }[] = [];
    const nodes = await Promise.all(
      ['a', 'b', 'c'].map((name) => world.spawn({ name, join: false })),
    );
    for (const node of nodes) {
      const campaign = async (): Promise<void> => {
        const leading = storeOf(fake, node).lead('jobs', { as: node.name, ttlMs: 10_000 });
        for await (const { revision, signal } of leading) {
          const term = { name: node.name, revision, from: world.now, to: Infinity };
          terms.push(term);
          signal.addEventListener('abort', () => (term.to = world.now));
          if (terms.length === 1) await node.sleep(3_000);
          else await new Promise((resolve) => signal.addEventListener('abort', resolve));
          if (terms.length === 1) return;
        }
      };
      void campaign();
    }
    await world.until(() => terms.length === 2, { withinMs: 4_000 });
    const [, second] = terms;
    const killedAt = world.now;
    world.node(second?.name ?? '').crash();
    await world.until(() => terms.length === 3, { withinMs: 11_000 });
    assert.ok(world.now - killedAt > 7_000, 'the takeover should wait for the old lease to expire');
    const revisions = terms.map(({ revision }) => revision);
    assert.deepEqual(
      revisions,
      [...revisions].sort((a, b) => Number(a - b)),
    );
  });
});

test('a leader that cannot renew its lease stops before the lease expires', async () => {
  await simulate({}, async (world) => {
    const fake = new FakeEtcd(world.network.clock);
    const node = await world.spawn({ join: false });
    const events: { text: string; at: number }[] = [];
    const campaign = async (): Promise<void> => {
      for await (const { signal } of storeOf(fake, node).lead('jobs', { as: 'a', ttlMs: 10_000 })) {
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        events.push({ text: (signal.reason as Error).message, at: world.now });
      }
    };
    void campaign();
    await world.until(() => fake.get('networkdb/leader/jobs') === 'a');
    fake.isAway = true;
    const awayAt = world.now;
    await world.until(() => events.length === 1, { withinMs: 10_000 });
    assert.ok(world.now - awayAt <= 8_100, `${world.now - awayAt} ms`);
    fake.isAway = false;
    await world.until(() => fake.get('networkdb/leader/jobs') === 'a', { withinMs: 15_000 });

    await world.sleep(1_000);
    fake.delete('networkdb/leader/jobs');
    await world.until(() => events.length === 2, { withinMs: 2_100 });
    assert.match(events[1]?.text ?? '', /deleted/);
  });
});

test('one compactor runs per round, fails over within two rounds, and survives deletion of its key', async () => {
  await simulate({}, async (world) => {
    const fake = new FakeEtcd(world.network.clock, 7n);
    const everyMs = 10_000;
    const nodes = [await world.spawn({ join: false }), await world.spawn({ join: false })];
    // A process runs one compactor per cluster, so give each a different cluster id.
    for (const [at, node] of nodes.entries()) {
      const rpc = fake.connect();
      const store = new Etcd({
        ...{ clock: node.runtime.clock, random: node.runtime.random, prefix: 'networkdb/' },
        rpc: {
          ...rpc,
          call: async (call, request, signal) => {
            const answer = await rpc.call(call, request, signal);
            const isFirst = call === 'range';
            return isFirst
              ? { ...answer, header: { clusterId: BigInt(at), revision: 1n } }
              : answer;
          },
        },
        today: () => 0,
        onProblem: () => undefined,
      });
      void store.compact({ everyMs });
      await world.sleep(3_000);
    }
    const write = (): void => {
      fake.put('a', String(world.now));
    };
    const rounds = async (count: number): Promise<number> => {
      const before = fake.compactions.length;
      for (let i = 0; i < count; i += 1) {
        write();
        await world.sleep(everyMs);
      }
      return fake.compactions.length - before;
    };
    await rounds(2);
    const first = fake.compactions[0];
    assert.ok(first !== undefined && first.at > 2 * everyMs, 'the first round should not compact');
    assert.equal(await rounds(6), 6);
    nodes[0]?.crash();
    const afterwards = await rounds(6);
    assert.ok(afterwards >= 4 && afterwards <= 6, String(afterwards));
    fake.delete('compact_rev_key');
    assert.ok((await rounds(6)) >= 4);
    const revisions = fake.compactions.map(({ revision }) => revision);
    assert.equal(new Set(revisions).size, revisions.length);
  });
});

test('a second compactor in the process waits for the first to stop', async () => {
  await simulate({}, async (world) => {
    const fake = new FakeEtcd(world.network.clock, 99n);
    const node = await world.spawn({ join: false });
    const stop = new AbortController();
    const [one, two] = [storeOf(fake, node), storeOf(fake, node)];
    const first = one.compact({ everyMs: 10_000, signal: stop.signal });
    void two.compact({ everyMs: 10_000 });
    await world.sleep(55_000);
    assert.equal(fake.calls.filter((call) => call === 'txn').length, 5);
    stop.abort();
    await first;
    fake.calls.length = 0;
    await world.sleep(55_000);
    assert.equal(fake.calls.filter((call) => call === 'txn').length, 5);
    two.close();
  });
});

for (const how of ['leave', 'close'] as const) {
  test(`a node gives up its office and its campaign on ${how}(), but not with other seeds`, async () => {
    await simulate({}, async (world) => {
      const fake = new FakeEtcd(world.network.clock);
      const [first, second] = [await spawn(world, fake), await spawn(world, fake)];
      const campaign = async (store: Etcd): Promise<void> => {
        for await (const { signal } of store.lead('jobs')) {
          await new Promise((resolve) => signal.addEventListener('abort', resolve));
        }
      };
      const leader = (): string | null => fake.get('networkdb/leader/jobs');
      const leading = campaign(first.store);
      await world.until(() => leader() === 'n1');
      void campaign(second.store);
      await second.node.db.join([first.node.host]);
      await first.node.db[how]();
      await world.until(() => leader() === 'n2', { withinMs: 1_000 });
      await leading;
    });
  });
}
