import { sample } from '../../runtime/index.ts';
import type { Uses } from '../context.ts';
import type { Broadcasts, FreshList, WaitingEvent } from './broadcasts.ts';

/*
 * Sends large backlogs by stream. Streams are reliable, so each member relays an event only once: to its
 * successor in the circle and to one random member. The random member adds speed, since each hop doubles
 * the coverage. The circle guarantees that every member is reached. An unreachable successor is skipped,
 * and after a few failures in a row the batch falls back to packets.
 *
 * Each peer has its own queue (lane), so a slow peer delays no other. A full lane counts as a failure.
 * A member may die after receiving a batch but before relaying it. So recent batches are kept, and are
 * resent to the following member if the successor fails. Members that compare tables repair that gap sooner
 * by themselves. Among nine that cannot, the slowest of 8 crashes delays a batch by 5 s with this and 25 s without.
 */

type Context = Uses<'clock' | 'counters' | 'membership' | 'pacer' | 'random'>;

/** Maximum size of a batch. */
export const BATCH_BYTES = 262_144;

/** Maximum bytes queued for one peer. */
const LANE_BYTES = 4_194_304;

/** Size and age limits for recent batches. The age exceeds the failure detection time. */
const SERVED_BYTES = 4_194_304;
const SERVED_MS = 30_000;

const MAX_PASSED_OVER = 3;

/** Events that were taken from a list together, and the message that carries them. */
export interface Batch {
  readonly queue: Broadcasts;
  readonly list: FreshList;
  readonly events: readonly WaitingEvent[];
  readonly message: Uint8Array;
}

interface Served {
  readonly peer: string;
  readonly batch: Batch;
  readonly at: number;
}

/** The messages for one peer. The first is being sent. */
type Lane = { readonly message: Uint8Array; readonly failed: () => void }[];

/** Sends batches of fresh events by stream. */
export class StreamGossip {
  readonly #state: Context;
  readonly #onUndeliverable: (batch: Batch) => void;
  readonly #lanes = new Map<string, Lane>();
  /** Recent batches for successors, oldest first. */
  readonly #served = new Set<Served>();
  #servedBytes = 0;

  constructor(state: Context, onUndeliverable: (batch: Batch) => void) {
    this.#state = state;
    this.#onUndeliverable = onUndeliverable;
  }

  stop(): void {
    this.#lanes.clear();
    this.#served.clear();
  }

  /** Sends a batch to our successor and to one random member. */
  spread(batch: Batch): void {
    this.#serve(batch);
    const [lucky] = sample(this.#state.random, batch.queue.circle.peers.slice(1), 1);
    if (lucky !== undefined) this.#deliver(lucky, batch, () => undefined);
  }

  /** Resends a departed member's recent batches to our new successor. */
  peerGone(peer: string): void {
    // Its pending batches are either in `lost` or were extra copies for a random member.
    this.#lanes.delete(peer);
    const lost = [...this.#served].filter((served) => served.peer === peer);
    for (const served of lost) this.#forget(served);
    for (const { batch } of lost) this.#serve(batch);
  }

  /** Sends to the first successor, or to those after it when that fails. */
  #serve(batch: Batch, successors = batch.queue.circle.peers.slice(0, 1 + MAX_PASSED_OVER)): void {
    const [peer, ...later] = successors;
    if (peer === undefined) return this.#onUndeliverable(batch);
    const served = { peer, batch, at: this.#state.clock.now() };
    this.#served.add(served);
    this.#servedBytes += batch.message.length;
    for (const oldest of this.#served) {
      if (this.#servedBytes <= SERVED_BYTES && served.at - oldest.at <= SERVED_MS) break;
      this.#forget(oldest);
    }
    this.#deliver(peer, batch, () => {
      this.#forget(served);
      this.#serve(batch, later);
    });
  }

  #forget(served: Served): void {
    if (this.#served.delete(served)) this.#servedBytes -= served.batch.message.length;
  }

  #deliver(peer: string, { message, events }: Batch, onFailure: () => void): void {
    const { counters, pacer } = this.#state;
    const failed = (): void => {
      counters.add('tables.sent.streamsFailed');
      onFailure();
    };
    const lane = this.#lanes.get(peer) ?? [];
    const laneBytes = lane.reduce((sum, waiting) => sum + waiting.message.length, 0);
    if (laneBytes + message.length > LANE_BYTES) return failed();
    pacer.spend(message.length);
    counters.add('tables.sent.streams');
    counters.add('tables.sent.events', events.length);
    counters.add('tables.sent.bytes', message.length);
    this.#lanes.set(peer, lane);
    lane.push({ message, failed });
    if (lane.length === 1) this.#run(peer, lane);
  }

  #run(peer: string, lane: Lane): void {
    const [first] = lane;
    if (first === undefined) {
      this.#lanes.delete(peer);
      return;
    }
    this.#state.membership.sendStream(peer, first.message, (error) => {
      if (this.#lanes.get(peer) !== lane) return;
      lane.shift();
      if (error !== null) first.failed();
      this.#run(peer, lane);
    });
  }
}
