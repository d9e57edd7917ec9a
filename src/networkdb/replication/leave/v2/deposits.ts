import type { TableEventReader } from '../../../../codec/index.ts';
import { isLasting, networkOf } from '../../../store/keyspaces.ts';
import type { HandlerParts } from '../../inbound/handlers.ts';
import { isPlausible, problemOf } from '../../inbound/handlers.ts';
import type { FrozenCopies } from './frozen-copies.ts';

/** Deposits may fill this share of `limits.maxEntries`. The rest stays free for the networks that this node is on. */
const ENTRIES_SHARE = 0.9;
/** The same for `limits.maxBytes`, which is fitted to those networks, and at which the program's own writes fail. */
const BYTES_SHARE = 0.5;

/**
 * Stores a lasting entry that a stopping member deposits here, hidden like those from a tables file
 * (`keeping.ts`). This node must not be on the network.
 *
 * @returns whether this node now has it, or a write that beats it
 */
export function handleDeposit(
  { creators, frozen, state }: HandlerParts & { readonly frozen: FrozenCopies },
  network: string,
  event: TableEventReader,
  from: string,
): boolean {
  const { keyspace, table, key, owner, time, isDeleted, history } = event;
  if (!isLasting(keyspace) || networkOf(keyspace) !== network) return false;
  if (problemOf(state, event, network) !== null) return false;
  if (!isPlausible(state, state.tableClock, time, owner)) return false;
  const held = state.store.get(keyspace, table, key);
  const needsRoom = !isDeleted && held?.isLive !== true;
  const { maxBytes, maxEntries } = state.options.limits;
  const isFull =
    state.store.occupied >= ENTRIES_SHARE * maxEntries ||
    state.store.bytes.live + event.valueBytes > BYTES_SHARE * (maxBytes ?? Infinity);
  if (needsRoom && isFull) return false;
  frozen.deposited(network, from);
  const [value, serial] = isDeleted ? ['', 0] : [event.value, event.serial];
  const version = { time, owner, isDeleted, value, history, serial };
  if (held !== undefined)
    creators.compared(event, version, held, state.expiry.compare(version, held));
  state.replica.restore({ address: { keyspace, table, key }, version });
  return true;
}
