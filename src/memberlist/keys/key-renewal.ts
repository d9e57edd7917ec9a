import type { Uses } from '../member-context.ts';
import { randomKey } from './random-key.ts';
import type { RotationCoordinator } from './rotation-coordinator.ts';
import type { KeyStore } from './key-store.ts';

type Context = Uses<'ports' | 'warn'>;

/**
 * Rotates the key for a joining process to which we may not send the current one (see "withholding" in `key-table.ts`).
 * The process can then join with the next key.
 *
 * A process sends its request once under each of its keys, all with one token, and usually one of those keys gets it
 * the current key. So we rotate only when we have withheld the key twice for the same token. The next key may be sent
 * under the old key too, so one rotation serves all requests until the operator's change of key is over.
 */
export class KeyRenewal {
  readonly #context: Context;
  readonly #store: KeyStore;
  readonly #coordinator: RotationCoordinator;
  /** The tokens of the latest requests whose answer withheld the key. */
  #tokens: readonly number[] = [];
  #isOrdered = false;

  constructor(context: Context, store: KeyStore, coordinator: RotationCoordinator) {
    this.#context = context;
    this.#store = store;
    this.#coordinator = coordinator;
  }

  /** Notes that our answer to the request with this token withholds the current key. */
  withheld(token: number): void {
    if (!this.#tokens.includes(token)) this.#tokens = [token, ...this.#tokens].slice(0, MAX_TOKENS);
    else if (!this.#isOrdered && !this.#store.isRotating) this.#rotate();
  }

  #rotate(): void {
    const { ports, warn } = this.#context;
    const key = randomKey(ports.entropy, this.#store.keys);
    this.#isOrdered = true;
    this.#coordinator.order({ key, source: 'request', isRevoking: false }, (error) => {
      this.#isOrdered = false;
      if (error !== null) warn.rotationFailed(error);
    });
  }
}

const MAX_TOKENS = 64;
