import { randomFraction } from '../../runtime/index.ts';
import { placeKey, tupleKey } from '../store/names.ts';
import type { Writer } from '../events/writer.ts';
import type { EntryAddress, EntryVersion } from '../store/entries/entry.ts';
import { othersOn } from '../sync/peers.ts';
import type { OwnerNotices } from './owner-notices.ts';
import type { Reassertions } from './reassertions.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * Resolves concurrent writes on networks with Go nodes. For equal Lamport times Go keeps the first write
 * it receives, so a Go node that got the loser first keeps it forever. Every node accepts a later time,
 * so one owner rewrites its entry 1 to 2 s after seeing the other write, if the key still holds either:
 *
 *   neither owner is a Go node   the winner rewrites
 *   one owner is a Go node       the other owner rewrites, even if it lost
 *
 * This library does not relay losing writes, so the winner may never see one. Any node that sees both
 * writes forwards the missing one. Two writes by the same owner come from before and after a restart:
 * the lesser is forwarded to the owner, which refutes it (`refutations.ts`).
 */

const DELAY_MIN_MS = 1_000;
const DELAY_SPAN_MS = 1_000;

/** Two writes with the same key and time, by different owners or by one owner across a restart. */
export interface Collision {
  readonly address: EntryAddress;
  readonly winner: EntryVersion;
  readonly loser: EntryVersion;
}

/** Makes Go nodes agree with the others on writes with equal times. */
export class Collisions {
  readonly #state: TableState;
  readonly #writer: Writer;
  readonly #rewrites: Reassertions;
  readonly #notices: OwnerNotices;

  constructor(state: TableState, writer: Writer, rewrites: Reassertions, notices: OwnerNotices) {
    this.#state = state;
    this.#writer = writer;
    this.#rewrites = rewrites;
    this.#notices = notices;
  }

  /** Handles a collision, which may have been seen before. */
  met({ address, winner, loser }: Collision): void {
    const { localName, nodes } = this.#state;
    if (!othersOn(this.#state, address.network).some((name) => nodes.isForeign(name))) return;
    const isOneOwner = winner.owner === loser.owner;
    const isForeignWinner = winner.owner !== localName && nodes.isForeign(winner.owner);
    const [rewritten, other] = isForeignWinner ? [loser, winner] : [winner, loser];
    if (!isOneOwner && rewritten.owner === localName) return this.#plan(address, rewritten);
    if (!isOneOwner && other.owner === localName) return;
    // The owner that must rewrite may not have seen the other write.
    const owners = tupleKey(winner.owner, loser.owner);
    const id = tupleKey(placeKey(address), tupleKey(`${winner.time}`, owners));
    const kind = other.isDeleted ? 'delete' : 'create';
    this.#notices.send(rewritten.owner, id, () => this.#writer.encode(kind, address, other));
  }

  #plan(address: EntryAddress, mine: EntryVersion): void {
    this.#rewrites.plan({
      address,
      mine,
      delayMs: DELAY_MIN_MS + randomFraction(this.#state.random) * DELAY_SPAN_MS,
      // Nothing was written since: the key holds our write, or the one that beat it.
      isNeeded: ({ time, owner }) =>
        time === mine.time && (owner === mine.owner || this.#state.nodes.isForeign(owner)),
    });
  }
}
