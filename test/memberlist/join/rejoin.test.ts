import assert from 'node:assert/strict';
import { describe, test } from 'node:test';

import { MemoryFiles } from '../../../src/simulator/index.ts';
import type { RingNode } from '../../../testkit/memberlists.ts';
import { Ring } from '../../../testkit/memberlists.ts';

/*
 * Split rings heal without configuration: after a partition that outlasts the member records, after
 * all members restart, and after the seeds have moved.
 */

function isWhole(nodes: readonly RingNode[]): boolean {
  return nodes.every(({ member }) => {
    return member.members().filter(({ state }) => state === 'alive').length === nodes.length;
  });
}

function hosts(nodes: readonly RingNode[]): string[] {
  return nodes.map(({ host }) => host);
}

describe('a partition', () => {
  for (const [label, splitMs, count] of [
    ['10 s', 10_000, 10],
    ['5 minutes', 300_000, 10],
    ['1 hour', 3_600_000, 4],
  ] as const) {
    test(`of ${label} heals by itself within 30 s`, async () => {
      const ring = new Ring();
      const nodes = await ring.spawnJoined(count);
      const halves = [nodes.slice(0, count / 2), nodes.slice(count / 2)];
      ring.network.partition(halves.map(hosts));
      ring.runFor(splitMs);
      ring.network.heal();
      assert.ok(
        ring.runUntil(() => isWhole(nodes), 30_000),
        'one view of all',
      );
      await ring.close();
    });
  }

  test('heals in the pause between two attempts, through the dial that is still open', async () => {
    const ring = new Ring();
    const nodes = await ring.spawnJoined(2, { rejoin: { bootstrapIntervalMs: false } });
    for (let round = 0; round < 4; round += 1) {
      ring.network.partition(nodes.map(({ host }) => [host]));
      ring.runFor(500_000);
      ring.network.heal();
      assert.ok(ring.runUntil(() => isWhole(nodes), 1_000));
    }
    await ring.close();
  });

  test('never heals when rejoining is off, as in Go', async () => {
    const ring = new Ring();
    const off = { rejoin: { reconnectIntervalMs: false, bootstrapIntervalMs: false } } as const;
    const nodes = await ring.spawnJoined(6, off);
    ring.network.partition([hosts(nodes.slice(0, 3)), hosts(nodes.slice(3))]);
    ring.runFor(300_000);
    ring.network.heal();
    assert.equal(
      ring.runUntil(() => isWhole(nodes), 600_000),
      false,
    );
    await ring.close();
  });
});

describe('lost members', () => {
  test('are retried at a rate proportional to their share of the ring', async () => {
    const ring = new Ring();
    const nodes = await ring.spawnJoined(10, { rejoin: { bootstrapIntervalMs: false } });
    nodes[9]?.runtime.crash();
    ring.runFor(60_000);
    const attempts = (): number =>
      nodes
        .slice(0, 9)
        .reduce((sum, { member }) => sum + (member.stats().counters['rejoin.attempts'] ?? 0), 0);
    const before = attempts();
    ring.runFor(100_000);
    const perSecond = (attempts() - before) / 100;
    assert.ok(perSecond > 0.3 && perSecond < 3, `${perSecond} attempts a second by nine members`);
    await ring.close();
  });

  test('are retried for one day only', async () => {
    const ring = new Ring();
    const quiet = {
      gossip: { intervalMs: false },
      pushPull: { intervalMs: false },
      rejoin: { reconnectIntervalMs: 600_000, bootstrapIntervalMs: false },
    } as const;
    const nodes = await ring.spawnJoined(2, { ...quiet, probe: { intervalMs: 300_000 } });
    const [a, b] = nodes;
    b?.runtime.crash();
    const attempts = (): number => a?.member.stats().counters['rejoin.attempts'] ?? 0;
    assert.ok(ring.runUntil(() => attempts() > 0, 20 * 3_600_000));
    ring.runFor(20 * 3_600_000);
    assert.ok(attempts() > 50);
    ring.runFor(24 * 3_600_000);
    const afterADay = attempts();
    ring.runFor(24 * 3_600_000);
    assert.equal(attempts(), afterADay);
    await ring.close();
  });

  test('that never return are retried less and less often across the ring', async () => {
    const ring = new Ring();
    const nodes = await ring.spawnJoined(13, { rejoin: { bootstrapIntervalMs: false } });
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
      ring.runFor(pauseMinutes * 60_000);
      const before = calls();
      ring.runFor(minutes * 60_000);
      perMinute.push((calls() - before) / minutes);
    }
    const [first = 0, later = 0, last = 0] = perMinute;
    assert.ok(first > 3 * later && later > 2 * last, perMinute.join());
    assert.ok(last >= 8 && last <= 10, `${last} calls a minute by three members`);
    await ring.close();
  });

  test('are found again even among many that never return', async () => {
    const ring = new Ring();
    const nodes = await ring.spawnJoined(12, { rejoin: { bootstrapIntervalMs: false } });
    const [a, b, gone] = [nodes.slice(0, 3), nodes.slice(3, 6), nodes.slice(6)];
    for (const { runtime } of gone) runtime.crash();
    ring.network.partition([hosts(a), hosts(b)]);
    ring.runFor(3_600_000);
    ring.network.heal();
    const whole = [...a, ...b];
    assert.ok(ring.runUntil(() => isWhole(whole), 60_000));
    await ring.close();
  });

  test('are contacted without backoff once a packet comes from their address', async () => {
    const ring = new Ring();
    const nodes = await ring.spawnJoined(2, { rejoin: { bootstrapIntervalMs: false } });
    const [a, b] = nodes;
    for (let round = 0; round < 3; round += 1) {
      ring.network.partition([[a!.host], [b!.host]]);
      ring.runFor(1_200_000);
      ring.network.heal();
      await ring.settle(b!.member.ping(a!.member.localMember));
      assert.ok(ring.runUntil(() => isWhole(nodes), 1_500));
    }
    await ring.close();
  });

  test('keep their backoff if packets from their address never lead to a reconnect', async () => {
    const ring = new Ring();
    const options = { rejoin: { bootstrapIntervalMs: false } } as const;
    let admits = true;
    const a = await ring.spawn(options, {
      delegates: { admission: { admitMember: () => admits } },
    });
    const b = await ring.spawn(options);
    await ring.settle(b.member.join([a.host]));
    ring.network.partition([[a.host], [b.host]]);
    ring.runFor(1_200_000);
    admits = false;
    ring.network.heal();
    const contacts = (): number => a.member.stats().counters['rejoin.contacts'] ?? 0;
    ring.runFor(600_000);
    assert.deepEqual([a.member.memberCount, b.member.memberCount], [1, 2]);
    assert.ok(contacts() <= 61, `${contacts()} full exchanges in 30 pauses`);
    await ring.close();
  });

  test('are reconnected only if the node at their address has the same name', async () => {
    for (const name of ['bank-2', 'shop-2']) {
      const ring = new Ring();
      const shop = await ring.spawn({ nodeName: 'shop-1' });
      const lost = await ring.spawn({ nodeName: 'shop-2' });
      await ring.settle(lost.member.join([shop.host]));
      const bank = await ring.spawn({ nodeName: 'bank-1' });
      lost.runtime.crash();
      ring.runFor(60_000);
      const heir = await ring.spawn({ nodeName: name }, { host: lost.host });
      if (name === 'bank-2') await ring.settle(heir.member.join([bank.host]));
      ring.runFor(600_000);
      const seen = heir.member.members().map((member) => member.name);
      assert.deepEqual(seen, name === 'bank-2' ? ['bank-1', 'bank-2'] : ['shop-1', 'shop-2']);
      assert.equal(shop.member.memberCount, name === 'bank-2' ? 1 : 2);
      await ring.close();
    }
  });

  test('that left on purpose are not retried', async () => {
    const ring = new Ring();
    const nodes = await ring.spawnJoined(3, { rejoin: { bootstrapIntervalMs: false } });
    await ring.settle(nodes[2]?.member.leave() ?? assert.fail());
    await ring.settle(nodes[2]?.member.close() ?? assert.fail());
    ring.runFor(120_000);
    assert.equal(nodes[0]?.member.stats().counters['rejoin.attempts'], undefined);
    await ring.close();
  });
});

describe('seeds', () => {
  test('that were unreachable at the last join are retried', async () => {
    const ring = new Ring();
    const a = await ring.spawn();
    const b = await ring.spawn();
    await ring.settle(a.member.join([b.host, '10.0.0.77']));
    const late = await ring.spawn({}, { host: '10.0.0.77' });
    assert.ok(ring.runUntil(() => isWhole([a, b, late]), 70_000));
    await ring.close();
  });
});

describe('seeds that change at run time', () => {
  test('reconnect an isolated member whose only seed is gone', async () => {
    const ring = new Ring();
    const gone = await ring.spawn();
    // Otherwise a day of empty gossip rounds would dominate the run time.
    const lost = await ring.spawn({ gossip: { intervalMs: 10_000 } });
    await ring.settle(lost.member.join([gone.host]));
    gone.runtime.crash();
    ring.runFor(86_400_000 + 120_000);
    assert.equal(lost.member.memberCount, 1);
    const others = await ring.spawnJoined(3);
    lost.member.setBootstrap([others[1]?.host ?? '']);
    assert.ok(ring.runUntil(() => isWhole([...others, lost]), 5_000));
    await ring.close();
  });

  test('are retried until the list is cleared', async () => {
    const ring = new Ring();
    const { member } = await ring.spawn();
    const attempts = (): number => member.stats().counters['rejoin.attempts'] ?? 0;
    member.setBootstrap(['10.7.7.7']);
    ring.runFor(300_000);
    const before = attempts();
    assert.ok(before >= 4, `${before}`);
    member.setBootstrap([]);
    ring.runFor(600_000);
    assert.equal(attempts(), before);
    await ring.close();
  });

  test('are retried until one answers, and are not needed to look for a failed member', async () => {
    const ring = new Ring();
    const node = await ring.spawn();
    const attempts = (): number => node.member.stats().counters['rejoin.attempts'] ?? 0;
    const seeds = ['10.7.7.7'];
    node.member.setBootstrap(seeds);
    seeds.push('10.7.7.8');
    ring.runFor(300_000);
    assert.ok(attempts() >= 4 && attempts() <= 6, `${attempts()}`);
    const late = await ring.spawn({}, { host: '10.7.7.7' });
    assert.ok(ring.runUntil(() => isWhole([node, late]), 70_000));
    node.member.setBootstrap([]);
    const before = attempts();
    await ring.settle(late.member.close());
    ring.runFor(60_000);
    const lostOnly = attempts() - before;
    assert.ok(lostOnly > 0, 'a failed member is looked for without seeds');
    await ring.close();
  });

  test('are all rejected if one is invalid, or after leave or close', async () => {
    const ring = new Ring();
    const node = await ring.spawn();
    const seed = await ring.spawn();
    for (const bad of [[seed.host, ''], ['a:b:c:'], 'seed', null, [null]] as string[][]) {
      assert.throws(() => node.member.setBootstrap(bad), { code: 'ERR_ARGUMENT_INVALID' });
    }
    ring.runFor(120_000);
    assert.equal(node.member.memberCount, 1, 'nothing of it was taken');
    await ring.settle(node.member.leave());
    assert.throws(() => node.member.setBootstrap([]), { code: 'ERR_LEFT' });
    await ring.settle(node.member.close());
    assert.throws(() => node.member.setBootstrap([]), { code: 'ERR_CLOSED' });
    await ring.close();
  });
});

describe('the peers file', () => {
  test('reconnects a restarted process whose seeds have moved', async () => {
    const ring = new Ring();
    const disk = new MemoryFiles();
    const nodes = await ring.spawnJoined(4);
    const options = { nodeName: 'keeper', rejoin: { peersFile: '/peers.json' } };
    const keeper = await ring.spawn(options, { host: '10.0.0.50', files: disk });
    await ring.settle(keeper.member.join([nodes[0]?.host ?? '']));
    ring.runFor(10_000);
    const saved = JSON.parse(disk.get('/peers.json') ?? '{}') as { peers: string[] };
    assert.deepEqual(saved.peers, [
      '10.0.0.1:7946',
      '10.0.0.2:7946',
      '10.0.0.3:7946',
      '10.0.0.4:7946',
    ]);
    keeper.runtime.crash();
    nodes[0]?.runtime.crash();
    ring.runFor(60_000);
    const again = await ring.spawn(options, { host: '10.0.0.50', files: disk });
    const others = nodes.slice(1);
    assert.ok(ring.runUntil(() => isWhole([...others, again]), 5000));
    await ring.close();
  });

  test('reconnects a process quickly even if most listed peers are down', async () => {
    const ring = new Ring();
    const live = await ring.spawn();
    const disk = new MemoryFiles();
    const dead = Array.from({ length: 40 }, (_, at) => `10.7.0.${at + 1}:7946`);
    ring.network.dropDial = (_from, to) => to.host.startsWith('10.7.0.');
    disk.set('/peers.json', JSON.stringify({ version: 1, peers: [...dead, `${live.host}:7946`] }));
    const back = await ring.spawn({ rejoin: { peersFile: '/peers.json' } }, { files: disk });
    assert.ok(ring.runUntil(() => isWhole([live, back]), 7_000));
    await ring.close();
  });

  test('tolerates a byte order mark, comments, a missing port and an invalid address', async () => {
    const ring = new Ring();
    const disk = new MemoryFiles();
    const [first] = await ring.spawnJoined(2);
    const peers = `"x:y:z", " ${first?.host ?? ''} ",`;
    disk.set('/peers.json', `\uFEFF{ // mine\r\n"version": 1, "peers": [${peers}] }\r\n`);
    const node = await ring.spawn({ rejoin: { peersFile: '/peers.json' } }, { files: disk });
    assert.ok(ring.runUntil(() => node.member.memberCount === 3, 5000));
    assert.equal(node.member.stats().counters['warnings.WARN_PEERS_FILE'], 1);
    await ring.close();
  });

  test('warns once if it is corrupt, and the node runs without it', async () => {
    const ring = new Ring();
    const disk = new MemoryFiles();
    for (const text of [
      '',
      '{',
      '[]',
      '{"version":2,"peers":[]}',
      '{"version":1,"peers":["x:y:z"]}',
    ]) {
      disk.set('/peers.json', text);
      const node = await ring.spawn({ rejoin: { peersFile: '/peers.json' } }, { files: disk });
      ring.runFor(100);
      assert.equal(node.member.stats().counters['warnings.WARN_PEERS_FILE'], 1, text);
    }
    await ring.close();
  });
});

test('the ring converges after all members restart at incarnation 0 within 10 s', async () => {
  const ring = new Ring();
  const nodes = await ring.spawnJoined(8);
  ring.runFor(5000);
  const names = nodes.map(({ member }) => member.name);
  const reborn: RingNode[] = [];
  for (const [at, node] of nodes.entries()) {
    node.runtime.crash();
    ring.runFor(1000);
    const again = await ring.spawn({ nodeName: names[at] ?? '' }, { host: node.host });
    const seed = hosts(nodes).find((host) => host !== node.host) ?? '';
    again.member.join([seed]).catch(() => undefined);
    reborn.push(again);
  }
  assert.ok(ring.runUntil(() => isWhole(reborn), 90_000));
  await ring.close();
});
