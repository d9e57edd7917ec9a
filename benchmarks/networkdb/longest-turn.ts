import type { NodeEvent } from '../../src/codec/index.ts';
import {
  asKeyspace,
  encodeAttachments,
  encodeCompoundMessage,
  encodeNetworkEvent,
  encodeNodeEvent,
  encodeTableEvent,
  GOSSIP_TYPE,
  joinNetworkPushPull,
  wrapGossip,
} from '../../src/codec/index.ts';
import type { ClusterNode } from '../../src/networkdb/index.ts';
import type { FakeNode } from '../../testkit/peers/fake-membership.ts';
import { FakeCluster } from '../../testkit/peers/fake-membership.ts';
import { cpuMs } from '../framework/timing.ts';
import { eventOf, keyOf, NETWORK, TABLE, valueOf } from '../framework/workload.ts';
import { bulkSyncOf, packedEvents } from './engine.ts';

/*
 * Measures how long each table handler blocks the event loop, with tables at their limits or as large as in a big
 * cluster. Covers single peer messages and background work. Time is virtual but the work is real: a turn is one
 * clock callback, or the initial call.
 *
 *   npm run compile && node .test-dist/benchmarks/networkdb/longest-turn.js [WORD]
 */

const ENTRIES = 100_000;
const MEMBERS = 2_000;
const NETWORKS = 4_000;
const PLAYS = 3;
const REAP_ENTRY_MS = 60_000;

interface Scene {
  readonly cluster: FakeCluster;
  readonly self: FakeNode;
}

/** A scenario and its setup. */
interface Case {
  readonly name: string;
  readonly prepare: (scene: Scene) => void;
  /** Builds the incoming message before timing starts. */
  readonly message?: () => Uint8Array;
  readonly run: (scene: Scene, message: Uint8Array) => void;
}

const memberOf = (at: number): ClusterNode => ({
  name: `member-${at}`,
  address: { host: `10.${(at >> 16) & 255}.${(at >> 8) & 255}.${at & 255}`, port: 7946 },
  metadata: new Uint8Array(0),
  hasLeft: false,
});

const joinOf = (node: string, network: string, time = 1): Uint8Array =>
  wrapGossip(GOSSIP_TYPE.networkEvent, encodeNetworkEvent({ kind: 'join', time, node, network }));

const nodeEventOf = (event: NodeEvent): Uint8Array =>
  wrapGossip(GOSSIP_TYPE.nodeEvent, encodeNodeEvent(event));

const settle = ({ cluster }: Scene): void => cluster.clock.runFor(20_000);

/** Adds members to the network. */
function fill({ self }: Scene, members: number): void {
  for (let at = 0; at < members; at += 1) {
    self.engine.events.nodeJoined(memberOf(at));
    self.engine.events.onUserMessage(joinOf(`member-${at}`, NETWORK));
  }
}

/** Adds `ENTRIES` entries owned by the first member. */
function fillEntries(scene: Scene, kind: 'create' | 'delete' = 'create'): void {
  const owner = 'member-0';
  for (let from = 0; from < ENTRIES; from += 1_000) {
    const parts = Array.from({ length: 1_000 }, (_, at) => {
      const event = {
        ...eventOf(from + at, owner),
        kind,
        residualReapSeconds: kind === 'delete' ? REAP_ENTRY_MS / 1_000 : 0,
      };
      return wrapGossip(GOSSIP_TYPE.tableEvent, encodeTableEvent(event));
    });
    scene.self.engine.events.onUserMessage(bulkSyncOf(owner, encodeCompoundMessage(parts)));
  }
  settle(scene);
}

function fillOwn(scene: Scene): void {
  for (let at = 0; at < ENTRIES; at += 1) {
    scene.self.engine.writer.create(
      { keyspace: asKeyspace(NETWORK), table: TABLE, key: keyOf(at) },
      valueOf(at),
    );
  }
  settle(scene);
}

/** Attaches the first members to many networks. */
function fillNetworks({ self }: Scene, members: number, networks: number): void {
  for (let at = 0; at < members; at += 1) {
    for (let n = 0; n < networks; n += 1) {
      self.engine.events.onUserMessage(joinOf(`member-${at}`, `network-${n}`));
    }
  }
}

const CASES: readonly Case[] = [
  {
    name: `a member with ${ENTRIES} entries fails`,
    prepare: (scene) => {
      fill(scene, MEMBERS);
      fillEntries(scene);
    },
    run: ({ self }) => self.engine.events.nodeGone(memberOf(0)),
  },
  {
    name: `a member with ${ENTRIES} entries leaves`,
    prepare: (scene) => {
      fill(scene, MEMBERS);
      fillEntries(scene);
    },
    run: ({ self }) => self.engine.events.nodeGone({ ...memberOf(0), hasLeft: true }),
  },
  {
    name: `${ENTRIES} entries of a failed member are forgotten`,
    prepare: (scene) => {
      fill(scene, MEMBERS);
      fillEntries(scene);
      scene.self.engine.events.nodeGone(memberOf(0));
      scene.cluster.clock.runFor(REAP_ENTRY_MS - 10_000);
    },
    run: () => undefined,
  },
  {
    name: `${ENTRIES} tombstones are forgotten`,
    prepare: (scene) => {
      fill(scene, 2);
      fillEntries(scene, 'delete');
      scene.cluster.clock.runFor(REAP_ENTRY_MS - 30_000);
    },
    run: () => undefined,
  },
  {
    name: `leave a network with ${ENTRIES} own entries`,
    prepare: (scene) => {
      fill(scene, 2);
      fillOwn(scene);
    },
    run: ({ self }) => self.engine.leaveNetwork(NETWORK),
  },
  {
    name: `a member asks for ${ENTRIES} entries`,
    prepare: (scene) => {
      fill(scene, 2);
      fillEntries(scene);
    },
    run: ({ self }) =>
      self.engine.events.onUserMessage(bulkSyncOf('member-1', new Uint8Array(0), true)),
  },
  {
    name: 'a bulk sync of 50,000 entries arrives',
    prepare: (scene) => fill(scene, 2),
    message: () => {
      const [payload = new Uint8Array(0)] = packedEvents('member-0', 50_000, 50_000);
      return bulkSyncOf('member-0', payload);
    },
    run: ({ self }, message) => self.engine.events.onUserMessage(message),
  },
  {
    name: `${MEMBERS} members on the network, and one write`,
    prepare: (scene) => fill(scene, MEMBERS),
    run: ({ self }) => {
      self.engine.writer.create(
        { keyspace: asKeyspace(NETWORK), table: TABLE, key: 'k' },
        valueOf(1),
      );
    },
  },
  {
    name: `a write to each of ${NETWORKS} networks`,
    prepare: (scene) => {
      fill(scene, 2);
      for (let n = 0; n < NETWORKS; n += 1) scene.self.engine.joinNetwork(`network-${n}`);
      fillNetworks(scene, 2, NETWORKS);
      settle(scene);
      for (let n = 0; n < NETWORKS; n += 1) {
        scene.self.engine.writer.create(
          { keyspace: asKeyspace(`network-${n}`), table: TABLE, key: 'k' },
          valueOf(1),
        );
      }
    },
    run: () => undefined,
  },
  {
    name: `a member on ${NETWORKS} networks fails`,
    prepare: (scene) => {
      fill(scene, 100);
      fillNetworks(scene, 50, NETWORKS);
      settle(scene);
    },
    run: ({ self }) => self.engine.events.nodeGone(memberOf(0)),
  },
  {
    name: `one packet: 40 members that are on ${NETWORKS} networks each say good-bye`,
    prepare: (scene) => {
      fill(scene, 100);
      fillNetworks(scene, 50, NETWORKS);
      settle(scene);
    },
    message: () => {
      const parts = Array.from({ length: 40 }, (_, at) =>
        nodeEventOf({ kind: 'leave', time: 10, node: `member-${at}` }),
      );
      return encodeCompoundMessage(parts);
    },
    run: ({ self }, message) => self.engine.events.onUserMessage(message),
  },
  {
    name: 'tell 200,000 attachments in a push/pull',
    prepare: (scene) => {
      fill(scene, 100);
      fillNetworks(scene, 50, NETWORKS);
      settle(scene);
    },
    run: ({ self }) => void self.engine.events.localState(false),
  },
  {
    name: 'hear of 200,000 attachments in a push/pull',
    prepare: (scene) => fill(scene, 100),
    message: () => {
      const runs = Array.from({ length: 50 }, (_, at) =>
        encodeAttachments(
          Array.from({ length: NETWORKS }, (_x, n) => ({
            ...{ network: `network-${n}`, node: `member-${at}`, time: 5, isLeaving: false },
          })),
        ),
      );
      const inner = joinNetworkPushPull({ time: 5, node: 'member-1' }, runs);
      return wrapGossip(GOSSIP_TYPE.pushPull, inner);
    },
    run: ({ self }, message) => self.engine.events.mergeRemoteState(message),
  },
  {
    name: 'corrections of 4,096 entries that were held back around a join',
    prepare: (scene) => {
      fill(scene, 2);
      scene.self.engine.refuter.hold(1_000);
      const [payload = new Uint8Array(0)] = packedEvents('self', 4_096, 4_096);
      scene.self.engine.events.onUserMessage(bulkSyncOf('member-0', payload));
      scene.cluster.clock.runFor(900);
    },
    run: () => undefined,
  },
  {
    name: `stats() with ${MEMBERS} owners on ${NETWORKS / 10} networks`,
    prepare: (scene) => {
      fill(scene, MEMBERS);
      for (let n = 0; n < NETWORKS / 10; n += 1) scene.self.engine.joinNetwork(`network-${n}`);
      fillNetworks(scene, 100, NETWORKS / 10);
      settle(scene);
    },
    run: ({ self }) => void self.engine.stats(),
  },
];

/** Milliseconds of the longest turn within half a minute. */
function longestTurn({ prepare, run, message }: Case): number {
  const cluster = new FakeCluster({ tables: { reapEntryMs: REAP_ENTRY_MS } });
  const self = cluster.start('self');
  cluster.packet = () => undefined;
  cluster.stream = (_from, _to, _bytes, done) => {
    cluster.clock.schedule(1, () => done(null));
  };
  self.engine.joinNetwork(NETWORK);
  const scene = { cluster, self };
  prepare(scene);
  const bytes = message?.() ?? new Uint8Array(0);
  const end = cluster.clock.now() + 30_000;
  let longest = 0;
  const time = (turn: () => void): void => {
    const before = { wall: performance.now(), cpu: cpuMs() };
    turn();
    // The minimum excludes both other processes (wall time) and background GC threads (CPU time).
    const ms = Math.min(performance.now() - before.wall, cpuMs() - before.cpu);
    longest = Math.max(longest, ms);
  };
  time(() => run(scene, bytes));
  while ((cluster.clock.nextTime() ?? Infinity) < end) time(() => cluster.clock.runNext());
  self.kill();
  return longest;
}

const [word = ''] = process.argv.slice(2);
console.log('Longest event loop turn in milliseconds, best of three runs:');
for (const each of CASES.filter(({ name }) => name.includes(word))) {
  const turns = Array.from({ length: PLAYS }, () => longestTurn(each));
  console.log(
    `${Math.min(...turns)
      .toFixed(1)
      .padStart(8)}  ${each.name}`,
  );
}
