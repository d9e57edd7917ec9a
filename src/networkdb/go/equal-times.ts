import { randomFraction } from '../../runtime/index.ts';
import type { Rewriting } from './ports.ts';
import { isGo } from '../replica/peers/kinds.ts';
import type { Uses } from '../replica/context.ts';
import type { EntryLocation, EntryVersion } from '../store/entry.ts';
import { locationKey, tupleKey } from '../store/map-keys.ts';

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

type Context = Uses<'attachments' | 'localName' | 'nodes' | 'random'>;

const DELAY_MIN_MS = 1_000;
const DELAY_SPAN_MS = 1_000;

/**
 * Makes Go nodes agree with the others on two writes with equal times. It may be called more than once for the same
 * pair.
 */
export function resolveCollision(
  state: Context,
  { writer, rewrites, notices }: Rewriting,
  address: EntryLocation,
  winner: EntryVersion,
  loser: EntryVersion,
): void {
  const { localName, random } = state;
  const isOtherGo = (name: string): boolean => name !== localName && isGo(state, name);
  if (!state.attachments.members(address.keyspace).some(isOtherGo)) return;
  const isOneOwner = winner.owner === loser.owner;
  const isForeignWinner = winner.owner !== localName && isGo(state, winner.owner);
  const [rewritten, other] = isForeignWinner ? [loser, winner] : [winner, loser];
  if (isOneOwner || (winner.owner !== localName && loser.owner !== localName)) {
    const owners = tupleKey(winner.owner, loser.owner);
    const id = tupleKey(locationKey(address), tupleKey(`${winner.time}`, owners));
    const kind = other.isDeleted ? 'delete' : 'create';
    notices.send(rewritten.owner, id, () => writer.encode(kind, address, other));
  } else if (rewritten.owner === localName) {
    const delayMs = DELAY_MIN_MS + randomFraction(random) * DELAY_SPAN_MS;
    // Rewrite only if nothing was written since, so that the key still holds our write, or the Go node's that beat it.
    const isNeeded = ({ time, owner }: EntryVersion): boolean =>
      time === rewritten.time && (owner === localName || isGo(state, owner));
    rewrites.plan({ address, mine: rewritten, delayMs, isNeeded });
  }
}
