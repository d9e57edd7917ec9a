import type { WireName } from '../../../src/codec/index.ts';
import { randomBelow, randomFraction, SeededRandom } from '../../../src/runtime/index.ts';
import type { TableNode } from '../../tables/cluster.ts';
import { TableCluster, tableOf } from '../../tables/cluster.ts';
import { GoCluster } from '../../tables/go-news.ts';
import type { Histogram } from '../../tables/histogram.ts';
import { count } from '../../tables/histogram.ts';
import type { PacketKind } from '../../tables/packets.ts';
import { emptyKinds, PACKET_KINDS, PacketReader } from '../../tables/packets.ts';
import { losing } from '../../framework/loss.ts';
import type { OnProgress } from '../../framework/progress.ts';
import { stage, ignoreProgress } from '../../framework/progress.ts';

/** Sends events through one cluster, each after the previous one has finished spreading. */

/** How events travel: by Go's rules alone, or as writes to a table with everything on. */
export type Way = 'go' | 'tables';

/** One cluster with its events. */
export interface DeliveryInput {
  readonly way: Way;
  readonly wire: WireName;
  readonly nodes: number;
  /** Share of packets that are lost, in percent. */
  readonly lossPercent: number;
  readonly events: number;
  readonly seed: number;
}

/** The outcome for one cluster. */
export interface DeliveryOutcome {
  readonly events: number;
  /** Events that a live node missed: permanently under Go's rules, or for five seconds in a table. */
  readonly missed: number;
  /** Milliseconds to reach all nodes, for each event that did. */
  readonly allMs: readonly number[];
  /** Copies of one event that one node sent, counted over events and nodes. */
  readonly copies: Histogram;
  /** Bytes in packets by kind, all nodes together; empty by Go's rules. */
  readonly bytes: Readonly<Record<PacketKind, number>>;
  /** Virtual seconds in which they were sent. */
  readonly seconds: number;
}

/** Simulates the events of one cluster. */
export async function playDelivery(
  input: DeliveryInput,
  onProgress: OnProgress = ignoreProgress,
): Promise<DeliveryOutcome> {
  return input.way === 'go' ? playGo(input, onProgress) : playTables(input, onProgress);
}

async function playGo(input: DeliveryInput, onProgress: OnProgress): Promise<DeliveryOutcome> {
  const { nodes, lossPercent, events, seed } = input;
  const formedAt = nodes / (nodes + events);
  const cluster = await GoCluster.form({ nodes, seed }, stage(onProgress, 0, formedAt));
  const telling = stage(onProgress, formedAt, 1);
  cluster.clock.runFor(SETTLE_MS);
  cluster.network.setLinks(losing(lossPercent / 100));
  const copies = new CopyCount(nodes);
  const random = new SeededRandom(seed * 3 + 1);
  let message = 0;
  // This cluster sends no other packets.
  cluster.network.onPacket = ({ host }) => {
    copies.add(String(message), host);
  };
  const allMs: number[] = [];
  for (; message < events; message += 1) {
    telling(message / events, `event ${message + 1} of ${events}`);
    // Gossip ticks have fixed phases, so start each event at a random offset.
    cluster.clock.runFor(randomFraction(random) * TICK_MS);
    copies.open(String(message));
    const heardMs = cluster.tell(randomBelow(random, nodes), message);
    if (heardMs.every((ms) => ms !== null)) allMs.push(Math.max(...heardMs));
  }
  telling(1, 'done');
  cluster.crash();
  const missed = events - allMs.length;
  return { events, missed, allMs, copies: copies.close(), bytes: emptyKinds(), seconds: 0 };
}

async function playTables(input: DeliveryInput, onProgress: OnProgress): Promise<DeliveryOutcome> {
  const { wire, nodes, lossPercent, events, seed } = input;
  // In a large cluster, startup is most of the work.
  const formedAt = nodes / (nodes + events / 4);
  const made = { nodes, seed, config: { wire } };
  const cluster = await TableCluster.form(made, stage(onProgress, 0, 0.3 * formedAt));
  await cluster.joinNetwork(cluster.members, stage(onProgress, 0.3 * formedAt, formedAt));
  const telling = stage(onProgress, formedAt, 1);
  cluster.clock.runFor(SETTLE_MS);
  cluster.network.setLinks(losing(lossPercent / 100));
  const copies = new CopyCount(nodes);
  const bytes = emptyKinds();
  const reader = new PacketReader({ wire });
  cluster.network.onPacket = ({ host }, _to, datagram) => {
    const packet = reader.read(datagram);
    for (const kind of PACKET_KINDS) bytes[kind] += packet.bytes[kind];
    for (const { key, time } of packet.writes) copies.add(`${key}@${time}`, host);
  };
  const startedAt = cluster.clock.now();
  const allMs: number[] = [];
  for (let event = 0; event < events; event += 1) {
    telling(event / events, `event ${event + 1} of ${events}`);
    cluster.clock.runFor(PAUSE_MS + randomFraction(cluster.random) * TICK_MS);
    const origin = cluster.members[randomBelow(cluster.random, nodes)] as TableNode;
    const ms = spread(cluster, origin, `k${event % KEYS}`, event, copies);
    if (ms !== null) allMs.push(ms);
  }
  cluster.clock.runFor(SETTLE_MS);
  const seconds = (cluster.clock.now() - startedAt) / 1000;
  telling(1, 'done');
  cluster.crash();
  return { events, missed: events - allMs.length, allMs, copies: copies.close(), bytes, seconds };
}

/** Milliseconds until all have a write; null when some do not after five seconds. */
function spread(
  cluster: TableCluster,
  origin: TableNode,
  key: string,
  event: number,
  copies: CopyCount,
): number | null {
  const startedAt = cluster.clock.now();
  const value = new Uint8Array(VALUE_BYTES);
  new DataView(value.buffer).setUint32(0, event);
  tableOf(origin).set(key, value);
  const time = tableOf(origin).get(key, { detail: true })?.time ?? Infinity;
  copies.open(`${key}@${time}`);
  let behind = cluster.members;
  while (cluster.clock.now() - startedAt < LIMIT_MS) {
    cluster.clock.runFor(1);
    behind = behind.filter((node) => {
      const held = tableOf(node).get(key, { detail: true });
      return held === undefined || held.time < time;
    });
    if (behind.length === 0) return cluster.clock.now() - startedAt;
  }
  return null;
}

/** Copies of each event by the node that sent them. */
export class CopyCount {
  readonly #nodes: number;
  readonly #events = new Map<string, Map<string, number>>();

  constructor(nodes: number) {
    this.#nodes = nodes;
  }

  /** Starts counting an event. Events that were not opened are ignored. */
  open(event: string): void {
    this.#events.set(event, new Map());
  }

  /** A node sent one copy to one member. */
  add(event: string, from: string): void {
    const senders = this.#events.get(event);
    if (senders !== undefined) senders.set(from, (senders.get(from) ?? 0) + 1);
  }

  /** How often each number of copies was sent, over events and nodes; nodes that sent none count. */
  close(): Histogram {
    const histogram: number[] = [];
    for (const senders of this.#events.values()) {
      for (const copies of senders.values()) count(histogram, copies);
      for (let i = senders.size; i < this.#nodes; i += 1) count(histogram, 0);
    }
    return histogram;
  }
}

const TICK_MS = 200;
/** Long enough to drain the broadcasts queued at startup. */
const SETTLE_MS = 8_000;
/** Pause after an event that all have; copies of it may still be sent, and are counted. */
const PAUSE_MS = 250;
/** An event counts as missed if a node still lacks it after this time. */
const LIMIT_MS = 5_000;
/** Few keys, so that tables stay small and every event but the first ones is an update. */
const KEYS = 16;
const VALUE_BYTES = 100;
