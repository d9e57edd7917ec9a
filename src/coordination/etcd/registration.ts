import { messageOf } from '../../runtime/index.ts';
import type { Clock } from '../../runtime/index.ts';
import { LONGEST_RETRY_MS } from './follow.ts';

/*
 * A full etcd answers reads and refuses writes, so its list lacks the members that have started since. A node can tell
 * that only from its own attempt to register. To be listed is not enough: the record may be that of an earlier process
 * with its name.
 *
 * After a full etcd is repaired, the running members need up to ten seconds to register again. A member that starts in
 * that time can get an incomplete list.
 */

/** After a repair, the others need a pause and a few requests to register. */
const CATCH_UP_MS = LONGEST_RETRY_MS + 1_000;

/** Tells from this node's attempts to register whether etcd's list of members can be trusted. */
export class Registration {
  readonly #clock: Clock;
  #hasList = false;
  /** Why the latest attempt failed, although etcd had given a list. */
  #failure: string | null = null;
  /** Null until etcd has accepted a write of this node. */
  #trustedFrom: number | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  gotList(): void {
    this.#hasList = true;
  }

  failed(error: unknown): void {
    if (this.#hasList) this.#failure = messageOf(error);
  }

  wrote(): void {
    this.#trustedFrom ??= this.#clock.now() + (this.#failure === null ? 0 : CATCH_UP_MS);
    this.#failure = null;
  }

  /** Why a list may lack running members, if it may. @param isListed - whether it has this node's name */
  doubt(isListed: boolean): string | undefined {
    if (isListed && this.#trustedFrom !== null) {
      if (this.#clock.now() >= this.#trustedFrom) return undefined;
      return 'etcd has only just begun to accept members again, so its list may still lack some';
    }
    if (this.#failure === null) return 'it has not registered in etcd yet';
    return `it cannot register in etcd (${this.#failure}), so the list there may lack other members too`;
  }
}
