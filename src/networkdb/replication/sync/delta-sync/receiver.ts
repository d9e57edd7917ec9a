import type { ComparedRange, Comparison, Keyspace } from '../../../../codec/index.ts';
import { OFFERED_CHECKSUM } from '../../../../codec/index.ts';
import type { Uses } from '../../../replica/context.ts';
import type { Route } from '../../compare/client.ts';
import { NO_PIGGYBACK, sendComparison } from '../../compare/client.ts';
import type { Range } from '../../compare/ranges.ts';
import { boundsOf, entriesIn, hasChecksum, measure, RANGE_BYTES } from '../../compare/ranges.ts';
import { addressOf, recipientOf } from '../../../replica/peers/sharing.ts';
import type { SyncStreams } from '../sync-streams.ts';

type Context = Uses<
  | 'counters'
  | 'versionVectors'
  | 'localName'
  | 'membership'
  | 'nodes'
  | 'random'
  | 'slices'
  | 'store'
>;

/** The most offers that are examined at once. Further offers are ignored, and their senders repeat them. */
const MAX_RUNNING = 32;

/** A long loop yields to the scheduler (`slices.ts`) each time it has visited this many entries. */
const STEP_ENTRIES = 64;

/** Answers the offers of a delta sync (`delta-sync.ts`): says which of the described entries this node lacks. */
export class DeltaSyncReceiver {
  readonly #state: Context;
  /** The offers that are being examined, by number and sender. Their repeats are ignored. */
  readonly #running = new Set<string>();
  /** The latest offer from a sender that we do not know yet. It is answered as soon as gossip announces that sender. */
  #early: Comparison | null = null;
  readonly #streams: SyncStreams;

  constructor(state: Context, streams: SyncStreams) {
    this.#state = state;
    this.#streams = streams;
  }

  nodeJoined(node: string): void {
    const early = this.#early;
    if (early?.node !== node) return;
    this.#early = null;
    this.answer(early, 'packets');
  }

  answer(offer: Comparison, arrivedBy: Route): void {
    const state = this.#state;
    const { node, number, keyspaces } = offer;
    const route = offer.replyByPacket === true ? 'packets' : arrivedBy;
    if (addressOf(state, node) === undefined) return void (this.#early = offer);
    const id = `${number} ${node}`;
    if (this.#running.has(id)) return;
    if (this.#running.size >= MAX_RUNNING) return state.counters.add('tables.comparisons.refused');
    this.#running.add(id);
    const storeId = state.versionVectors.storeId(state.random);
    const lacks: number[] = [];
    state.slices.start(this.#examine(keyspaces, lacks), () => {
      this.#running.delete(id);
      const answer = { isAnswer: true, number, lacks, storeId };
      sendComparison(state, recipientOf(state, node), route, answer, {
        ...NO_PIGGYBACK,
        sendStream: (bytes, sent) => this.#streams.send(node, bytes, sent),
      });
    });
  }

  *#examine(keyspaces: Comparison['keyspaces'], lacks: number[]): Generator<number, void> {
    for (const { name, ranges } of keyspaces) {
      for (const { range, within } of boundsOf(ranges)) {
        if (range.kind === 'same') continue;
        // If a range covers a single owner, include the entries that we have hidden since that owner failed. An owner
        // that returns offers exactly those.
        const { owner } = within.upTo;
        const where = within.after.owner === owner ? { ...within, onlyOwner: owner } : within;
        if (range.kind === 'ids') lacks.push(yield* this.#lackedBits(name, range, where));
        else lacks.push(this.#judgeChecksum(name, range, where));
        yield RANGE_BYTES;
      }
    }
  }

  #judgeChecksum(keyspace: Keyspace, range: ComparedRange, where: Range): number {
    const { size, checksum } = measure(this.#state.store, keyspace, where);
    if (size === 0) return OFFERED_CHECKSUM.empty;
    return hasChecksum(range, checksum) ? OFFERED_CHECKSUM.same : OFFERED_CHECKSUM.differs;
  }

  /**
   * Returns a uint32 with a bit set for each listed entry that this node lacks. The lowest bit stands for the first
   * entry.
   */
  *#lackedBits(
    keyspace: Keyspace,
    { hashes }: ComparedRange,
    where: Range,
  ): Generator<number, number> {
    let bits = 2 ** (hashes.length / 2) - 1;
    let visited = 0;
    for (const { hashA, hashB } of entriesIn(this.#state.store, keyspace, where)) {
      const at = hashes.indexOf(hashA);
      if (at % 2 === 0 && hashes[at + 1] === hashB) bits &= ~(1 << (at / 2));
      visited += 1;
      if (visited % STEP_ENTRIES === 0) yield RANGE_BYTES;
    }
    return bits >>> 0;
  }
}
