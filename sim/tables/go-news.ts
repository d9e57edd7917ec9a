import type { UserDelegate } from '../../src/memberlist/index.ts';
import { BroadcastQueue } from '../../src/memberlist/index.ts';
import { MemberCluster } from '../../testkit/memberlists.ts';
import type { OnProgress } from '../framework/progress.ts';
import { ignoreProgress } from '../framework/progress.ts';
import { joinAll } from './join-all.ts';

/**
 * Spreads user broadcasts by memberlist's rules only. A message waits in a transmit-limited queue for the next tick,
 * each of three recipients costs one transmit, and a member relays it on first receipt. The queue belongs to a
 * delegate, so there are no immediate sends. Probing, push/pull and rejoining are off. That leaves only our membership
 * gossip, whose results can be compared with a model of Go's.
 */

/** Options of a {@link GoCluster}. */
export interface GoClusterOptions {
  readonly seed: number;
  readonly nodes: number;
}

const RETRANSMIT_MULT = 4;

/** A cluster of members that spread messages by Go's rules. */
export class GoCluster extends MemberCluster {
  readonly #members: GoMember[] = [];
  /** Messages still queued, over all members. */
  #waiting = 0;

  static async form(
    { nodes, ...made }: GoClusterOptions,
    onProgress: OnProgress = ignoreProgress,
  ): Promise<GoCluster> {
    const cluster = new GoCluster(made);
    for (let i = 0; i < nodes; i += 1) await cluster.#spawn();
    const members = cluster.#members;
    await joinAll(cluster, members, onProgress);
    const isWhole = (): boolean => members.every((each) => each.memberCount === nodes);
    // Gossip without repair sometimes misses a member, so members with an incomplete view join again.
    for (
      let tries = 0;
      tries < MAX_JOINS && !cluster.clock.runUntil(isWhole, FORMING_MS);
      tries += 1
    ) {
      const [seed, ...others] = members;
      const lacking = others.filter((each) => each.memberCount < nodes);
      await joinAll(cluster, seed === undefined ? [] : [seed, ...lacking]);
    }
    if (!isWhole()) throw new Error(`a cluster of ${nodes} did not form`);
    return cluster;
  }

  get size(): number {
    return this.#members.length;
  }

  /**
   * Broadcasts from one member and advances time until all relaying stops.
   *
   * @returns milliseconds until each member knew it, by member; null for those that never did
   */
  tell(from: number, message: number): readonly (number | null)[] {
    const { clock } = this;
    const startedAt = clock.now();
    const payload = new Uint8Array(4);
    new DataView(payload.buffer).setUint32(0, message);
    this.#members[from]?.hear(payload);
    do {
      clock.runUntil(() => this.#waiting === 0, MAX_SPREAD_MS);
      clock.runFor(ARRIVAL_MS);
    } while (this.#waiting > 0);
    return this.#members.map(({ heard }) => {
      return heard.message === message ? heard.at - startedAt : null;
    });
  }

  async #spawn(): Promise<void> {
    const heard = { message: -1, at: 0 };
    const queue = new BroadcastQueue({
      nodeCount: (): number => member.memberCount,
      retransmitMult: RETRANSMIT_MULT,
    });
    const hear = (payload: Uint8Array): void => {
      const message = new DataView(payload.buffer, payload.byteOffset).getUint32(0);
      if (heard.message === message) return;
      heard.message = message;
      heard.at = this.clock.now();
      this.#waiting += 1;
      const finished = (): void => {
        this.#waiting -= 1;
      };
      queue.queue({ message: payload.slice(), key: null, finished });
    };
    const user: UserDelegate = {
      getBroadcasts: (overheadBytes, limitBytes, freshOnly) =>
        freshOnly ? [] : queue.getBroadcasts(overheadBytes, limitBytes),
      onUserMessage: hear,
    };
    const { member, host } = await this.spawn(
      {
        wire: 'memberlist',
        probe: { intervalMs: false },
        pushPull: { intervalMs: false },
        rejoin: { reconnectIntervalMs: false, bootstrapIntervalMs: false },
      },
      { delegates: { user } },
    );
    const join = async (targets: readonly string[]): Promise<number> => member.join(targets);
    this.#members.push({
      host,
      join,
      hear,
      heard,
      get memberCount() {
        return member.memberCount;
      },
    });
  }
}

interface GoMember {
  readonly host: string;
  readonly memberCount: number;
  readonly heard: { readonly message: number; readonly at: number };
  readonly hear: (payload: Uint8Array) => void;
  readonly join: (targets: readonly string[]) => Promise<number>;
}

/** Virtual milliseconds allowed for gossip to announce a joiner. */
const FORMING_MS = 5_000;
const MAX_JOINS = 10;
/** Longer than any message circulates. */
const MAX_SPREAD_MS = 60_000;
/** Longer than a packet is in flight. */
const ARRIVAL_MS = 20;
