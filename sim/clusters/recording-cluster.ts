import type { MemberlistOptions, RuntimeOptions } from '../../src/memberlist/index.ts';
import { Memberlist } from '../../src/cluster/index.ts';
import { SeededRandom } from '../../src/runtime/index.ts';
import type { LinkSettings, MemoryRuntime } from '../../src/simulator/index.ts';
import { createMemoryRuntime, MemoryNetwork, VirtualClock } from '../../src/simulator/index.ts';
import type { OnProgress } from '../framework/progress.ts';
import { ignoreProgress } from '../framework/progress.ts';
import { settle } from './settle.ts';

/**
 * A cluster of plain memberlists in virtual time, with a log of all membership events. The log identifies members by index
 * ("place") to stay small in long runs.
 */

/**
 * Timeout for forming a cluster. Under Go's rules, gossip about one of 200 joiners can miss a member. That member then
 * needs one or two push/pulls, which are two minutes apart at this size.
 */
const WHOLE_WITHIN_MS = 600_000;

/** The kind of a membership event. */
export type ClusterEventKind = 'join' | 'suspect' | 'fail' | 'leave';

/** A membership event at one member. */
export interface ClusterEvent {
  /** Virtual milliseconds. */
  readonly at: number;
  readonly kind: ClusterEventKind;
  /** Place of the member that emitted the event. */
  readonly observer: number;
  /** Place of the member that it is about. */
  readonly subject: number;
}

/** One process with a member in it. */
export interface MemberNode {
  readonly member: Memberlist;
  readonly runtime: MemoryRuntime;
  readonly host: string;
}

/** Options of a cluster. */
export interface RecordingClusterOptions {
  /** The random seed. */
  readonly seed: number;
  /** Options of every member. */
  readonly config?: MemberlistOptions;
  readonly links?: Partial<LinkSettings>;
  /** Overrides the ports that a member receives. */
  readonly portsOf?: (runtime: MemoryRuntime, place: number) => RuntimeOptions;
}

/** A simulated network and the members on it. */
export class RecordingCluster {
  readonly clock: VirtualClock = new VirtualClock();
  readonly network: MemoryNetwork;
  readonly nodes: MemberNode[] = [];
  /** The events of all members, in time order. */
  readonly events: ClusterEvent[] = [];
  readonly #options: RecordingClusterOptions;
  readonly #placeOf = new Map<string, number>();
  #lives = 0;

  constructor(options: RecordingClusterOptions) {
    this.#options = options;
    this.network = new MemoryNetwork({
      clock: this.clock,
      random: new SeededRandom(options.seed * 3 + 2),
      ...options.links,
    });
  }

  /**
   * Starts a member in the next place, or replaces one that is gone.
   *
   * @param o - `host` and `config` override the usual ones of the place
   */
  async start(
    o: {
      readonly place?: number;
      readonly host?: string;
      readonly config?: MemberlistOptions;
    } = {},
  ): Promise<MemberNode> {
    const place = o.place ?? this.nodes.length;
    const host = o.host ?? hostOfPlace(place);
    const nodeName = nameOfPlace(place);
    this.#lives += 1;
    this.#placeOf.set(nodeName, place);
    const seed = this.#options.seed * 1_000_003 + this.#lives;
    const runtime = createMemoryRuntime({ network: this.network, host, seed });
    const ports = this.#options.portsOf?.(runtime, place) ?? runtime;
    const base = { nodeName, bindAddress: host, runtime: ports };
    const member = await this.settle(
      Memberlist.create({ ...base, ...this.#options.config, ...o.config }),
    );
    const node = { member, runtime, host };
    this.nodes[place] = node;
    this.#record(member, place);
    return node;
  }

  /** Starts `count` members, joins them through the first, and waits until all see each other. */
  async startJoined(count: number, onProgress: OnProgress = ignoreProgress): Promise<void> {
    while (this.nodes.length < count) await this.start();
    const [first, ...others] = this.nodes as [MemberNode, ...MemberNode[]];
    for (const [at, { member }] of others.entries()) {
      onProgress(at / count, `joined: ${at} of ${count}`);
      await this.settle(member.join([first.host]));
    }
    const isWhole = (): boolean => this.nodes.every(({ member }) => member.memberCount === count);
    if (!this.clock.runUntil(isWhole, WHOLE_WITHIN_MS))
      throw new Error(`a cluster of ${count} did not form within ${WHOLE_WITHIN_MS / 1_000} s`);
  }

  /** Advances time until the promise settles. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    return settle(this.clock, promise);
  }

  #record(member: Memberlist, observer: number): void {
    for (const kind of ['join', 'suspect', 'fail', 'leave'] as const) {
      member.on(kind, ({ name }) => {
        const subject = this.#placeOf.get(name);
        if (subject === undefined || subject === observer) return;
        this.events.push({ at: this.clock.now(), kind, observer, subject });
      });
    }
  }
}

/** Name of the member in a place. */
export function nameOfPlace(place: number): string {
  return `n${place}`;
}

/** Address of the host in a place. */
export function hostOfPlace(place: number): string {
  const at = place + 1;
  return `10.${(at >> 16) & 255}.${(at >> 8) & 255}.${at & 255}`;
}
