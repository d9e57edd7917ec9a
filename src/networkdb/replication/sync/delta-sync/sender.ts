import type { ComparedKeyspace, Comparison } from '../../../../codec/index.ts';
import type { Timer } from '../../../../runtime/index.ts';
import { TimeoutError } from '../../../../runtime/index.ts';
import type { Uses } from '../../../replica/context.ts';
import type { Route } from '../../compare/client.ts';
import { sendComparison } from '../../compare/client.ts';
import { recipientOf } from '../../../replica/peers/sharing.ts';
import type { Selection } from '../sync-selection.ts';
import type { SyncStreams } from '../sync-streams.ts';
import { DeltaSync } from './delta-sync.ts';

/*
 * Sends the offers of a delta sync, which describe the sender's entries (`delta-sync.ts`). An offer goes in a packet if
 * it fits. Without an answer it is repeated by stream, because packets may be blocked, or the receiver may not know
 * this node yet. A delta sync fails for the same reasons as a chunk of its sync: a stream cannot be written, or the
 * receiver is silent for `bulkSyncTimeoutMs`.
 */

type Context = Uses<
  | 'clock'
  | 'counters'
  | 'life'
  | 'localName'
  | 'membership'
  | 'nodes'
  | 'options'
  | 'random'
  | 'slices'
>;

/**
 * The wait for an answer doubles with each repeat, from `MIN_REPEAT_MS` to `MAX_REPEAT_MS`. Two round trips are added
 * to it.
 */
const MIN_REPEAT_MS = 50;
const MAX_REPEAT_MS = 1_600;

/**
 * If the round trip is at least this long, the receiver is asked to reply in a packet, because opening a connection for
 * the reply would take too long.
 */
const DISTANT_MS = 20;

/** Receives the entries that are left to send, or why the sync cannot go on. */
type Done = (result: Selection | Error) => void;

interface Running {
  readonly peer: string;
  readonly delta: DeltaSync;
  readonly done: Done;
  route: Route;
  roundTripMs: number;
  /**
   * When the offer that awaits its answer was sent in a packet. Null if it went by stream, because the time that a
   * stream takes does not measure the round trip.
   */
  askedAt: number | null;
  /** The number of the offer that awaits its answer, or null while the next offer is being prepared. */
  number: number | null;
  /** The id of the receiver's store (see `VersionVectors.storeId`), taken from its first answer. */
  storeId?: number;
  timer?: Timer;
}

/** This node's running delta syncs. */
export class DeltaSyncSender {
  readonly #state: Context;
  readonly #running = new Set<Running>();
  readonly #streams: SyncStreams;

  constructor(state: Context, streams: SyncStreams) {
    this.#state = state;
    this.#streams = streams;
  }

  /** Finds out which of the selected entries a peer lacks. @param done - called once, and never synchronously */
  begin(peer: string, selection: Selection, done: Done): void {
    const run: Running = {
      peer,
      delta: new DeltaSync(selection),
      done,
      route: 'packets',
      roundTripMs: this.#state.membership.pings.roundTripMsTo(peer),
      askedAt: null,
      number: null,
    };
    this.#running.add(run);
    this.#proceed(run);
  }

  /**
   * Handles an answer that may be for one of our offers. Repairs use the same message type.
   *
   * @returns whether it belongs to a delta sync
   */
  answered({ node, number, lacks = [], storeId }: Comparison, route: Route): boolean {
    const run = [...this.#running].find((it) => it.peer === node && it.number === number);
    if (run === undefined) return false;
    run.timer?.cancel();
    run.number = null;
    if (route === 'packets') {
      // Packets get through, so return to them even if a repeat has used a stream. Also measure the round trip, because
      // a node that has just started has no estimate from probes.
      run.route = route;
      if (run.askedAt !== null)
        run.roundTripMs = Math.min(this.#state.clock.now() - run.askedAt, MAX_REPEAT_MS);
    }
    run.storeId ??= storeId ?? 0;
    run.delta.judge(lacks, run.roundTripMs);
    this.#proceed(run);
    return true;
  }

  /** Fails the delta syncs to one peer, or to all. */
  fail(error: Error, peer?: string): void {
    for (const run of [...this.#running])
      if (run.peer === (peer ?? run.peer)) this.#end(run, error);
  }

  #proceed(run: Running): void {
    const { random, slices } = this.#state;
    if (run.delta.askedCount === 0) return slices.run(this.#finish(run));
    const keyspaces: ComparedKeyspace[] = [];
    slices.start(run.delta.describe(keyspaces), () => {
      if (!this.#running.has(run)) return;
      // The number is random, so that an answer to a repair or to this node's former process does not match it.
      run.number = random.uint32();
      run.askedAt = null;
      this.#send(run, { isOffer: true, number: run.number, keyspaces }, 0);
    });
  }

  *#finish(run: Running): Generator<number, void> {
    this.#end(run, yield* run.delta.rest(run.storeId ?? 0));
  }

  /**
   * Sends an offer, and repeats it until it is answered or the timeout has passed.
   *
   * @param waitedMs - the sum of the waits so far. They are added up instead of reading the clock, so that time in
   * which this process was frozen does not count
   */
  #send(run: Running, message: Partial<Comparison>, waitedMs: number): void {
    const { clock, life, options } = this.#state;
    const { peer } = run;
    const timeoutMs = options.bulkSyncTimeoutMs;
    if (waitedMs >= timeoutMs) {
      const text = `${peer} did not answer a bulk sync`;
      return this.#end(run, new TimeoutError('ERR_TIMEOUT', text, { peer, timeoutMs }));
    }
    const replyByPacket = run.route === 'packets' && run.roundTripMs >= DISTANT_MS;
    const done = (error: Error | null, route: Route): void => {
      if (run.number !== message.number) return;
      if (error !== null) return this.#end(run, error);
      if (route === 'packets') run.askedAt = clock.now();
      // A stream to a receiver that has answered before is hardly ever lost, so use the longest wait before repeating
      // it.
      const isSure = route === 'stream' && !replyByPacket && run.storeId !== undefined;
      const backoffMs = isSure ? MAX_REPEAT_MS : Math.min(MIN_REPEAT_MS + waitedMs, MAX_REPEAT_MS);
      const waitMs = backoffMs + 2 * run.roundTripMs;
      run.timer = life.after(waitMs, () => {
        run.route = 'stream';
        this.#send(run, message, waitedMs + waitMs);
      });
    };
    const question = { ...message, replyByPacket };
    sendComparison(this.#state, recipientOf(this.#state, peer), run.route, question, {
      events: [],
      done,
      sendStream: (bytes, sent) => this.#streams.send(peer, bytes, sent),
    });
    this.#streams.expect(peer);
  }

  #end(run: Running, result: Selection | Error): void {
    if (!this.#running.delete(run)) return;
    run.timer?.cancel();
    run.number = null;
    run.done(result);
  }
}
