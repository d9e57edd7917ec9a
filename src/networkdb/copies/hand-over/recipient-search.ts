import type { WriteAck } from '../../../codec/index.ts';
import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { Reply } from './final-copy.ts';

/*
 * Offers a network's lasting entries to one member after another, until one holds them. Any answer comes after this
 * node has left. So of several members that leave together, none counts on another.
 */

/** What a search offers, and to whom. */
export interface Offer {
  /** The members that may take the entries now, the best first. */
  recipients(): readonly string[];
  /** Whether a link to a member can be opened. */
  isReachable(member: string): boolean;
  /** Whether so much waits to be sent that an answer may take long. */
  readonly isBackedUp: boolean;
  /** @param goesOn - called with each answer of the member. If it returns false, the try must end */
  handTo(member: string, goesOn: (ack: WriteAck) => boolean): Promise<Reply>;
  /** Called when a member holds the entries. */
  held(member: string): void;
  /** Called when all recipients have refused, or there is none. The search goes on until `stop()`. */
  exhausted(): void;
}

/** One more member is asked at this interval, while none of those that were asked has answered. */
const WIDEN_MS = 250;
/** A member that has answered, and then is silent for this long, no longer keeps the others from being asked. */
const SILENT_MS = 1_000;
/** A member that has refused may have room later. It is asked again after pauses that double between these. */
const MIN_RETRY_MS = 2_000;
const MAX_RETRY_MS = 60_000;

/** Looks for a member that holds the entries. It has no timer while there is nobody to ask. */
export class RecipientSearch {
  /** When a member last answered. */
  answeredAt: number = -Infinity;
  readonly #state: Uses<'clock' | 'life'>;
  readonly #offer: Offer;
  readonly #asked = new Map<string, 'silent' | 'answering' | 'refuses'>();
  #retryMs = MIN_RETRY_MS;
  #timer: Timer | null = null;
  #isOver = false;

  constructor(state: Uses<'clock' | 'life'>, offer: Offer) {
    this.#state = state;
    this.#offer = offer;
  }

  hasRefused(member: string): boolean {
    return this.#asked.get(member) === 'refuses';
  }

  /** Asks the next member, unless one is answering. */
  run(): void {
    if (this.#isOver) return;
    this.#timer?.cancel();
    const all = this.#offer.recipients();
    const open = all.filter((it) => !this.hasRefused(it));
    if (open.length === 0) {
      if (all.length > 0) this.#timer = this.#state.life.after(this.#retryMs, () => this.#retry());
      return this.#offer.exhausted();
    }
    this.#timer = this.#state.life.after(WIDEN_MS, () => this.run());
    const isMoving =
      this.#state.clock.now() - this.answeredAt < SILENT_MS || this.#offer.isBackedUp;
    if (isMoving && open.some((it) => this.#asked.get(it) === 'answering')) return;
    const member = open.find((it) => !this.#asked.has(it) && this.#offer.isReachable(it));
    if (member !== undefined) void this.#ask(member);
  }

  /** Call when a member has joined or left the network. It may have done both since it refused. */
  memberChanged(member: string | null): void {
    if (this.#isOver) return;
    if (member !== null && this.hasRefused(member)) this.#asked.delete(member);
    // This call comes in the middle of an update.
    this.#timer?.cancel();
    this.#timer = this.#state.life.after(0, () => this.run());
  }

  stop(): void {
    this.#isOver = true;
    this.#timer?.cancel();
  }

  #retry(): void {
    this.#retryMs = Math.min(2 * this.#retryMs, MAX_RETRY_MS);
    for (const member of this.#asked.keys())
      if (this.hasRefused(member)) this.#asked.delete(member);
    this.run();
  }

  async #ask(member: string): Promise<void> {
    this.#asked.set(member, 'silent');
    const reply = await this.#offer.handTo(member, () => {
      this.#asked.set(member, 'answering');
      this.answeredAt = this.#state.clock.now();
      return !this.#isOver;
    });
    if (this.#isOver) return;
    if (reply === 'holds') this.#offer.held(member);
    // After a failed link, wait for the next round.
    else if (reply === 'unknown') this.#asked.delete(member);
    else {
      this.#asked.set(member, 'refuses');
      this.run();
    }
  }
}
