import type {
  Arriving,
  ComparedRange,
  ComparedKeyspace,
  Comparison,
  Keyspace,
} from '../../../codec/index.ts';
import { MAX_COMPARED_IDS, MAX_COMPARED_RANGES } from '../../../codec/index.ts';
import type { Timer } from '../../../runtime/index.ts';
import { sample } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { distanceMs } from '../../replica/peers/distance.ts';
import { comparedKeyspaces } from '../../replica/peers/sharing.ts';
import type { ComparisonClient, Request } from '../compare/client.ts';
import {
  boundsOf,
  listOf,
  measure,
  PARTS,
  RANGE_BYTES,
  rangeTo,
  skipTo,
  split,
  summarizeKeyspace,
  timeTotalOf,
  WHOLE_KEYSPACE,
} from '../compare/ranges.ts';

/*
 * One repair (a run of anti-entropy) finds and fetches the entries that a peer holds and we lack. It compares the
 * checksums of ever smaller ranges of the sorted entries (`ranges.ts`):
 *
 *   us                                           peer
 *   the checksum of each keyspace          ---->
 *                                          <---- keyspaces that differ, with their sizes
 *   checksums of sixteen parts of each     ---->
 *                                          <---- parts that differ, and so on
 *   a list of each part with few entries   ---->
 *                                          <---- entries that are not listed
 *
 * A missed overwrite makes two ranges differ: the one with the new version, where the peer has an
 * extra entry, and the one with the old version, where we have one. Fetching the new version fixes
 * both. So in a large keyspace, a repair skips the ranges in which the peer holds fewer entries, and
 * the whole keyspace if the peer is behind. A thorough repair takes neither shortcut.
 *
 * A large range that differs is split, because requesting it whole also transfers the entries that
 * we hold. If the message has no room for its parts, we request it whole when we lack more than a
 * third of it, and otherwise leave it to a later repair.
 */

type Context = Uses<
  | 'attachments'
  | 'counters'
  | 'life'
  | 'localName'
  | 'membership'
  | 'nodes'
  | 'random'
  | 'slices'
  | 'store'
>;

/**
 * A request that went by packet is repeated at this interval. This interval and `TIMEOUT_MS` both grow with the round
 * trip to the peer.
 */
const RESEND_MS = 200;

/**
 * If a caller waits for the repair, a request that is repeated for the second time goes by stream, because UDP may be
 * blocked.
 */
const STREAM_REPEAT = 2;

/** A repair is abandoned after this long without an answer or entries. */
const TIMEOUT_MS = 2_000;

/** The round trips from a request to its first entries, if both take a new stream. */
const TRIPS_TO_ENTRIES = 3;

/**
 * The round trips from the last entries to the answer. The peer answers only when the stream with the entries has
 * ended, and may need a new connection for that.
 */
const TRIPS_TO_ANSWER = 2;

/** Maximum number of requests. Five 16-way splits are enough for a million entries. */
const MAX_ROUNDS = 12;

/** In a keyspace with up to this many entries, a repair skips no range. Listing all of them takes only about 5 KB. */
const SMALL_KEYSPACE = PARTS * MAX_COMPARED_IDS;

/** What to compare, and how. */
export interface RepairOptions {
  readonly peer: string;
  /** Writes after this Lamport time may still be in flight, and are not fetched. */
  readonly settled: number;
  /** Returns the writes to a keyspace that links are still bringing. They are not fetched either. */
  readonly arriving: (keyspace: Keyspace) => readonly Arriving[];
  /** Whether to examine every difference, without the shortcuts that the header describes. */
  readonly isThorough: boolean;
  /** Whether a caller waits for the result. If so, a request that gets no answer by packet is sent by stream too. */
  readonly isAwaited: boolean;
  /** Whether the peer gets no packets, so that every request goes by stream. */
  readonly isByStream: boolean;
  /** Called once, when the repair has ended. */
  readonly done: () => void;
}

/** Finds and fetches the entries that a peer holds and we lack. */
export class RepairRun {
  readonly peer: string;
  /** Whether the peer has answered at all. */
  isAnswered = false;
  /** Whether any checksum differed. */
  hasDiffered = false;
  /** Whether some differences were left unexamined. */
  isPartial = false;
  /** Whether the repair has examined every difference, and has received the entries that the peer sent. */
  isComplete = false;
  /** Whether a keyspace was skipped because the peer should fetch first. */
  isPeerBehind = false;
  /** Whether the peer has left out entries that links are still bringing. */
  hasWithheld = false;
  readonly #state: Context;
  readonly #client: ComparisonClient;
  readonly #options: RepairOptions;
  #rounds = 0;
  /** The current round ends when its answer and the entries that it announces have both arrived. */
  #round: { readonly request: Request; answer?: Comparison; hasEntries?: boolean } | null = null;
  #resend: (() => void) | null = null;
  #timer: Timer | null = null;
  #hasAskedWhole = false;
  #isOver = false;

  constructor(state: Context, client: ComparisonClient, options: RepairOptions) {
    this.#state = state;
    this.#client = client;
    this.#options = options;
    this.peer = options.peer;
  }

  start(): void {
    const { counters, random, store } = this.#state;
    const keyspaces = comparedKeyspaces(this.#state, this.peer);
    if (keyspaces.length > 0) counters.add('tables.comparisons.begun');
    this.#ask(
      sample(random, keyspaces, MAX_COMPARED_RANGES).map((name) => summarizeKeyspace(store, name)),
    );
  }

  /** Notes that a chunk of the peer's entries has been applied. */
  received(isLast: boolean): void {
    if (this.#round === null) return;
    this.#round.hasEntries ||= isLast;
    this.#wait();
    this.#proceed();
  }

  /** Ends the repair. */
  finish(): void {
    this.#isOver = true;
    this.#endRound();
    if (this.#hasAskedWhole) this.#state.counters.add('tables.comparisons.whole');
    this.#options.done();
  }

  #ask(keyspaces: readonly ComparedKeyspace[]): void {
    if (this.#isOver) return;
    this.isComplete = keyspaces.length === 0 && this.isAnswered && !this.isPartial;
    if (keyspaces.length === 0 || this.#rounds === MAX_ROUNDS) return this.finish();
    this.#rounds += 1;
    const onAnswer = (answer: Comparison): void => {
      this.isAnswered = true;
      this.hasWithheld ||= answer.hasWithheld === true;
      if (this.#round !== null) this.#round.answer ??= answer;
      this.#proceed();
    };
    let repeats = -1;
    const { isAwaited, isByStream } = this.#options;
    const request = this.#client.open(onAnswer, () =>
      isByStream || (isAwaited && repeats === STREAM_REPEAT) ? 'stream' : this.#client.route,
    );
    this.#round = { request };
    const send = (): boolean => {
      repeats += 1;
      return request.send(this.peer, keyspaces, this.#options.settled);
    };
    const isPacket = send();
    this.#resend = isPacket ? send : null;
    this.#wait();
  }

  #wait(waitedMs = 0): void {
    const perTripMs = distanceMs(this.#state, this.peer);
    const stepMs = RESEND_MS + (this.#round?.hasEntries === true ? TRIPS_TO_ANSWER : 1) * perTripMs;
    const leftMs = TIMEOUT_MS + TRIPS_TO_ENTRIES * perTripMs - waitedMs;
    this.#timer?.cancel();
    this.#timer = this.#state.life.after(stepMs, () => {
      // The peer sends its answer after the entries. If only the entries have come, we take the
      // answer for lost. The peer would ignore a repeat of this request, so the repair ends as
      // partial.
      const isAnswerLost = this.#round?.hasEntries === true;
      this.isPartial ||= isAnswerLost;
      if (isAnswerLost || leftMs <= stepMs) return this.finish();
      if (this.#round?.answer === undefined) this.#resend?.();
      this.#wait(waitedMs + stepMs);
    });
  }

  #proceed(): void {
    const { answer, hasEntries = false } = this.#round ?? {};
    if (answer === undefined || (answer.hasEntries === true && !hasEntries)) return;
    this.#endRound();
    const next: ComparedKeyspace[] = [];
    this.#state.slices.start(this.#narrow(answer.keyspaces, next), () => this.#ask(next));
  }

  #endRound(): void {
    this.#timer?.cancel();
    this.#round?.request.cancel();
    this.#round = null;
  }

  /** Describes each differing range by a list of its entries, or by the checksums of its parts. */
  *#narrow(
    keyspaces: readonly ComparedKeyspace[],
    next: ComparedKeyspace[],
  ): Generator<number, void> {
    const { store } = this.#state;
    let room = keyspaces.reduce((left, { ranges }) => left - ranges.length, MAX_COMPARED_RANGES);
    for (const keyspace of keyspaces) {
      yield RANGE_BYTES;
      const { name } = keyspace;
      const total = measure(store, name, WHOLE_KEYSPACE).size;
      const maySkip = !this.#options.isThorough && total > SMALL_KEYSPACE;
      this.hasDiffered = true;
      if (maySkip && this.#rounds === 1 && this.#isBehind(keyspace, total)) {
        this.isPeerBehind = this.isPartial = true;
        continue;
      }
      const ranges: ComparedRange[] = [];
      for (const { range, within } of boundsOf(keyspace.ranges)) {
        yield RANGE_BYTES;
        const { kind, count = 0 } = range;
        const size = kind === 'differs' ? measure(store, name, within).size : 0;
        const isWanted = kind === 'differs' && !(maySkip && count < size);
        if (isWanted && size <= MAX_COMPARED_IDS) ranges.push(listOf(store, name, within));
        else if (isWanted && room >= PARTS) {
          const parts = split(store, name, within);
          ranges.push(...parts);
          room -= parts.length - 1;
        } else if (isWanted && count - size > count / 3) {
          ranges.push(rangeTo(within.upTo, 'ids'));
          this.#hasAskedWhole = true;
        } else {
          skipTo(ranges, within.upTo);
          this.isPartial ||= kind === 'differs';
        }
      }
      // Name the writes that links are still bringing only if the request has a list, because only a list makes the
      // peer send entries.
      const arriving = ranges.some(({ kind }) => kind === 'ids')
        ? this.#options.arriving(name)
        : [];
      if (ranges.some(({ kind }) => kind !== 'same')) next.push({ name, ranges, arriving });
    }
  }

  /** Whether the peer's copy of a whole keyspace has fewer entries than ours, or as many but older ones. */
  #isBehind({ name, ranges, timeTotal = 0 }: ComparedKeyspace, size: number): boolean {
    const count = ranges[0]?.count ?? 0;
    if (count !== size) return count < size;
    return ((timeTotal - timeTotalOf(this.#state.store, name)) | 0) < 0;
  }
}
