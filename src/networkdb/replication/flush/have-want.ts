import type { WriteAck, WritesKind } from '../../../codec/index.ts';
import { encodeTableEventMessage, MAX_ITEM_EVENTS, WRITES_KIND } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { StoreContext, Write } from '../../replica/write.ts';
import { currentWrite, eventOf, messageOf } from '../../replica/write.ts';
import type { StoredEntry } from '../../store/entry.ts';
import type { Outcome } from '../spread/outboxes/ack-progress.ts';
import type { Outbox } from '../spread/outboxes/outbox.ts';
import { countSent } from '../spread/outboxes/table-lane.ts';

/*
 * A have/want exchange, as in Git. This node sends a have list: the keys and versions of some entries, without their
 * values. The member names those that it wants, because it has neither that write nor a later one. This node then sends
 * the wanted entries, and the member acknowledges them.
 */

/** The shared state that a have/want exchange uses. */
export type HaveWantContext = StoreContext &
  Uses<'clock' | 'counters' | 'life' | 'pacer' | 'slices'>;

interface Terms {
  /**
   * The table that the exchange is about, or undefined for all tables. Each table has its own lane (an ordered queue on
   * the link), so that its exchange waits for no other table.
   */
  readonly table: string | undefined;
  /** Which of the given entries to list. */
  readonly includes: (entry: StoredEntry) => boolean;
  /** Whether to give up once the member says that it is leaving. */
  readonly skipsLeaver: boolean;
  /** Called when a step fails. That step's `next` is then never called. */
  readonly onFailed: (outcome: Exclude<Outcome, 'holds'>) => void;
}

interface Have {
  readonly entry: StoredEntry;
  readonly message: Uint8Array;
}

const BATCH_BYTES = 262_144;

/** What listing one entry counts against the byte budget of a slice (the work between two yields to the event loop). */
const HAVE_BYTES = 128;

/** Looking at this many entries costs as much as listing one. */
const LOOKED_AT_ONCE = 32;

/** Returns four bytes of an entry's hash, which replace its value in a have list. */
export function digestOf({ hashA }: StoredEntry): Uint8Array {
  return Uint8Array.of(hashA >>> 24, hashA >>> 16, hashA >>> 8, hashA);
}

/** Sends have lists and other questions to one member, over its link. */
export class HaveWant {
  readonly #state: HaveWantContext;
  readonly #outbox: Outbox;
  readonly #terms: Terms;

  constructor(state: HaveWantContext, outbox: Outbox, terms: Terms) {
    this.#state = state;
    this.#outbox = outbox;
    this.#terms = terms;
  }

  /**
   * Lists entries a batch at a time, and sends those that the member wants.
   *
   * @param next - called once the member holds them all
   */
  list(rest: Iterator<StoredEntry, void>, next: () => void): void {
    const haves: Have[] = [];
    this.#state.slices.start(this.#collect(rest, haves), () => {
      if (haves.length === 0) return next();
      this.ask(WRITES_KIND.have, messageOf(haves), ({ lacking }) => {
        const entries = lacking.flatMap((position) => haves[position]?.entry ?? []);
        this.#send(entries, () => this.list(rest, next));
      });
    });
  }

  /** Sends one message over the link, and calls `next` with the member's acknowledgement. */
  ask(kind: WritesKind, body: Uint8Array, next: (ack: WriteAck) => void): void {
    const { table = '', skipsLeaver, onFailed } = this.#terms;
    this.#outbox.ask(table, kind, body, (ack) => {
      if (ack === null) onFailed('unknown');
      else if (ack.isLeaving && skipsLeaver) onFailed('leaving');
      else next(ack);
    });
  }

  *#collect(rest: Iterator<StoredEntry, void>, haves: Have[]): Generator<number, void> {
    let [bytes, looked] = [0, 0];
    while (bytes < BATCH_BYTES && haves.length < MAX_ITEM_EVENTS) {
      const { done, value: entry } = rest.next();
      if (done === true) return;
      looked += 1;
      if (entry.group.state !== 'gone' && this.#terms.includes(entry)) {
        const event = { ...eventOf(this.#state, entry), value: digestOf(entry) };
        const message = encodeTableEventMessage(event);
        haves.push({ entry, message });
        bytes += message.length;
      } else if (looked % LOOKED_AT_ONCE !== 0) continue;
      yield HAVE_BYTES;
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
    this.ask(WRITES_KIND.direct, body, ({ lacking }) => {
      if (lacking.length === 0) this.#send(entries, next);
      else this.#terms.onFailed('unknown');
    });
  }
}
