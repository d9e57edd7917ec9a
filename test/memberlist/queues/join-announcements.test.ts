import assert from 'node:assert/strict';
import { describe, test } from 'node:test';

import type { MemberlistDelegates } from '../../../src/memberlist/index.ts';
import { MemberRecord } from '../../../src/memberlist/members/member.ts';
import { MemberTable } from '../../../src/memberlist/members/member-table.ts';
import { JoinAnnouncements } from '../../../src/memberlist/queues/join-announcements.ts';
import { SeededRandom } from '../../../src/runtime/index.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';

const QUIET = { probe: { intervalMs: false }, pushPull: { intervalMs: false } } as const;
const ROOM = 1000;

function record(name: string, state: MemberRecord['state'] = 'alive'): MemberRecord {
  const none = new Uint8Array(0);
  const facts = {
    ...{ name, isLocal: name === 'm', addressBytes: none, metadata: none, versions: none },
    ...{ startId: none, retiredStartId: none },
    address: { host: `10.0.0.${name.charCodeAt(0)}`, port: 7946 },
  };
  return new MemberRecord(facts, 1, state, 0);
}

describe('neighbours in the cluster of names', () => {
  const tableOf = (...names: string[]): [MemberTable, Map<string, MemberRecord>] => {
    const table = new MemberTable(new SeededRandom(1));
    const records = new Map(names.map((name) => [name, record(name)]));
    for (const each of records.values()) table.insert(each);
    return [table, records];
  };
  const namesOf = (table: MemberTable): string[] => table.neighbours().map(({ name }) => name);

  test('are the adjacent members in name order, wrapping around', () => {
    assert.deepEqual(namesOf(tableOf('m')[0]), []);
    assert.deepEqual(namesOf(tableOf('m', 'a')[0]), ['a']);
    assert.deepEqual(namesOf(tableOf('m', 'a', 'b')[0]), ['a', 'b']);
    assert.deepEqual(namesOf(tableOf('a', 'p', 'm', 'z', 'n', 'k', 'b')[0]), ['n', 'k']);
    assert.deepEqual(namesOf(tableOf('z', 'm', 'x')[0]), ['x', 'z']);
  });

  test('change when one dies or leaves, but not when it is suspected', () => {
    const [table, records] = tableOf('m', 'a', 'n', 'z');
    assert.deepEqual(namesOf(table), ['n', 'a']);
    const enter = (name: string, state: MemberRecord['state']): void => {
      const changed = records.get(name)!;
      changed.enter(state, 0);
      table.changed(changed);
    };
    enter('n', 'suspect');
    assert.deepEqual(namesOf(table), ['n', 'a']);
    enter('n', 'dead');
    assert.deepEqual(namesOf(table), ['z', 'a']);
    enter('a', 'left');
    assert.deepEqual(namesOf(table), ['z']);
    table.reap(0);
    assert.deepEqual(namesOf(table), ['z']);
    enter('m', 'left');
    assert.deepEqual(namesOf(table), ['z'], 'one that has left still has neighbours');
    enter('z', 'dead');
    assert.deepEqual(namesOf(table), []);
  });
});

describe('a newcomer announcement', () => {
  const next = record('n');
  const previous = record('l');
  let beside = [next, previous];
  const list = (sendLimit = 4): JoinAnnouncements =>
    new JoinAnnouncements(
      () => beside,
      () => sendLimit,
    );
  const word = (text: string): Uint8Array => new TextEncoder().encode(text);
  const texts = (messages: readonly Uint8Array[] | undefined): string[] =>
    (messages ?? []).map((message) => new TextDecoder().decode(message));

  test('is repeated to a neighbour until it is echoed, and expires later', () => {
    const announcements = list();
    announcements.add('x', word('x'));
    announcements.received('x', next.address);
    assert.deepEqual(texts(announcements.takeFresh(ROOM, 0)), ['x']);
    assert.equal(announcements.takeRepeat(ROOM, 50, 100), null, 'it may still be answered');
    const repeat = announcements.takeRepeat(ROOM, 100, 100);
    assert.deepEqual(texts(repeat?.messages), ['x']);
    assert.deepEqual(repeat?.to, [previous]);
    announcements.received('x', previous.address);
    assert.equal(announcements.takeRepeat(ROOM, 300, 100), null);
    assert.equal(announcements.length, 1);
    assert.equal(announcements.takeRepeat(ROOM, 1100, 100), null);
    assert.equal(announcements.length, 0);
  });

  test('is sent to a silent neighbour up to the retransmit limit', () => {
    const announcements = list(3);
    announcements.add('x', word('x'));
    announcements.takeFresh(ROOM, 0);
    const sent = [1, 2, 3, 4].map(
      (at) => announcements.takeRepeat(ROOM, 200 * at, 100)?.messages.length,
    );
    assert.deepEqual(sent, [1, 1, undefined, undefined]);
    assert.equal(announcements.length, 0);
  });

  test('is sent to a member that has since become a neighbour', () => {
    const announcements = list();
    announcements.add('x', word('x'));
    announcements.takeFresh(ROOM, 0);
    announcements.received('x', next.address);
    announcements.received('x', previous.address);
    const between = record('o');
    beside = [between, previous];
    assert.deepEqual(announcements.takeRepeat(ROOM, 100, 100)?.to, [between]);
    beside = [next, previous];
  });

  test('is echoed to a new neighbour even if both former neighbours have it', () => {
    const announcements = list();
    announcements.add('x', word('x'));
    announcements.takeFresh(ROOM, 0);
    announcements.received('x', next.address);
    announcements.received('x', previous.address);
    assert.equal(announcements.takeRepeat(ROOM, 100, 100), null);
    const between = record('o');
    beside = [between, previous];
    announcements.received('x', between.address);
    assert.deepEqual(announcements.takeRepeat(ROOM, 200, 100)?.to, [between]);
    assert.equal(announcements.takeRepeat(ROOM, 400, 100), null);
    beside = [next, previous];
  });

  test('is resent once to a neighbour that repeats it, unless that neighbour is the newcomer', () => {
    const announcements = list();
    for (const name of ['x', 'n']) announcements.add(name, word(name));
    announcements.takeFresh(ROOM, 0);
    for (const name of ['x', 'n']) {
      for (const { address } of [next, previous, next, next]) announcements.received(name, address);
    }
    const repeat = announcements.takeRepeat(ROOM, 100, 100);
    assert.deepEqual(texts(repeat?.messages), ['x']);
    assert.deepEqual(repeat?.to, [next]);
    announcements.received('x', next.address);
    assert.equal(announcements.takeRepeat(ROOM, 300, 100), null, 'one answer ends it');
  });

  test('that has expired is echoed once, only to the neighbour that sent it', () => {
    const announcements = list();
    const x = (): Uint8Array => word('x');
    assert.equal(announcements.received('x', next.address), false);
    assert.equal(announcements.echo('x', record('o').address, 0, x), false, 'not to a stranger');
    assert.equal(announcements.echo('n', next.address, 0, x), false, 'not to whom it is about');
    assert.equal(
      announcements.echo('x', next.address, 0, () => null),
      false,
    );
    assert.equal(announcements.length, 0);
    assert.equal(announcements.echo('x', next.address, 0, x), true);
    const repeat = announcements.takeRepeat(ROOM, 100, 100);
    assert.deepEqual(texts(repeat?.messages), ['x']);
    assert.deepEqual(repeat?.to, [next]);
    assert.equal(repeat.awaitsEcho, false);
    assert.equal(announcements.takeRepeat(ROOM, 300, 100), null);
  });

  test('distinguishes a neighbour that may lack it from one that only awaits the echo', () => {
    const announcements = list();
    announcements.add('x', word('x'));
    announcements.takeFresh(ROOM, 0);
    announcements.received('x', next.address);
    assert.equal(announcements.takeRepeat(ROOM, 100, 100)?.awaitsEcho, true);
    announcements.received('x', previous.address);
    announcements.received('x', previous.address);
    const repeat = announcements.takeRepeat(ROOM, 300, 100);
    assert.deepEqual(repeat?.to, [previous]);
    assert.equal(repeat.awaitsEcho, false);
  });

  test('shares a packet with others that the same neighbours lack', () => {
    const announcements = list();
    for (const name of ['x', 'y', 'z']) announcements.add(name, word(name.repeat(400)));
    assert.equal(announcements.takeFresh(ROOM, 0).length, 2);
    assert.equal(announcements.takeFresh(ROOM, 0).length, 1);
    announcements.received('y', next.address);
    assert.deepEqual(announcements.takeRepeat(ROOM, 100, 100)?.messages.length, 2);
    assert.deepEqual(announcements.takeRepeat(ROOM, 100, 100)?.to, [previous]);
    assert.equal(announcements.takeRepeat(ROOM, 100, 100), null);
  });

  test('that no longer fits in a packet does not block the others', () => {
    const announcements = list();
    announcements.add('x', word('x'.repeat(900)));
    announcements.takeFresh(ROOM, 0);
    announcements.add('y', word('y'.repeat(900)));
    announcements.add('z', word('z'));
    const less = 800;
    assert.deepEqual(texts(announcements.takeFresh(less, 0)), ['z']);
    assert.deepEqual(texts(announcements.takeRepeat(less, 100, 100)?.messages), ['z']);
    assert.equal(announcements.length, 1);
  });

  test('that was already sent is dropped first when the queue is full', () => {
    const announcements = list();
    announcements.add('x', word('x'));
    announcements.takeFresh(ROOM, 0);
    announcements.add('y', word('y'));
    announcements.dropSome(1);
    assert.equal(announcements.length, 1);
    assert.deepEqual(texts(announcements.takeFresh(ROOM, 0)), ['y']);
  });
});

describe('a forming cluster', () => {
  slow('converges by gossip alone at 25 % packet loss', async () => {
    for (const seed of seedsUpTo(2)) {
      const cluster = new MemberCluster({ seed, lossRate: 0.25 });
      await cluster.spawnJoined(40, QUIET);
      await cluster.close();
    }
  });

  const NOBODY_ASKED = {};
  const costs: [string, number, MemberlistDelegates][] = [
    ['', 0, NOBODY_ASKED],
    [', the most metadata or not', 512, NOBODY_ASKED],
    [
      ', also where the layer above is asked about each',
      0,
      { admission: { admitMember: () => true } },
    ],
  ];
  for (const [besides, metadataBytes, delegates] of costs) {
    // @shows saving-4
    slow(`costs each member about three packets for each newcomer${besides}`, async () => {
      const cluster = new MemberCluster();
      const nodes = [];
      for (let i = 0; i < 30; i += 1) nodes.push(await cluster.spawn(QUIET, { delegates }));
      for (const { member } of nodes.slice(1)) await cluster.settle(member.join([nodes[0]!.host]));
      cluster.runFor(10_000);
      assert.ok(nodes.every(({ member }) => member.memberCount === 30));
      let copies = 0;
      cluster.network.onPacket = (_from, to, bytes) => {
        if (to.host !== '10.0.9.9' && Buffer.from(bytes).includes('newcomer')) copies += 1;
      };
      const user = { localMetadata: () => new Uint8Array(metadataBytes).fill(7) };
      const late = await cluster.spawn(
        { ...QUIET, nodeName: 'newcomer' },
        { host: '10.0.9.9', delegates: { ...delegates, user } },
      );
      await cluster.settle(late.member.join([nodes[7]!.host]));
      cluster.runFor(10_000);
      assert.ok(nodes.every(({ member }) => member.memberCount === 31));
      assert.ok(copies < 4.5 * 30, `${copies} copies`);
      await cluster.close();
    });
  }

  test('echoes a recent announcement once and ignores an old one', async () => {
    const cluster = new MemberCluster();
    const node = await cluster.spawn(QUIET);
    const peer = await RawPeer.start(cluster, { host: '10.0.9.1', name: 'peer' });
    const other = peer.node({ name: 'other', address: Uint8Array.of(10, 0, 9, 2) });
    peer.onRequest = () => peer.pushPull([peer.node(), other]);
    await cluster.settle(node.member.join([peer.address.host]));
    cluster.runFor(3_000);
    const say = (): number => {
      const before = peer.heard.length;
      peer.send(node, peer.alive({ node: other.name, address: other.address }));
      cluster.runFor(3_000);
      return peer.heard.slice(before).filter((message) => message.type === 'alive').length;
    };
    assert.equal(say(), 1, 'what we repeat until it comes back');
    cluster.runFor(10_000);
    assert.equal(say(), 0, 'nobody repeats it any more');
    await cluster.close();
    await cluster.settle(peer.close());
  });

  // @shows saving-4
  slow('runs follow-up push/pulls only while it is small', async () => {
    const cluster = new MemberCluster();
    const config = { probe: { intervalMs: false } } as const;
    const started = ({ member }: { member: { stats(): { counters: Record<string, number> } } }) =>
      member.stats().counters['pushPulls.started'] ?? 0;
    const nodes = await cluster.spawnJoined(40, config);
    cluster.runFor(1_100);
    const [small, large] = [nodes.slice(1, 31), nodes.slice(33)];
    assert.ok(small.every((node) => started(node) >= 2));
    assert.ok(large.filter((node) => started(node) === 1).length >= 5, 'but for the first rounds');
    await cluster.close();
  });

  slow('merges with another cluster when a node joins through a member of each', async () => {
    // With half of all seeds, gossip misses a member that only a push/pull would reach.
    const cluster = new MemberCluster({ seed: 7 });
    const nodes = [];
    for (let i = 0; i < 20; i += 1) nodes.push(await cluster.spawn(QUIET));
    for (const half of [nodes.slice(0, 10), nodes.slice(10)]) {
      for (const { member } of half.slice(1)) await cluster.settle(member.join([half[0]!.host]));
    }
    cluster.runFor(10_000);
    assert.ok(nodes.every(({ member }) => member.memberCount === 10));
    const bridge = await cluster.spawn(QUIET);
    await cluster.settle(bridge.member.join([nodes[3]!.host, nodes[13]!.host]));
    cluster.runFor(5_000);
    const counts = nodes.map(({ member }) => member.memberCount);
    assert.deepEqual(
      counts,
      counts.map(() => 21),
    );
    await cluster.close();
  });

  // @shows saving-4
  test('relays a newcomer learned by push/pull only when its announcement arrives', async () => {
    const cluster = new MemberCluster();
    const node = await cluster.spawn(QUIET);
    const seed = await RawPeer.start(cluster, { host: '10.0.9.1', name: 'seed' });
    const other = seed.node({ name: 'other', address: Uint8Array.of(10, 0, 9, 2) });
    seed.onRequest = () => seed.pushPull([seed.node(), other]);
    await cluster.settle(node.member.join([seed.address.host]));
    cluster.runFor(1_000);
    const ofOther = (): number =>
      seed.heard.filter((message) => message.type === 'alive' && message.node === 'other').length;
    assert.equal(ofOther(), 0, 'the seed knows');
    seed.send(node, seed.alive({ node: other.name, address: other.address }));
    cluster.runFor(1_000);
    assert.equal(ofOther(), 1);
    await cluster.close();
    await cluster.settle(seed.close());
  });
});
