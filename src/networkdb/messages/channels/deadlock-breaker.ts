import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { ChannelFeed } from './channel-feed.ts';

/*
 * Backpressure can deadlock. A reader that publishes inside its loop can wait for a member whose reader does the same:
 *
 *   A's reader ─ waits for room at ─▶ B's full watch, whose reader ─ waits for room at ─▶ A's full watch
 *
 * Every reader in such a cycle has a full watch. So a call may bypass the wait if it could come from the reader of a
 * full watch. The node cannot see who calls, so it assumes this of any call that began after that reader took its
 * latest message.
 *
 * Other callers must still wait, or a fast publisher would fill the memory. So each message that is read grants only a
 * few bypasses. A call that finds them used up waits. It cannot use the bypasses of the next message either, because it
 * began before that message was taken. If the call did come from the reader, the reader is stuck and takes no next
 * message. A timer notices that, and releases the call.
 */

interface Wait {
  readonly number: number;
  /**
   * Whether the queues that the call waits for are below the hard limit. Above that limit, no call may bypass its wait.
   */
  readonly mayBypass: () => boolean;
  readonly release: () => void;
}

/** Keeps the readers of a node's channels from waiting for each other forever. */
export class DeadlockBreaker {
  /**
   * How many calls of `publish()` and `send()` have found a queue full so far. Each wait takes its `number` from this
   * count.
   */
  waitCount = 0;
  readonly #state: Uses<'life'>;
  readonly #full = new Set<ChannelFeed<unknown>>();
  readonly #waits = new Set<Wait>();
  #timer: Timer | null = null;

  constructor(state: Uses<'life'>) {
    this.#state = state;
  }

  noteFull(feed: ChannelFeed<unknown>): void {
    if (this.#full.has(feed)) return;
    this.#full.add(feed);
    for (const wait of this.#waits) if (this.#takeBypass(wait)) wait.release();
    this.#arm();
  }

  noteRoom(feed: ChannelFeed<unknown>): void {
    this.#full.delete(feed);
  }

  /**
   * Waits for `untilRoom`, unless the call may bypass the wait. @returns its result, or null if the call has bypassed
   * it
   */
  async wait<T>(mayBypass: () => boolean, untilRoom: () => Promise<T>): Promise<T | null> {
    const number = (this.waitCount += 1);
    if (this.#takeBypass({ number, mayBypass })) return null;
    return new Promise((resolve, reject) => {
      const end = (result: T | null): void => {
        this.#waits.delete(wait);
        resolve(result);
      };
      const wait = { number, mayBypass, release: () => end(null) };
      this.#waits.add(wait);
      this.#arm();
      void untilRoom()
        .then(end, reject)
        .finally(() => this.#waits.delete(wait));
    });
  }

  #takeBypass({ number, mayBypass }: Omit<Wait, 'release'>): boolean {
    for (const feed of this.#full) {
      if (number <= feed.waitsBeforeRead || feed.usedBypasses >= BYPASSES_PER_MESSAGE) continue;
      if (!mayBypass()) return false;
      feed.usedBypasses += 1;
      return true;
    }
    return false;
  }

  #arm(): void {
    if (this.#waits.size === 0 || this.#full.size === 0) return;
    this.#timer ??= this.#state.life.after(STUCK_MS, () => {
      this.#timer = null;
      let oldest = Infinity;
      for (const feed of this.#full) oldest = Math.min(oldest, feed.waitsBeforeRead);
      for (const wait of this.#waits) if (wait.number > oldest && wait.mayBypass()) wait.release();
      this.#arm();
    });
  }
}

const BYPASSES_PER_MESSAGE = 16;
const STUCK_MS = 20;
