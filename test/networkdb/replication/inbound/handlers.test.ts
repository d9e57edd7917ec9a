import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkEvent, NodeEvent } from '../../../../src/codec/index.ts';
import {
  asKeyspace,
  decodeBulkSync,
  decodeGossip,
  decodeNetworkEvent,
  encodeBulkSync,
  encodeCompoundMessage,
  GOSSIP_TYPE,
  wrapGossip,
} from '../../../../src/codec/index.ts';
import type { Change } from '../../../../src/networkdb/index.ts';
import { encode, FakeCluster, view } from '../../../../testkit/peers/fake-membership.ts';
import type { TableEvent } from '../../../../testkit/peers/messages.ts';
import {
  compoundParts,
  decodeNetworkPushPull,
  decodeTableEvent,
  encodeNetworkPushPull,
} from '../../../../testkit/peers/messages.ts';
import {
  bench,
  bulk,
  dropped,
  gone,
  joined,
  networkEvent,
  nodeEvent,
  receive,
  tableEvent,
  warningCodes,
  withLimits,
} from './bench.ts';

/*
 * Table-driven tests of one node: what it stores, relays, reports and counts for each incoming event.
 * The peers exist only as names, and the tests build their messages.
 */

test('unusable table events are dropped and counted by reason', () => {
  const cases: [string, Uint8Array][] = [
    ['kind', tableEvent({ kind: 'invalid' })],
    ['name', tableEvent({ key: '' })],
    ['name', tableEvent({ table: 'x'.repeat(256) })],
    ['name', tableEvent({ network: '' })],
    ['value', tableEvent({ value: new Uint8Array(1_048_577) })],
    ['time', tableEvent({ time: 2n ** 53n })],
    ['time', tableEvent({ time: 2n ** 64n - 1n })],
    ['notAttached', tableEvent({ network: 'elsewhere' })],
    ['ownerUnknown', tableEvent({ owner: 'other' })],
    ['ownerUnknown', tableEvent({ owner: 'stranger' })],
    ['malformed', new Uint8Array([0x08, 0x02, 0x12, 0x7f])],
    ['malformed', new Uint8Array([0xff, 0xff])],
    ['malformed', wrapGossip(GOSSIP_TYPE.tableEvent, new Uint8Array([0xff]))],
    ['malformed', tableEvent({ network: 'prod\0\0', value: encode('short') })],
    ['type', wrapGossip(GOSSIP_TYPE.pushPull, new Uint8Array(0))],
    ['type', wrapGossip(GOSSIP_TYPE.invalid, encode('x'))],
  ];
  for (const [reason, message] of cases) {
    const { cluster, self } = bench();
    const before = dropped(self, reason);
    receive(self, message);
    cluster.clock.runFor(1);
    assert.equal(dropped(self, reason) - before, 1, reason);
    assert.equal(self.engine.stats().entries, 0, reason);
    self.kill();
  }
});

// @shows bounds-4
test('once synced, a large clock jump is rejected with a warning', () => {
  const { self } = bench();
  receive(self, bulk([], 3));
  const before = self.engine.stats().clocks.table;
  receive(self, tableEvent({ time: 2 ** 51 }));
  assert.equal(dropped(self, 'time'), 1);
  assert.equal(self.engine.stats().clocks.table, before);
  assert.equal(self.warnings.length, 1);
  self.kill();
});

test('an event is applied if and only if it beats the stored entry', () => {
  const held = { time: 10, owner: 'peer', value: encode('m') };
  const cases: [string, Partial<TableEvent>, string | undefined][] = [
    ['older', { time: 9, value: encode('z') }, 'm'],
    ['the same', {}, 'm'],
    ['newer', { time: 11, value: encode('a') }, 'a'],
    ['equal time, smaller owner', { owner: 'aaa', value: encode('z') }, 'm'],
    ['equal time, greater owner', { owner: 'zzz', value: encode('a') }, 'a'],
    ['equal time and owner, smaller value', { value: encode('a') }, 'm'],
    ['equal time and owner, greater value', { value: encode('z') }, 'z'],
    ['a forged tombstone', { kind: 'delete' }, 'm'],
    ['a newer delete', { kind: 'delete', time: 11 }, undefined],
  ];
  for (const [name, event, expected] of cases) {
    const { self } = bench();
    for (const [at, node] of ['aaa', 'zzz'].entries()) {
      joined(self, node, 10 + at);
      receive(self, networkEvent({ kind: 'join', time: 1, node, network: 'prod' }));
    }
    receive(self, tableEvent(held));
    receive(self, tableEvent({ ...held, ...event }));
    assert.equal(view(self)['k'], expected, name);
    self.kill();
  }
});

test('a live entry replaces a tombstone forged with its time and owner', () => {
  const { self } = bench();
  receive(self, tableEvent({ kind: 'delete', time: 10 }));
  assert.deepEqual(view(self), {});
  receive(self, tableEvent({ time: 10 }));
  assert.deepEqual(view(self), { k: 'v' });
  self.kill();
});

test('a new event is relayed byte for byte, and a stale one is not relayed', () => {
  const { cluster, self, sent } = bench();
  const event = tableEvent({ time: 10 });
  // A field that this version does not know.
  const inner = new Uint8Array([...decodeGossip(event).data, 0x98, 0x06, 0x01]);
  const message = wrapGossip(GOSSIP_TYPE.tableEvent, inner);
  receive(self, message);
  receive(self, message);
  cluster.clock.runFor(6);
  const relayed = sent.filter(({ bytes }) => decodeGossip(bytes).type === GOSSIP_TYPE.tableEvent);
  assert.equal(relayed.length, 1);
  assert.deepEqual(relayed[0]?.bytes, message);
  assert.equal(dropped(self, 'stale'), 1);
  self.kill();
});

test('a delete of an unknown key leaves a tombstone and is relayed only if it is recent', () => {
  const cases: [string, Uint8Array, number][] = [
    ['by gossip', tableEvent({ kind: 'delete' }), 1],
    ['by gossip, old', tableEvent({ kind: 'delete', residualReapSeconds: 300 }), 0],
    ['by sync', bulk([tableEvent({ kind: 'delete' })]), 1],
    ['by sync, old', bulk([tableEvent({ kind: 'delete', residualReapSeconds: 300 })]), 0],
    ['by sync, no residual', bulk([tableEvent({ kind: 'delete', residualReapSeconds: 0 })]), 1],
    ['by sync, negative', bulk([tableEvent({ kind: 'delete', residualReapSeconds: -1 })]), 1],
  ];
  for (const [name, message, relayed] of cases) {
    const { self } = bench();
    receive(self, message);
    assert.equal(self.engine.stats().tombstones, 1, name);
    assert.equal(self.engine.stats().queued.relay, relayed, name);
    receive(self, tableEvent({ time: 1 }));
    self.kill();
  }
});

test('a delete of an unknown key leaves no tombstone if it would be reaped at the next tick', () => {
  const { self } = bench();
  receive(self, tableEvent({ kind: 'delete', residualReapSeconds: 5 }));
  assert.equal(self.engine.stats().tombstones, 0);
  self.kill();
});

test('a tombstone that finds no room is refused with a warning', () => {
  const { self } = bench({ tables: withLimits({ maxTombstones: 1 }) });
  receive(self, tableEvent({ kind: 'delete', key: 'young', time: 20 }));
  receive(self, tableEvent({ kind: 'delete', key: 'old', time: 10, residualReapSeconds: 600 }));
  assert.equal(dropped(self, 'limit'), 1);
  assert.deepEqual(warningCodes(self), ['WARN_LIMIT']);
  self.kill();
});

test('an entry of a living owner stays, although its sender counts the owner as failed', () => {
  const { cluster, self } = bench();
  receive(self, tableEvent({ residualReapSeconds: 1 }));
  cluster.clock.runFor(11_000);
  assert.deepEqual(view(self), { k: 'v' });
  self.kill();
});

test('a member counts as joining if any copy of its join says so', () => {
  const { self } = bench();
  const isReady = (): boolean => self.engine.state.attachments.isReady('prod', 'peer');
  assert.ok(isReady());
  const join = { kind: 'join', time: 5, node: 'peer', network: 'prod' } as const;
  receive(self, networkEvent({ ...join, isJoining: true }));
  assert.ok(!isReady());
  self.kill();
});

test('a node that bootstrapped joins again when it hears of a member that has been ready for longer', () => {
  const join = { kind: 'join', time: 9, node: 'other', network: 'prod' } as const;
  const older = { ...join, readyMs: 60_000 };
  const cases: [string, NetworkEvent[], string][] = [
    ['an older member', [older], 'joining'],
    ['a younger member', [join], 'ready'],
    ['an older member whose first copy lacked its age', [join, older], 'joining'],
    ['a member that is joining', [{ ...older, isJoining: true }], 'ready'],
    ['a member that leaves', [join, { ...older, kind: 'leave', time: 10 }], 'ready'],
  ];
  for (const [name, events, standing] of cases) {
    const { self } = bench();
    for (const event of events) receive(self, networkEvent(event));
    assert.equal(self.engine.standings.of('prod')?.value, standing, name);
    self.kill();
  }
});

test('network events are ordered by time per node and network', () => {
  const base = { node: 'peer', network: 'prod' };
  const cases: [string, NetworkEvent, boolean, string | null][] = [
    ['a newer leave', { ...base, kind: 'leave', time: 6 }, false, null],
    ['an equal leave', { ...base, kind: 'leave', time: 5 }, true, 'stale'],
    ['an older leave', { ...base, kind: 'leave', time: 4 }, true, 'stale'],
    ['a newer join', { ...base, kind: 'join', time: 6 }, true, null],
    ['an invalid kind', { ...base, kind: 'invalid', time: 9 }, true, 'kind'],
    ['an invalid name', { ...base, kind: 'join', time: 9, network: '' }, true, 'name'],
    ['too large a time', { ...base, kind: 'leave', time: 2n ** 60n }, true, 'time'],
    [
      'another network',
      { kind: 'leave', time: 9, node: 'peer', network: 'x' },
      true,
      'notAttached',
    ],
    ['a stranger', { kind: 'join', time: 9, node: 'who', network: 'x' }, true, 'nodeUnknown'],
  ];
  for (const [name, event, stays, reason] of cases) {
    const { self } = bench();
    receive(self, tableEvent({ time: 10 }));
    const before = self.engine.stats().queued.cluster;
    receive(self, networkEvent(event));
    assert.equal(self.engine.peers('prod').includes('peer'), stays, name);
    assert.equal(self.engine.stats().entries, stays ? 1 : 0, name);
    if (reason !== null) {
      assert.equal(dropped(self, reason), 1, name);
      assert.equal(self.engine.stats().queued.cluster, before, name);
    }
    self.kill();
  }
});

test('an attachment that arrives before its node is applied when the node joins', () => {
  const { self } = bench();
  receive(self, networkEvent({ kind: 'join', time: 1, node: 'late', network: 'prod' }));
  receive(self, tableEvent({ owner: 'late', key: 'l' }));
  assert.deepEqual(view(self), {});
  joined(self, 'late', 9);
  assert.deepEqual(view(self), { l: 'v' });
  assert.ok(self.engine.peers('prod').includes('late'));
  assert.equal(self.engine.stats().counters['tables.early.replayed'], 2);
  self.kill();
});

test('a late attachment of a stopped process is not replayed for its successor', () => {
  const { self } = bench();
  receive(self, nodeEvent({ kind: 'leave', time: 20, node: 'peer' }));
  receive(self, networkEvent({ kind: 'join', time: 19, node: 'peer', network: 'prod' }));
  receive(self, networkEvent({ kind: 'join', time: 21, node: 'peer', network: 'next' }));
  joined(self, 'peer', 2);
  const isOn = (network: string): boolean => self.engine.peers(network).includes('peer');
  assert.deepEqual([isOn('prod'), isOn('next')], [false, true]);
  self.kill();
});

test('early events are bounded by number and time', () => {
  const { cluster, self } = bench();
  for (let i = 0; i < 300; i += 1) {
    receive(self, tableEvent({ owner: 'other', key: `k${i}`, time: i + 1 }));
  }
  assert.equal(self.engine.stats().earlyEvents, 256);
  for (let i = 0; i < 1_000; i += 1) {
    receive(self, tableEvent({ owner: `n${i % 100}`, key: `k${i}`, time: i + 1 }));
  }
  assert.equal(self.engine.stats().earlyEvents, 1_000);
  cluster.clock.runFor(5_001);
  assert.equal(self.engine.stats().earlyEvents, 0);
  self.kill();
});

test('node events apply only to active remote nodes and only if newer', () => {
  const cases: [string, NodeEvent, string][] = [
    ['a leave', { kind: 'leave', time: 3, node: 'peer' }, 'peer'],
    ['a join', { kind: 'join', time: 3, node: 'peer' }, ''],
    ['our own leave', { kind: 'leave', time: 99, node: 'self' }, ''],
    ['a stranger', { kind: 'leave', time: 3, node: 'who' }, ''],
    ['an invalid kind', { kind: 'invalid', time: 3, node: 'peer' }, ''],
    ['too large a time', { kind: 'leave', time: 2n ** 62n, node: 'peer' }, ''],
  ];
  for (const [name, event, left] of cases) {
    const { self } = bench();
    receive(self, nodeEvent(event));
    assert.equal(self.engine.state.nodes.names('left').join(), left, name);
    self.kill();
  }
  const { self } = bench();
  receive(self, nodeEvent({ kind: 'join', time: 7, node: 'peer' }));
  receive(self, nodeEvent({ kind: 'leave', time: 7, node: 'peer' }));
  assert.deepEqual(self.engine.state.nodes.names('left'), []);
  const queued = self.engine.stats().queued.cluster;
  receive(self, nodeEvent({ kind: 'leave', time: 8, node: 'peer' }));
  assert.equal(self.engine.stats().queued.cluster, queued + 1, 'the leave is relayed');
  assert.deepEqual(self.engine.state.nodes.names('left'), ['peer']);
  assert.equal(self.engine.stats().entries, 0);
  self.kill();
});

// @shows lifetimes-2
test('events of a failed owner are stored hidden and appear when it returns', async () => {
  const { self } = bench({ features: 'go' });
  receive(self, tableEvent({ time: 10, key: 'old' }));
  gone(self, 'peer');
  const watch = self.watch();
  receive(self, tableEvent({ time: 11, key: 'new' }));
  receive(self, tableEvent({ kind: 'delete', time: 12, key: 'old' }));
  assert.deepEqual(view(self), {});
  assert.equal(watch.bufferedCount, 0);
  joined(self, 'peer', 2, 'go');
  assert.deepEqual(view(self), { new: 'v' });
  assert.equal(watch.bufferedCount, 1);
  const { value } = (await watch.next()) as { value: Change };
  assert.equal(value.kind, 'create');
  self.kill();
});

test('a hidden entry answers a repair with an older write, but not one with its own copy', () => {
  const { self } = bench();
  joined(self, 'third', 3);
  receive(self, tableEvent({ time: 10 }));
  gone(self, 'peer');
  const sentAfterRepair = (time: number): number => {
    const payload = encodeCompoundMessage([tableEvent({ time })]);
    const repair = { time: 30, isRequest: false, node: 'third', networks: [], payload };
    receive(self, wrapGossip(GOSSIP_TYPE.bulkSync, encodeBulkSync(repair)));
    return self.engine.stats().counters['tables.comparisons.sent'] ?? 0;
  };
  // The sender would answer an answer in the same way, without end.
  assert.equal(sentAfterRepair(10), 0);
  assert.equal(sentAfterRepair(9), 1);
  self.kill();
});

test('a failed node that turns out to have left loses its entries without a second delete', () => {
  const { self } = bench();
  receive(self, tableEvent({ time: 10 }));
  const watch = self.watch();
  gone(self, 'peer');
  gone(self, 'peer', true);
  assert.equal(self.engine.stats().entries, 0);
  assert.deepEqual(self.engine.state.nodes.names('left'), ['peer']);
  // Only the delete caused by the failure is buffered.
  assert.equal(watch.bufferedCount, 1);
  self.kill();
});

test('a hidden key can be created again, but not updated or deleted', () => {
  const { self } = bench();
  receive(self, tableEvent({ time: 10 }));
  gone(self, 'peer');
  const at = { keyspace: asKeyspace('prod'), table: 't', key: 'k' };
  assert.throws(
    () => {
      self.engine.writer.update(at, encode('x'));
    },
    { code: 'ERR_ENTRY_NOT_FOUND' },
  );
  assert.equal(self.engine.writer.delete(at), false);
  assert.equal(self.engine.stats().tombstones, 0);
  self.engine.writer.create(at, encode('mine'));
  joined(self, 'peer', 2);
  receive(self, tableEvent({ time: 10 }));
  assert.equal(self.get(at)?.owner, 'self');
  self.kill();
});

test('a sync reply lists attachments before entries, even for an empty request', () => {
  const { cluster, self, sent } = bench();
  receive(self, tableEvent({ time: 10 }));
  receive(self, tableEvent({ kind: 'delete', time: 11, key: 'd' }));
  sent.length = 0;
  receive(self, bulk([], 20, true));
  cluster.clock.runFor(2);
  const answers = sent.filter(({ bytes }) => decodeGossip(bytes).type === GOSSIP_TYPE.bulkSync);
  assert.equal(answers.length, 1);
  const answer = decodeBulkSync(decodeGossip(answers[0]?.bytes as Uint8Array).data);
  assert.equal(answer.isRequest, false);
  assert.ok(answer.time > 20);
  const parts = [...compoundParts(decodeGossip(answer.payload).data)].map((part) => {
    const { type, data } = decodeGossip(part);
    if (type === GOSSIP_TYPE.networkEvent) {
      const event = decodeNetworkEvent(data);
      return `${event.kind} ${event.node}`;
    }
    const event = decodeTableEvent(data);
    return `${event.kind} ${event.key} ${event.residualReapSeconds}`;
  });
  assert.deepEqual(parts, ['join self', 'join peer', 'create k 0', 'delete d 1795']);
  self.kill();
});

test('a sync request from an unknown node is answered once the node joins', () => {
  const { cluster, self, sent } = bench();
  const body = { time: 9, isRequest: true, node: 'late', networks: ['prod'] };
  const payload = encodeCompoundMessage([
    networkEvent({ kind: 'join', time: 4, node: 'late', network: 'prod' }),
    tableEvent({ owner: 'late', time: 8, key: 'l' }),
  ]);
  receive(self, wrapGossip(GOSSIP_TYPE.bulkSync, encodeBulkSync({ ...body, payload })));
  cluster.clock.runFor(100);
  const answers = (): number =>
    sent.filter((it) => it.to === 'late' && decodeGossip(it.bytes).type === GOSSIP_TYPE.bulkSync)
      .length;
  assert.equal(answers(), 0);
  assert.deepEqual(view(self), {});
  joined(self, 'late', 9);
  cluster.clock.runFor(2);
  assert.equal(answers(), 1);
  assert.deepEqual(view(self), { l: 'v' });
  receive(
    self,
    wrapGossip(GOSSIP_TYPE.bulkSync, encodeBulkSync({ ...body, node: 'never', payload })),
  );
  cluster.clock.runFor(31_000);
  assert.equal(self.engine.stats().counters['tables.sync.unanswered'], 1);
  self.kill();
});

test('attachments in a sync are applied but not relayed', () => {
  const { self } = bench();
  const before = self.engine.stats().queued.cluster;
  receive(
    self,
    bulk([
      networkEvent({ kind: 'join', time: 4, node: 'other', network: 'prod' }),
      tableEvent({ owner: 'other', time: 30 }),
    ]),
  );
  assert.deepEqual(view(self), { k: 'v' });
  assert.equal(self.engine.stats().queued.cluster, before);
  self.kill();
});

test('compounds nest up to four levels, and a malformed part does not affect the others', () => {
  const { self } = bench();
  const wrap = (depth: number, message: Uint8Array): Uint8Array =>
    depth === 0 ? message : wrap(depth - 1, encodeCompoundMessage([message]));
  receive(self, wrap(4, tableEvent({ key: 'four' })));
  receive(self, wrap(5, tableEvent({ key: 'five' })));
  receive(self, encodeCompoundMessage([new Uint8Array([0xff]), tableEvent({ key: 'after' })]));
  assert.deepEqual(Object.keys(view(self)), ['after', 'four']);
  assert.equal(dropped(self, 'depth'), 1);
  assert.equal(dropped(self, 'malformed'), 1);
  self.kill();
});

test('a push/pull lists all attachments, keeps their times in a join with company, and is not relayed', () => {
  const { self } = bench();
  const read = (join: boolean): string[] =>
    decodeNetworkPushPull(decodeGossip(self.engine.events.localState(join)).data).networks.map(
      (entry) => `${entry.node} ${entry.network} ${entry.time}`,
    );
  assert.deepEqual(read(false), ['self prod 2', 'peer prod 5']); // 1 was the join, 2 its readiness
  assert.deepEqual(read(true), read(false));
  const before = self.engine.stats().queued.cluster;
  const networks = [
    { network: 'prod', time: 8, node: 'other', isLeaving: false },
    { network: 'prod', time: 9, node: 'peer', isLeaving: true },
  ];
  const inner = encodeNetworkPushPull({ time: 50, node: 'other', networks });
  self.engine.events.mergeRemoteState(wrapGossip(GOSSIP_TYPE.pushPull, inner));
  assert.deepEqual(self.engine.peers('prod'), ['other', 'self']);
  assert.equal(self.engine.stats().queued.cluster, before);
  assert.equal(self.engine.stats().clocks.network, 51);
  for (const junk of [new Uint8Array(0), new Uint8Array([0xff]), tableEvent({})]) {
    self.engine.events.mergeRemoteState(junk);
  }
  const droppedBefore = dropped(self, 'type');
  const leave = [{ network: 'prod', time: 60, node: 'other', isLeaving: true }];
  const body = encodeNetworkPushPull({ time: 60, node: 'other', networks: leave });
  self.engine.events.mergeRemoteState(wrapGossip(GOSSIP_TYPE.bulkSync, body));
  assert.equal(dropped(self, 'type'), droppedBefore + 1);
  assert.deepEqual(self.engine.peers('prod'), ['other', 'self']);
  self.kill();
});

test('a push/pull may carry an attachment before its node is known', () => {
  const { self } = bench();
  const networks = [{ network: 'prod', time: 8, node: 'late', isLeaving: false }];
  const inner = encodeNetworkPushPull({ time: 50, node: 'other', networks });
  self.engine.events.mergeRemoteState(wrapGossip(GOSSIP_TYPE.pushPull, inner));
  assert.ok(!self.engine.peers('prod').includes('late'));
  joined(self, 'late', 4);
  assert.ok(self.engine.peers('prod').includes('late'));
  self.kill();
});

test('wrong events in the name of the local node are corrected', () => {
  const { self } = bench();
  self.engine.writer.create(
    { keyspace: asKeyspace('prod'), table: 't', key: 'mine' },
    encode('now'),
  );
  receive(self, tableEvent({ owner: 'self', key: 'mine', time: 70 }));
  assert.equal(view(self)['mine'], 'now');
  assert.equal(self.get({ keyspace: asKeyspace('prod'), table: 't', key: 'mine' })?.time, 71);
  receive(self, tableEvent({ owner: 'self', key: 'ghost', time: 80 }));
  assert.equal(self.engine.stats().tombstones, 1);
  assert.equal(self.engine.stats().clocks.table, 81);
  // Echoes of stored entries change nothing.
  receive(self, tableEvent({ owner: 'self', key: 'mine', time: 71, value: encode('now') }));
  assert.equal(self.engine.stats().clocks.table, 81);
  self.engine.refuter.suspend(Infinity);
  receive(self, tableEvent({ owner: 'self', key: 'ghost2', time: 90 }));
  assert.equal(self.engine.stats().tombstones, 1);
  self.kill();
});

test('corrections are deferred during a join, up to 8 MiB of values, and sent afterwards', () => {
  const { cluster, self } = bench();
  self.engine.refuter.hold(1_000);
  const value = new Uint8Array(1_048_576);
  for (let i = 0; i < 10; i += 1) {
    receive(self, tableEvent({ owner: 'self', key: `k${i}`, time: 80 + i, value }));
  }
  // Large messages are read in slices. No correction has been sent yet.
  cluster.clock.runFor(500);
  assert.equal(self.engine.stats().tombstones, 0);
  assert.equal(self.engine.stats().counters['tables.ghosts.unanswered'], 2);
  cluster.clock.runFor(600);
  assert.equal(self.engine.stats().tombstones, 8);
  self.kill();
});

test('deferred corrections are dropped during a name conflict', () => {
  const { cluster, self } = bench();
  self.engine.refuter.hold(1_000);
  receive(self, tableEvent({ owner: 'self', key: 'twin', time: 80 }));
  self.engine.refuter.suspend(Infinity);
  cluster.clock.runFor(2_000);
  assert.equal(self.engine.stats().tombstones, 0);
  self.kill();
});

test('two wrong local entries in one sync are corrected separately', () => {
  const { cluster, self } = bench();
  self.engine.refuter.hold(1_000);
  const events = ['a', 'b'].map((key) => tableEvent({ owner: 'self', key, time: 80 }));
  receive(self, bulk(events));
  cluster.clock.runFor(2_000);
  assert.equal(self.engine.stats().tombstones, 2);
  self.kill();
});

test('synced values survive reuse of the message buffer and updates of adjacent entries', () => {
  const { cluster, self } = bench();
  const at = (i: number) => ({ keyspace: asKeyspace('prod'), table: 't', key: `k${i}` });
  const valueOf = (i: number) => Uint8Array.from({ length: 4 * i }, (_, k) => i + k);
  const COUNT = 80;
  const events = Array.from({ length: COUNT }, (_, i) =>
    tableEvent({ key: at(i).key, time: 10 + i, value: valueOf(i) }),
  );
  const message = bulk(events);
  receive(self, message);
  cluster.clock.runFor(100);
  message.fill(0xee);
  for (let i = 0; i < COUNT; i += 2) {
    receive(self, tableEvent({ key: at(i).key, time: 200 + i, value: encode('new') }));
  }
  for (let i = 0; i < COUNT; i += 1) {
    const expected = i % 2 === 0 ? encode('new') : valueOf(i);
    assert.deepEqual(self.get(at(i))?.value, expected, `${i}`);
  }
  self.kill();
});

test('a false join of the local node is corrected by a leave, and a false leave by a join', () => {
  const { self } = bench();
  const answers = (): string[] =>
    self.engine.events.getBroadcasts(3, 1_400, true).flatMap((bytes) => {
      const { type, data } = decodeGossip(bytes);
      if (type !== GOSSIP_TYPE.networkEvent) return [];
      const event = decodeNetworkEvent(data);
      return event.node === 'self' ? [`${event.kind} ${event.network} ${event.time}`] : [];
    });
  answers();
  const event = { node: 'self', network: 'old', time: 40 } as const;
  receive(self, networkEvent({ ...event, kind: 'join' }));
  assert.deepEqual(answers(), ['leave old 42']);
  receive(self, networkEvent({ ...event, network: 'prod', kind: 'leave', time: 50 }));
  assert.deepEqual(answers(), ['join prod 52']);
  receive(self, networkEvent({ ...event, kind: 'leave', time: 60 }));
  assert.deepEqual(answers(), []);
  self.kill();
});

// @shows bounds-2 malicious-2
test('nodes, networks and entries above the caps are rejected and counted', () => {
  const limits = { maxEntries: 3, maxNodes: 4, maxNetworks: 2, maxNetworksPerNode: 2 };
  const base = new FakeCluster();
  const cluster = new FakeCluster({
    tables: { limits: { ...base.tables.limits, ...limits } },
  });
  const self = cluster.start('self');
  self.engine.joinNetwork('prod');
  for (let i = 0; i < 10; i += 1) joined(self, `n${i}`, 20 + i);
  assert.equal(self.engine.state.nodes.names('active').length, 4);
  for (const network of ['prod', 'x', 'y', 'z']) {
    receive(self, networkEvent({ kind: 'join', time: 1, node: 'n0', network }));
  }
  for (const key of ['1', '2', '3', '4', '5']) {
    receive(self, tableEvent({ owner: 'n0', key, time: 5 }));
  }
  assert.equal(self.engine.stats().entries, 3);
  assert.equal(dropped(self, 'limit'), 7 + 2 + 2);
  receive(self, tableEvent({ owner: 'n0', key: '1', time: 6, value: encode('w') }));
  assert.equal(view(self)['1'], 'w');
  self.kill();
});
