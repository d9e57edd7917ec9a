import type { Comparison, Keyspace, KeyspaceVectors } from '../../../codec/index.ts';
import { sample } from '../../../runtime/index.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import type { Uses } from '../../replica/context.ts';
import { ALL_TABLES } from '../../store/version-vectors.ts';
import { tally } from '../../store/map-keys.ts';
import { isValidName } from '../../store/names.ts';
import { isLasting, networkOf } from '../../store/keyspaces.ts';
import type { ComparisonClient, Request } from '../compare/client.ts';
import { summarizeKeyspace } from '../compare/ranges.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';

/*
 * Copies the peers' version vectors, so that they survive when processes are replaced. A vector lists the serial
 * numbers of the writes to lasting entries (those that outlive their writer) that a node has seen. A node treats a
 * write that it has seen but no longer holds as deleted (`version-vectors.ts`).
 *
 * So we may adopt a peer's vectors only once we hold all of its entries. Otherwise we would take an
 * entry that we have not received yet for a deleted one. There are two ways to know that we do:
 *
 *   a bulk sync covers a whole keyspace         its last chunk has the vectors, and the number of entries
 *   our checksum of a keyspace equals a peer's  we send the checksum, and get the vectors if it still matches
 *
 * We ask only after we may have missed a write, so a cluster in which every write arrives sends nothing.
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'expiry'
  | 'versionVectors'
  | 'localName'
  | 'nodes'
  | 'options'
  | 'random'
  | 'store'
  | 'tableClock'
>;

const PEERS_ASKED = 2;

/** After an answer, we ask nobody for this long. That bounds the traffic when writes are missed all the time. */
const PAUSE_MS = 30_000;

/** The most keyspaces that one reaper tick asks about. */
const KEYSPACES_AT_ONCE = 8;

/** What one message of a bulk sync has brought. */
export interface SyncedChunk {
  /**
   * By lasting keyspace: how many entries the message had. Infinity if a limit refused one of them, so that the total
   * cannot match the sender's count.
   */
  readonly counts: Map<Keyspace, number>;
  memories: readonly KeyspaceVectors[];
}

/** What the chunks of a peer's running bulk sync have brought so far. */
interface Progress {
  readonly counts: Map<Keyspace, number>;
  readonly dropCount: number;
  at: number;
}

/** Fetches and adopts the peers' version vectors. */
export class VersionVectorExchange {
  readonly #state: Context;
  readonly #client: ComparisonClient;
  readonly #syncs = new Map<string, Progress>();
  /** The keyspaces to ask about, longest waiting first. */
  readonly #wanted = new Set<Keyspace>();
  #requests: Request[] = [];
  #pausedUntil = 0;

  constructor(state: Context, client: ComparisonClient) {
    this.#state = state;
    this.#client = client;
  }

  /** Notes that peers may have seen writes to a lasting keyspace that never reached this node. */
  want(keyspace: Keyspace): void {
    this.#wanted.add(keyspace);
  }

  /** Handles a message of a bulk sync, once it and the earlier ones are applied. */
  synced(peer: string, { counts, memories }: SyncedChunk, isLast: boolean): void {
    const { clock, versionVectors, nodes, random } = this.#state;
    const { dropCount } = versionVectors;
    const progress = this.#syncs.get(peer) ?? {
      counts: new Map<Keyspace, number>(),
      dropCount,
      at: 0,
    };
    for (const [keyspace, count] of counts) tally(progress.counts, keyspace, count);
    progress.at = clock.now();
    if (!isLast) {
      if (counts.size > 0 && nodes.get(peer) !== undefined) this.#syncs.set(peer, progress);
      return;
    }
    this.#syncs.delete(peer);
    for (const vectors of memories.filter(({ keyspace }) => this.#isJoined(keyspace))) {
      // Also count the entries that the sender left out because we held them, unless we have since restarted or dropped
      // them.
      const { omitted = 0, storeId } = vectors;
      const held = omitted > 0 && storeId === versionVectors.storeId(random) ? omitted : 0;
      const count = (progress.counts.get(vectors.keyspace) ?? 0) + held;
      if (count !== vectors.entries || progress.dropCount !== dropCount)
        this.want(vectors.keyspace);
      else {
        this.#adopt(vectors);
        this.#wanted.delete(vectors.keyspace);
      }
    }
  }

  /** Runs at each reaper tick. It cancels the previous tick's requests, and sends new ones. */
  tick(): void {
    const { clock, options } = this.#state;
    for (const [peer, { at }] of this.#syncs)
      if (clock.now() - at > options.bulkSyncTimeoutMs) this.#syncs.delete(peer);
    for (const request of this.#requests) request.cancel();
    this.#requests = [];
    if (clock.now() < this.#pausedUntil) return;
    for (const keyspace of [...this.#wanted].slice(0, KEYSPACES_AT_ONCE)) this.#ask(keyspace);
  }

  #ask(keyspace: Keyspace): void {
    const state = this.#state;
    this.#wanted.delete(keyspace);
    if (!this.#isJoined(keyspace)) return;
    this.want(keyspace);
    const { dropCount } = state.versionVectors;
    let hasNews = false;
    const request = this.#client.open(({ memories = [] }: Comparison) => {
      const vectors = memories.find((each) => each.keyspace === keyspace);
      if (vectors === undefined || dropCount !== state.versionVectors.dropCount) return;
      this.#pausedUntil = state.clock.now() + PAUSE_MS;
      hasNews = this.#adopt(vectors) || hasNews;
      // If these peers knew more than we did, others may too, so ask again later.
      if (hasNews) this.want(keyspace);
      else this.#wanted.delete(keyspace);
    });
    this.#requests.push(request);
    const peers = otherHolders(state, networkOf(keyspace)).filter((it) => isCurrent(state, it));
    for (const peer of sample(state.random, peers, PEERS_ASKED))
      request.askForVectors(peer, [summarizeKeyspace(state.store, keyspace)]);
  }

  #isJoined(keyspace: Keyspace): boolean {
    return isLasting(keyspace) && this.#state.attachments.held(networkOf(keyspace)) !== undefined;
  }

  /** Adds a peer's version vectors to ours. @returns whether we learned new serial numbers, and all fit */
  #adopt({ tables }: KeyspaceVectors): boolean {
    const { expiry, versionVectors, tableClock } = this.#state;
    versionVectors.noteDate(expiry.now());
    const valid = tables.filter(
      ({ table, cutoff }) =>
        (table === ALL_TABLES || isValidName('table', table)) && tableClock.judge(cutoff) === 'ok',
    );
    return versionVectors.adopt(valid);
  }
}
