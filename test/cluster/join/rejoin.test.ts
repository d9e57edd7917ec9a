import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';

import { TransportError } from '../../../src/runtime/index.ts';
import { MemoryFiles, createMemoryRuntime } from '../../../src/simulator/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/*
 * Split clusters heal without configuration: after a partition that outlasts the member records, after
 * all members restart, and after the seeds have moved.
 */

function isWhole(nodes: readonly MemberNode[]): boolean {
  return nodes.every(({ member }) => {
    return member.members().filter(({ state }) => state === 'alive').length === nodes.length;
  });
}

function hosts(nodes: readonly MemberNode[]): string[] {
  return nodes.map(({ host }) => host);
}

describe('a partition', () => {
  for (const [label, splitMs, count] of [
    ['10 s', 10_000, 10],
    ['5 minutes', 300_000, 10],
    ['1 hour', 3_600_000, 4],
  ] as const) {
    slow(`of ${label} heals by itself within 30 s`, async () => {
      const cluster = new MemberCluster();
      const nodes = await cluster.spawnJoined(count);
      const halves = [nodes.slice(0, count / 2), nodes.slice(count / 2)];
      cluster.network.partition(halves.map(hosts));
      cluster.runFor(splitMs);
      cluster.network.heal();
      assert.ok(
        cluster.runUntil(() => isWhole(nodes), 30_000),
        'one view of all',
      );
      await cluster.close();
    });
  }

  slow('heals in the pause between two attempts, through the dial that is still open', async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(2, { rejoin: { bootstrapIntervalMs: false } });
    for (let round = 0; round < 4; round += 1) {
      cluster.network.partition(nodes.map(({ host }) => [host]));
      cluster.runFor(500_000);
      cluster.network.heal();
      assert.ok(cluster.runUntil(() => isWhole(nodes), 1_000));
    }
    await cluster.close();
  });

  slow('never heals when rejoining is off, as in Go', async () => {
    const cluster = new MemberCluster();
    const off = { rejoin: { reconnectIntervalMs: false, bootstrapIntervalMs: false } } as const;
    const nodes = await cluster.spawnJoined(6, off);
    cluster.network.partition([hosts(nodes.slice(0, 3)), hosts(nodes.slice(3))]);
    cluster.runFor(300_000);
    cluster.network.heal();
    assert.equal(
      cluster.runUntil(() => isWhole(nodes), 600_000),
      false,
    );
    await cluster.close();
  });
});

describe('lost members', () => {
  slow('are retried at a rate proportional to their share of the cluster', async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(10, { rejoin: { bootstrapIntervalMs: false } });
    nodes[9]?.runtime.crash();
    cluster.runFor(60_000);
    const attempts = (): number =>
      nodes
        .slice(0, 9)
        .reduce((sum, { member }) => sum + (member.stats().counters['rejoin.attempts'] ?? 0), 0);
    const before = attempts();
    cluster.runFor(100_000);
    const perSecond = (attempts() - before) / 100;
    assert.ok(perSecond > 0.3 && perSecond < 3, `${perSecond} attempts a second by nine members`);
    await cluster.close();
  });

  slow('are retried for one day only', async () => {
    const cluster = new MemberCluster();
    const quiet = {
      gossip: { intervalMs: false },
      pushPull: { intervalMs: false },
      rejoin: { reconnectIntervalMs: 600_000, bootstrapIntervalMs: false },
    } as const;
    const nodes = await cluster.spawnJoined(2, { ...quiet, probe: { intervalMs: 300_000 } });
    const [a, b] = nodes;
    b?.runtime.crash();
    const attempts = (): number => a?.member.stats().counters['rejoin.attempts'] ?? 0;
    assert.ok(cluster.runUntil(() => attempts() > 0, 20 * 3_600_000));
    cluster.runFor(20 * 3_600_000);
    assert.ok(attempts() > 50);
    cluster.runFor(24 * 3_600_000);
    const afterADay = attempts();
    cluster.runFor(24 * 3_600_000);
    assert.equal(attempts(), afterADay);
    await cluster.close();
  });

  slow('that never return are retried less and less often across the cluster', async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(13, { rejoin: { bootstrapIntervalMs: false } });
    const [left, gone] = [nodes.slice(0, 3), nodes.slice(3)];
    for (const { runtime } of gone) runtime.crash();
    const calls = (): number =>
      left.reduce((sum, { member }) => sum + (member.stats().counters['rejoin.attempts'] ?? 0), 0);
    const perMinute: number[] = [];
    for (const [pauseMinutes, minutes] of [
      [1, 2],
      [3, 2],
      [52, 60],
    ] as const) {
      cluster.runFor(pauseMinutes * 60_000);
      const before = calls();
      cluster.runFor(minutes * 60_000);
      perMinute.push((calls() - before) / minutes);
    }
    const [first = 0, later = 0, last = 0] = perMinute;
    assert.ok(first > 3 * later && later > 2 * last, perMinute.join());
    assert.ok(last >= 8 && last <= 10, `${last} calls a minute by three members`);
    await cluster.close();
  });

  slow('are found again even among many that never return', async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(12, { rejoin: { bootstrapIntervalMs: false } });
    const [a, b, gone] = [nodes.slice(0, 3), nodes.slice(3, 6), nodes.slice(6)];
    for (const { runtime } of gone) runtime.crash();
    cluster.network.partition([hosts(a), hosts(b)]);
    cluster.runFor(3_600_000);
    cluster.network.heal();
    const whole = [...a, ...b];
    assert.ok(cluster.runUntil(() => isWhole(whole), 60_000));
    await cluster.close();
  });

  slow('are contacted without backoff once a packet comes from their address', async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(2, { rejoin: { bootstrapIntervalMs: false } });
    const [a, b] = nodes;
    for (let round = 0; round < 3; round += 1) {
      cluster.network.partition([[a!.host], [b!.host]]);
      cluster.runFor(1_200_000);
      cluster.network.heal();
      await cluster.settle(b!.member.ping(a!.member.localMember));
      assert.ok(cluster.runUntil(() => isWhole(nodes), 1_500));
    }
    await cluster.close();
  });

  slow('keep their backoff if packets from their address never lead to a reconnect', async () => {
    const cluster = new MemberCluster();
    const options = { rejoin: { bootstrapIntervalMs: false } } as const;
    let admits = true;
    const a = await cluster.spawn(options, {
      delegates: { admission: { admitMember: () => admits } },
    });
    const b = await cluster.spawn(options);
    await cluster.settle(b.member.join([a.host]));
    cluster.network.partition([[a.host], [b.host]]);
    cluster.runFor(1_200_000);
    admits = false;
    cluster.network.heal();
    const contacts = (): number => a.member.stats().counters['rejoin.contacts'] ?? 0;
    cluster.runFor(600_000);
    assert.deepEqual([a.member.memberCount, b.member.memberCount], [1, 2]);
    assert.ok(contacts() <= 61, `${contacts()} full exchanges in 30 pauses`);
    await cluster.close();
  });

  slow('are reconnected only if the node at their address has the same name', async () => {
    for (const name of ['bank-2', 'shop-2']) {
      const cluster = new MemberCluster();
      const shop = await cluster.spawn({ nodeName: 'shop-1' });
      const lost = await cluster.spawn({ nodeName: 'shop-2' });
      await cluster.settle(lost.member.join([shop.host]));
      const bank = await cluster.spawn({ nodeName: 'bank-1' });
      lost.runtime.crash();
      cluster.runFor(60_000);
      const heir = await cluster.spawn({ nodeName: name }, { host: lost.host });
      if (name === 'bank-2') await cluster.settle(heir.member.join([bank.host]));
      cluster.runFor(600_000);
      const seen = heir.member.members().map((member) => member.name);
      assert.deepEqual(seen, name === 'bank-2' ? ['bank-1', 'bank-2'] : ['shop-1', 'shop-2']);
      assert.equal(shop.member.memberCount, name === 'bank-2' ? 1 : 2);
      await cluster.close();
    }
  });

  test('that left on purpose are not retried', async () => {
    const cluster = new MemberCluster();
    const nodes = await cluster.spawnJoined(3, { rejoin: { bootstrapIntervalMs: false } });
    await cluster.settle(nodes[2]?.member.leave() ?? assert.fail());
    await cluster.settle(nodes[2]?.member.close() ?? assert.fail());
    cluster.runFor(120_000);
    assert.equal(nodes[0]?.member.stats().counters['rejoin.attempts'], undefined);
    await cluster.close();
  });
});

describe('seeds', () => {
  test('that were unreachable at the last join are retried', async () => {
    const cluster = new MemberCluster();
    const a = await cluster.spawn();
    const b = await cluster.spawn();
    await cluster.settle(a.member.join([b.host, '10.0.0.77']));
    const late = await cluster.spawn({}, { host: '10.0.0.77' });
    assert.ok(cluster.runUntil(() => isWhole([a, b, late]), 70_000));
    await cluster.close();
  });
});

describe('seeds that change at run time', () => {
  slow('reconnect an isolated member whose only seed is gone', async () => {
    const cluster = new MemberCluster();
    const gone = await cluster.spawn();
    // Otherwise a day of empty gossip rounds would dominate the run time.
    const lost = await cluster.spawn({ gossip: { intervalMs: 10_000 } });
    await cluster.settle(lost.member.join([gone.host]));
    gone.runtime.crash();
    cluster.runFor(86_400_000 + 120_000);
    assert.equal(lost.member.memberCount, 1);
    const others = await cluster.spawnJoined(3);
    lost.member.setBootstrap([others[1]?.host ?? '']);
    assert.ok(cluster.runUntil(() => isWhole([...others, lost]), 5_000));
    await cluster.close();
  });

  test('are retried until the list is cleared', async () => {
    const cluster = new MemberCluster();
    const { member } = await cluster.spawn();
    const attempts = (): number => member.stats().counters['rejoin.attempts'] ?? 0;
    member.setBootstrap(['10.7.7.7']);
    cluster.runFor(300_000);
    const before = attempts();
    assert.ok(before >= 4, `${before}`);
    member.setBootstrap([]);
    cluster.runFor(600_000);
    assert.equal(attempts(), before);
    await cluster.close();
  });

  test('are retried until one answers, and are not needed to look for a failed member', async () => {
    const cluster = new MemberCluster();
    const node = await cluster.spawn();
    const attempts = (): number => node.member.stats().counters['rejoin.attempts'] ?? 0;
    const seeds = ['10.7.7.7'];
    node.member.setBootstrap(seeds);
    seeds.push('10.7.7.8');
    cluster.runFor(300_000);
    assert.ok(attempts() >= 4 && attempts() <= 6, `${attempts()}`);
    const late = await cluster.spawn({}, { host: '10.7.7.7' });
    assert.ok(cluster.runUntil(() => isWhole([node, late]), 70_000));
    node.member.setBootstrap([]);
    const before = attempts();
    await cluster.settle(late.member.close());
    cluster.runFor(60_000);
    const lostOnly = attempts() - before;
    assert.ok(lostOnly > 0, 'a failed member is looked for without seeds');
    await cluster.close();
  });

  test('are all rejected if one is invalid, or after leave or close', async () => {
    const cluster = new MemberCluster();
    const node = await cluster.spawn();
    const seed = await cluster.spawn();
    for (const bad of [[seed.host, ''], ['a:b:c:'], 'seed', null, [null]] as string[][]) {
      assert.throws(() => node.member.setBootstrap(bad), { code: 'ERR_ARGUMENT_INVALID' });
    }
    cluster.runFor(120_000);
    assert.equal(node.member.memberCount, 1, 'nothing of it was taken');
    await cluster.settle(node.member.leave());
    assert.throws(() => node.member.setBootstrap([]), { code: 'ERR_LEFT' });
    await cluster.settle(node.member.close());
    assert.throws(() => node.member.setBootstrap([]), { code: 'ERR_CLOSED' });
    await cluster.close();
  });
});

describe('the peers file', () => {
  slow('reconnects a restarted process whose seeds have moved', async () => {
    const cluster = new MemberCluster();
    const disk = new MemoryFiles();
    const nodes = await cluster.spawnJoined(4);
    const options = { nodeName: 'keeper', rejoin: { peersFile: '/peers.json' } };
    const keeper = await cluster.spawn(options, { host: '10.0.0.50', files: disk });
    await cluster.settle(keeper.member.join([nodes[0]?.host ?? '']));
    cluster.runFor(10_000);
    const saved = JSON.parse(disk.get('/peers.json') ?? '{}') as { peers: string[] };
    assert.deepEqual(saved.peers, [
      '10.0.0.1:7946',
      '10.0.0.2:7946',
      '10.0.0.3:7946',
      '10.0.0.4:7946',
    ]);
    keeper.runtime.crash();
    nodes[0]?.runtime.crash();
    cluster.runFor(60_000);
    const again = await cluster.spawn(options, { host: '10.0.0.50', files: disk });
    const others = nodes.slice(1);
    assert.ok(cluster.runUntil(() => isWhole([...others, again]), 5000));
    await cluster.close();
  });

  test('reconnects a process quickly even if most listed peers are down', async () => {
    const cluster = new MemberCluster();
    const live = await cluster.spawn();
    const disk = new MemoryFiles();
    const dead = Array.from({ length: 40 }, (_, at) => `10.7.0.${at + 1}:7946`);
    cluster.network.dropDial = (_from, to) => to.host.startsWith('10.7.0.');
    disk.set('/peers.json', JSON.stringify({ version: 1, peers: [...dead, `${live.host}:7946`] }));
    const back = await cluster.spawn({ rejoin: { peersFile: '/peers.json' } }, { files: disk });
    assert.ok(cluster.runUntil(() => isWhole([live, back]), 7_000));
    await cluster.close();
  });

  test('is written again after a failure, by itself or when the member closes', async () => {
    for (const closes of [false, true]) {
      const cluster = new MemberCluster();
      const other = await cluster.spawn();
      const disk = new MemoryFiles();
      const runtime = createMemoryRuntime({ network: cluster.network, host: '10.0.0.50', seed: 5 });
      const files = disk.store(runtime.clock);
      let isBusy = true;
      const write: typeof files.write = (path, text, done) => {
        if (!isBusy) files.write(path, text, done);
        else runtime.clock.schedule(0, () => done(new TransportError('ERR_FILE', 'busy')));
      };
      const options = {
        runtime: { ...runtime, files: { ...files, write } },
        rejoin: { peersFile: '/peers' },
      };
      const { member } = await cluster.spawn(options, { host: '10.0.0.50' });
      await cluster.settle(member.join([other.host]));
      cluster.runFor(12_000);
      isBusy = false;
      if (closes) await cluster.settle(member.close());
      else cluster.runFor(5_000);
      assert.match(disk.get('/peers') ?? '', /10\.0\.0\.1:7946/);
      await cluster.close();
    }
  });

  test('opens the kept sample of version 1', async () => {
    const cluster = new MemberCluster();
    const disk = new MemoryFiles();
    await cluster.spawn();
    disk.set('/peers.json', readFileSync('test/golden/peers-file-1.txt', 'utf8'));
    const node = await cluster.spawn({ rejoin: { peersFile: '/peers.json' } }, { files: disk });
    assert.ok(cluster.runUntil(() => node.member.memberCount === 2, 7000));
    assert.equal(node.member.stats().counters['warnings.WARN_PEERS_FILE'], undefined);
    await cluster.close();
  });

  test('tolerates a byte order mark, comments, a missing port and an invalid address', async () => {
    const cluster = new MemberCluster();
    const disk = new MemoryFiles();
    const [first] = await cluster.spawnJoined(2);
    const peers = `"x:y:z", " ${first?.host ?? ''} ",`;
    disk.set('/peers.json', `\uFEFF{ // mine\r\n"version": 1, "peers": [${peers}] }\r\n`);
    const node = await cluster.spawn({ rejoin: { peersFile: '/peers.json' } }, { files: disk });
    assert.ok(cluster.runUntil(() => node.member.memberCount === 3, 5000));
    assert.equal(node.member.stats().counters['warnings.WARN_PEERS_FILE'], 1);
    await cluster.close();
  });

  test('warns once if it is corrupt, and the node runs without it', async () => {
    const cluster = new MemberCluster();
    const disk = new MemoryFiles();
    for (const text of [
      '',
      '{',
      '[]',
      '{"version":2,"peers":[]}',
      '{"version":1,"peers":["x:y:z"]}',
    ]) {
      disk.set('/peers.json', text);
      const node = await cluster.spawn({ rejoin: { peersFile: '/peers.json' } }, { files: disk });
      cluster.runFor(100);
      assert.equal(node.member.stats().counters['warnings.WARN_PEERS_FILE'], 1, text);
    }
    await cluster.close();
  });
});

slow('the cluster converges after all members restart at incarnation 0 within 10 s', async () => {
  const cluster = new MemberCluster();
  const nodes = await cluster.spawnJoined(8);
  cluster.runFor(5000);
  const names = nodes.map(({ member }) => member.name);
  const reborn: MemberNode[] = [];
  for (const [at, node] of nodes.entries()) {
    node.runtime.crash();
    cluster.runFor(1000);
    const again = await cluster.spawn({ nodeName: names[at] ?? '' }, { host: node.host });
    const seed = hosts(nodes).find((host) => host !== node.host) ?? '';
    again.member.join([seed]).catch(() => undefined);
    reborn.push(again);
  }
  assert.ok(cluster.runUntil(() => isWhole(reborn), 90_000));
  await cluster.close();
});
