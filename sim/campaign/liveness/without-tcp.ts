import { isDeepStrictEqual } from 'node:util';

import type { EventFields } from '../history/events.ts';

/* The two limits of a member whose TCP is blocked (`docs/reference/guarantees.md`). Each makes a flush to all time out. */

/** What a member holds. Reads do not show tombstones, so those are counted. */
export interface Contents {
  readonly tables: EventFields['read']['tables'] | undefined;
  readonly tombstones: number;
}

/** Follows a member from the moment when its TCP is blocked. */
export class MemberWithoutTcp {
  /** Every name that it has listed since then. */
  readonly #listed: Set<string>;
  #needsTcpForRepair = false;

  constructor(listed: readonly string[]) {
    this.#listed = new Set(listed);
  }

  lists(name: string): void {
    this.#listed.add(name);
  }

  /**
   * Notes whether it needs a repair when the work begins. The later writes are small, and must all reach it.
   *
   * @param fitsPacket - whether each value, and the request for a repair, fit a packet
   */
  compare(own: Contents, ofCore: readonly Contents[], fitsPacket: boolean): void {
    this.#needsTcpForRepair = !fitsPacket && ofCore.some((it) => !isDeepStrictEqual(it, own));
  }

  /** False if it cannot be repaired, or has missed the gossip of the writer's join. */
  canConfirm(writer: string): boolean {
    return !this.#needsTcpForRepair && this.#listed.has(writer);
  }
}
