import type { WriteAck, WritesKind } from '../../../codec/index.ts';
import { encodeTableEventMessage, MAX_ITEM_EVENTS, WRITES_KIND } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import { eventOf, bundled } from '../../replica/write.ts';
import { addChecksum, emptyChecksum, encodeChecksum } from '../../store/checksums.ts';
import type { OwnerGroup, StoredEntry } from '../../store/entry.ts';
import { isLasting, keyspacesFor } from '../../store/keyspaces.ts';
import type { OnAck, Outbox, SnapshotRange } from '../../replication/index.ts';
import { countSent, encodeRanges, narrow, rangesOf } from '../../replication/index.ts';

/*
 * A snapshot of a network's lasting entries, for a member that this node leaves behind. It asks the questions of a
 * hand-over (`flush/reconcile.ts`) about the snapshot, and sends the entries of the ranges that differ. A hand-over
 * itself reads the visible entries, and a node that has left has none.
 */

/** The shared state that a final copy uses. */
export type CopyContext = Uses<
  | 'countdown'
  | 'counters'
  | 'life'
  | 'localName'
  | 'options'
  | 'pacer'
  | 'replica'
  | 'slices'
  | 'store'
>;

/**
 * How a try to hand the copy to a member ended. A member refuses if it has left the network, is leaving the cluster, or
 * has no room. If the link has failed, the result is unknown, and the try can be repeated.
 */
export type Reply = 'holds' | 'refuses' | 'unknown';

const BATCH_RANGES = 1_024;
const BATCH_BYTES = 262_144;

/** Returns a network's lasting entries, visible or not, by their writer. */
export function lastingGroups({ store }: Uses<'store'>, network: string): OwnerGroup[] {
  return keyspacesFor(network, 'network').flatMap((keyspace) => store.groupsOf(keyspace));
}

/** Returns the checksum of a network's lasting entries, visible or not. */
export function lastingChecksum(state: Uses<'store'>, network: string): Uint8Array {
  const checksum = emptyChecksum();
  for (const { entries } of lastingGroups(state, network)) addChecksum(checksum, entries.checksum);
  return encodeChecksum(checksum);
}

/** The lasting entries of a network at one moment. */
export class FinalCopy {
  readonly checksum: Uint8Array;
  readonly #state: CopyContext;
  readonly #ranges: readonly SnapshotRange[];

  /** Takes the snapshot. */
  constructor(state: CopyContext, network: string) {
    this.#state = state;
    this.checksum = lastingChecksum(state, network);
    this.#ranges = lastingGroups(state, network).flatMap(rangesOf);
  }

  /**
   * Makes sure that a member holds the copy. Never rejects.
   *
   * @param goesOn - called with each answer of the member. If it returns false, the try ends as `unknown`
   */
  async handTo(outbox: Outbox, goesOn: (ack: WriteAck) => boolean): Promise<Reply> {
    const exchange = new Exchange(outbox, goesOn);
    // Let the queued writes arrive first, so that they are not sent twice.
    const lanes = [...outbox.lanes.values()].filter(
      (lane) => isLasting(lane.kind.keyspace) && lane.needsBarrier,
    );
    if (lanes.length > 0)
      await Promise.all(
        lanes.map((lane) => exchange.require((it) => outbox.sendBarrier(lane, it))),
      );
    if ((await exchange.ask(WRITES_KIND.checksumOfLasting, this.checksum)).length > 0) {
      // Everything differs for a member that has left the network, so rule that out before the search.
      await exchange.require((onAck) => outbox.ping(onAck));
      await this.#send(exchange, WRITES_KIND.direct, await this.#differing(exchange));
    }
    return exchange.failure ?? 'holds';
  }

  async #differing(exchange: Exchange): Promise<StoredEntry[]> {
    const { localName, slices } = this.#state;
    const found = { ranges: [...this.#ranges], entries: [] };
    while (found.ranges.length > 0 && exchange.failure === null) {
      const asked = found.ranges.splice(-BATCH_RANGES);
      const lacking = await exchange.ask(WRITES_KIND.ranges, encodeRanges(localName, asked));
      const differing = lacking.flatMap((position) => asked[position] ?? []);
      const steps = narrow(differing, () => true, found);
      await new Promise<void>((done) => slices.start(steps, done));
    }
    return this.#state.replica.batches.withRecords(found.entries, 'last');
  }

  async #send(exchange: Exchange, kind: WritesKind, entries: StoredEntry[]): Promise<void> {
    const state = this.#state;
    while (entries.length > 0 && exchange.failure === null) {
      if (state.options.pacesLinks && !state.pacer.hasCredit())
        await new Promise<void>((done) => state.life.after(state.pacer.msUntilCredit(), done));
      const batch: { readonly message: Uint8Array }[] = [];
      let bytes = 0;
      while (entries.length > 0 && bytes < BATCH_BYTES && batch.length < MAX_ITEM_EVENTS) {
        const message = encodeTableEventMessage(eventOf(state, entries.pop() as StoredEntry));
        bytes += message.length;
        batch.push({ message });
      }
      const body = bundled(batch);
      countSent(state, batch.length, body.length);
      if ((await exchange.ask(kind, body)).length > 0) exchange.failure = 'refuses';
    }
  }
}

/** The questions of one try. After a failure it sends no more, and each finds nothing lacking. */
class Exchange {
  failure: Exclude<Reply, 'holds'> | null = null;
  readonly #outbox: Outbox;
  readonly #goesOn: (ack: WriteAck) => boolean;

  constructor(outbox: Outbox, goesOn: (ack: WriteAck) => boolean) {
    this.#outbox = outbox;
    this.#goesOn = goesOn;
  }

  /** @returns the positions of what the member lacks */
  async ask(kind: WritesKind, body: Uint8Array): Promise<readonly number[]> {
    return this.#answerTo((onAck) => this.#outbox.ask('', kind, body, onAck));
  }

  /** Sends an empty question, of which only a member that has left the network lacks anything. */
  async require(send: (onAck: OnAck) => void): Promise<void> {
    if ((await this.#answerTo(send)).length > 0) this.failure = 'refuses';
  }

  async #answerTo(send: (onAck: OnAck) => void): Promise<readonly number[]> {
    if (this.failure !== null) return [];
    const ack = await new Promise<WriteAck | null>(send);
    if (ack === null || !this.#goesOn(ack)) this.failure ??= 'unknown';
    else if (ack.isLeaving) this.failure = 'refuses';
    else return ack.lacking;
    return [];
  }
}
