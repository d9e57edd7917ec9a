import type { Receipt, WritesKind } from '../../../codec/index.ts';
import { encodeTableEventMessage, MAX_ITEM_EVENTS, WRITES_KIND } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { StoredEntry } from '../../store/entry.ts';
import { isLasting, spacesOf } from '../../store/spaces.ts';
import { addSum, encodeSum, noSum } from '../../store/sums.ts';
import type { Verdict } from './evidence.ts';
import type { Outbox } from './outbox.ts';
import { countSent } from './table-lane.ts';
import type { StoreContext, Write } from '../../replica/write.ts';
import { currentWrite, eventOf, messageOf } from '../../replica/write.ts';

/*
 * Makes sure that a member holds some of our entries, whichever way they travelled so far.
 *
 *   1. If the member has the same sum for the whole network, it holds everything. In a quiet network it has.
 *   2. Otherwise it is offered the entries' keys and versions, a batch at a time, and names those it lacks.
 *   3. It is sent these, and confirms them.
 *
 * The offers come from a snapshot, so an audit ends however busy the tables are.
 */

type Context = StoreContext & Uses<'clock' | 'counters' | 'life' | 'options' | 'pacer' | 'slices'>;

/** The entries that an audit covers. */
export interface Audited {
  /** Whether it covers only lasting entries. */
  readonly isLastingOnly: boolean;
  /** Undefined for all tables. */
  readonly table?: string | undefined;
  readonly includes: (entry: StoredEntry) => boolean;
}

type SumKind = typeof WRITES_KIND.sumOfAll | typeof WRITES_KIND.sumOfLasting;

const BATCH_BYTES = 262_144;

/** Slice budget charged per entry that is offered. */
const OFFER_BYTES = 128;

/** Looking at this many entries costs as much as one offer. */
const LOOKED_AT_ONCE = 32;

/** The sum that an item of this kind carries. */
export function sumFor({ store }: Uses<'store'>, network: string, kind: SumKind): Uint8Array {
  const sum = noSum();
  for (const space of spacesOf(network)) {
    if (kind === WRITES_KIND.sumOfAll || isLasting(space)) addSum(sum, store.sumOf(space));
  }
  return encodeSum(sum);
}

/** Stands for an entry's value in an offer. */
export function digestOf({ hashA }: StoredEntry): Uint8Array {
  return Uint8Array.of(hashA >>> 24, hashA >>> 16, hashA >>> 8, hashA);
}

/** One audit of one member. */
export class Audit {
  readonly #state: Context;
  readonly #outbox: Outbox;
  readonly #audited: Audited;
  readonly #done: (verdict: Verdict) => void;

  /** Starts the audit. @param done - called once, in a later turn */
  constructor(state: Context, outbox: Outbox, audited: Audited, done: (verdict: Verdict) => void) {
    this.#state = state;
    this.#outbox = outbox;
    this.#audited = audited;
    this.#done = done;
    state.counters.add('tables.audits');
    const kind = audited.isLastingOnly ? WRITES_KIND.sumOfLasting : WRITES_KIND.sumOfAll;
    this.#ask(kind, sumFor(state, outbox.network, kind), ({ lacking }) => {
      if (lacking.length === 0) done('holds');
      else this.#offer(this.#snapshot());
    });
  }

  #snapshot(): Iterator<StoredEntry, void> {
    const { isLastingOnly, table } = this.#audited;
    const tables = spacesOf(this.#outbox.network)
      .filter((space) => !isLastingOnly || isLasting(space))
      .flatMap((space) => this.#state.store.snapshot({ space, table }));
    return (function* () {
      for (const { entries } of tables) yield* entries.range();
    })();
  }

  /** Offers the next batch of entries. */
  #offer(rest: Iterator<StoredEntry, void>): void {
    const offers: { entry: StoredEntry; message: Uint8Array }[] = [];
    this.#state.slices.start(this.#collect(rest, offers), () => {
      if (offers.length === 0) return this.#done('holds');
      this.#ask(WRITES_KIND.offer, messageOf(offers), ({ lacking }) => {
        const entries = lacking.flatMap((position) => offers[position]?.entry ?? []);
        this.#send(entries, () => this.#offer(rest));
      });
    });
  }

  *#collect(
    rest: Iterator<StoredEntry, void>,
    offers: { entry: StoredEntry; message: Uint8Array }[],
  ): Generator<number, void> {
    let [bytes, looked] = [0, 0];
    while (bytes < BATCH_BYTES && offers.length < MAX_ITEM_EVENTS) {
      const { done, value: entry } = rest.next();
      if (done === true) return;
      looked += 1;
      if (entry.group.state !== 'gone' && this.#audited.includes(entry)) {
        const event = { ...eventOf(this.#state, entry), value: digestOf(entry) };
        const message = encodeTableEventMessage(event);
        offers.push({ entry, message });
        bytes += message.length;
      } else if (looked % LOOKED_AT_ONCE !== 0) continue;
      yield OFFER_BYTES;
    }
  }

  /** Sends the current versions of some entries, a batch at a time. */
  #send(entries: StoredEntry[], next: () => void): void {
    const state = this.#state;
    if (entries.length === 0) return next();
    if (state.options.pacesLinks && !state.pacer.hasCredit()) {
      state.life.after(state.pacer.msUntilCredit(), () => this.#send(entries, next));
      return;
    }
    const writes: Write[] = [];
    for (let bytes = 0; bytes < BATCH_BYTES && entries.length > 0;) {
      const write = currentWrite(state, entries.pop() as StoredEntry, state.clock.now());
      bytes += write?.message.length ?? 0;
      if (write !== null) writes.push(write);
    }
    const body = messageOf(writes);
    countSent(state, writes.length, body.length);
    this.#ask(WRITES_KIND.direct, body, ({ lacking }) => {
      if (lacking.length === 0) this.#send(entries, next);
      else this.#done('unknown');
    });
  }

  #ask(kind: WritesKind, body: Uint8Array, next: (receipt: Receipt) => void): void {
    this.#outbox.ask(this.#audited.table ?? '', kind, body, (receipt) => {
      if (receipt === null) this.#done('unknown');
      else if (receipt.isLeaving) this.#done('leaving');
      else next(receipt);
    });
  }
}
