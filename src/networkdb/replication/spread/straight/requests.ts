import type { Keyspace } from '../../../../codec/index.ts';
import type { Timer } from '../../../../runtime/index.ts';
import { sample } from '../../../../runtime/index.ts';
import type { Uses } from '../../../replica/context.ts';
import { PACKETS_PER_WINDOW } from '../../../replica/peers/pacing.ts';
import type { Audiences } from '../audience.ts';

/*
 * Asks for the packets that others have named, and that this node lacks. It asks by turns the member that named one
 * last, and a random member, because nearly all have the packet. What is not had after `TRIES` requests is asked for
 * again when it is named again, and is otherwise left to the comparison of tables (`repair/`).
 */

type Context = Uses<'life' | 'membership' | 'options' | 'random'>;

/** In gossip intervals: the wait for a packet that has only been overtaken, and the wait for an answer. */
const REORDER_WAIT = 0.025;
const ANSWER_WAIT = 0.1;

const TRIES = 8;

/** Per keyspace. */
const MAX_MISSING = 1_024;

/** A member sends no more packets to another at once. */
export const MAX_REQUESTED: number = PACKETS_PER_WINDOW;

interface Missing {
  /** How often each packet has been asked for, by id. */
  readonly tries: Map<number, number>;
  namer: string;
  /** The member that was asked last. */
  asked?: string;
  timer: Timer;
}

type Ask = (member: string, keyspace: Keyspace, ids: readonly number[]) => void;

/** The packets that this node lacks. A keyspace has one request under way at a time, however many ids peers name. */
export class Requests {
  readonly #state: Context;
  readonly #audiences: Audiences;
  readonly #ask: Ask;
  readonly #missing = new Map<Keyspace, Missing>();

  constructor(state: Context, audiences: Audiences, ask: Ask) {
    this.#state = state;
    this.#audiences = audiences;
    this.#ask = ask;
  }

  add(keyspace: Keyspace, id: number, namer: string): void {
    const missing = this.#missing.getOrInsertComputed(keyspace, () => ({
      tries: new Map(),
      namer,
      timer: this.#askAfter(keyspace, REORDER_WAIT * this.#state.options.gossipIntervalMs),
    }));
    missing.namer = namer;
    if (missing.tries.size < MAX_MISSING) missing.tries.getOrInsert(id, 0);
  }

  /** @returns the member that was asked for the packet, if it had been asked for */
  arrived(keyspace: Keyspace, id: number): string | undefined {
    const missing = this.#missing.get(keyspace);
    if (missing === undefined) return undefined;
    const tries = missing.tries.get(id) ?? 0;
    this.#drop(keyspace, missing, id);
    return tries > 0 ? missing.asked : undefined;
  }

  #drop(keyspace: Keyspace, { timer, tries }: Missing, id: number): void {
    tries.delete(id);
    if (tries.size > 0) return;
    timer.cancel();
    this.#missing.delete(keyspace);
  }

  #askAfter(keyspace: Keyspace, delayMs: number): Timer {
    return this.#state.life.after(delayMs, () => this.#askNow(keyspace));
  }

  #askNow(keyspace: Keyspace): void {
    const { membership, options, random } = this.#state;
    const missing = this.#missing.get(keyspace) as Missing;
    for (const [id, count] of missing.tries) if (count === TRIES) this.#drop(keyspace, missing, id);
    const asked = [...missing.tries].slice(0, MAX_REQUESTED);
    if (asked[0] === undefined) return;
    const [other = missing.namer] = sample(random, this.#audiences.of(keyspace).peers, 1);
    const member = asked[0][1] % 2 === 0 ? missing.namer : other;
    for (const [id, count] of asked) missing.tries.set(id, count + 1);
    const waitMs = ANSWER_WAIT * options.gossipIntervalMs + membership.pings.roundTripMsTo(member);
    missing.timer = this.#askAfter(keyspace, waitMs);
    missing.asked = member;
    this.#ask(
      member,
      keyspace,
      asked.map(([id]) => id),
    );
  }
}
