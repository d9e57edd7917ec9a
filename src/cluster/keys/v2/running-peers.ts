import type { Address, Entropy } from '../../../runtime/index.ts';
import { formatAddress } from '../../../runtime/index.ts';
import { newToken } from '../tokens.ts';

/** A question to one member of 2.0. */
interface Challenge {
  readonly token: number;
  /** What waits for the answer; null once that has come. */
  waiting: (() => void) | null;
}

/**
 * A member of 2.0 gets keys in packets, and stays listed for a while after it has crashed. So it first has to answer an
 * ask, which holds no key, once in each rotation. A key that is made after the last process of 2.0 has ended is then in
 * no packet.
 */
export class RunningPeers {
  readonly #entropy: Entropy;
  readonly #byAddress = new Map<string, Challenge>();
  readonly #byToken = new Map<number, Challenge>();
  #newKey = '';

  constructor(entropy: Entropy) {
    this.#entropy = entropy;
  }

  /**
   * Calls `send` once the member has answered since the rotation to `newKey` began. Only the latest `send` waits.
   *
   * @param ask - sends an ask with a token
   */
  whenRunning(to: Address, newKey: string, ask: (token: number) => void, send: () => void): void {
    if (newKey !== this.#newKey || this.#byToken.size > MAX_CHALLENGES) {
      this.#newKey = newKey;
      this.#byAddress.clear();
      this.#byToken.clear();
    }
    const challenge = this.#byAddress.getOrInsertComputed(formatAddress(to), () => ({
      token: newToken(this.#entropy, this.#byToken),
      waiting: send,
    }));
    if (challenge.waiting === null) return send();
    challenge.waiting = send;
    this.#byToken.set(challenge.token, challenge);
    ask(challenge.token);
  }

  /** Notes an answer of a member of 2.0. @param newKey - that of our latest rotation */
  answered(token: number, newKey: string): void {
    const challenge = this.#byToken.get(token);
    if (challenge === undefined || newKey !== this.#newKey) return;
    const { waiting } = challenge;
    challenge.waiting = null;
    waiting?.();
  }
}

/** More than the members of a cluster. Beyond it, all are asked again. */
const MAX_CHALLENGES = 16_384;
