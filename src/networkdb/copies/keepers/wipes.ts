import { deletesKeptMs } from '../../config.ts';
import type { Uses } from '../../replica/context.ts';
import { isReady } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import { otherMembers } from '../../replica/peers/sharing.ts';
import type { Replication } from '../../replication/index.ts';
import { startOfClocks } from '../../store/clocks.ts';
import { LAST_POSITION } from '../../store/entry-pages.ts';
import type { OwnerGroup, StoredEntry } from '../../store/entry.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';
import { dateOfTime, isInMicroseconds, timeOf } from '../../store/table-clock.ts';
import { lastingGroups } from '../lasting.ts';

/*
 * The last member's leave with `forget` is a wipe. Keepers and tables files would bring the network back, so that leave
 * says up to which time it has wiped, every node remembers that (`replica/known-wipes.ts`), and each drops a copy that is
 * not newer. A member that has been ready keeps its entries. The wiper was not the last then, and that member undoes the wipe.
 */

type Context = Uses<'attachments' | 'localName' | 'nodes' | 'replica' | 'store'>;

/** The cost of one delete, in the bytes by which the scheduler limits the work per turn. */
const DELETE_BYTES = 512;

/** Whether a member that forgets a network knows enough to wipe it, if it is the last. */
export function mayWipe(
  { attachments, localName, nodes, replica }: Context,
  own: OwnAttachment,
): boolean {
  if (!isReady(own.copy)) return false;
  const silent = replica.failureReports.holders(own.network);
  const isKeeper = (name: string): boolean =>
    attachments.peer(name, own.network)?.keeps !== undefined;
  const isCutOff = nodes.failedCount > 0 && nodes.names('active').every((it) => it === localName);
  return (
    silent.every(({ hasEnded, name }) => hasEnded || isKeeper(name)) &&
    !(isCutOff && replica.failureReports.hasEverHeld(own.network))
  );
}

/** The other members that hold lasting entries, and so keep a network from being wiped. */
export function stayingMembers(state: Context, network: string): string[] {
  return otherMembers(state, network).filter((it) => isCurrent(state, it));
}

/** Notes a wipe that this node has made or undone, for the next announcement of its attachment. */
export function noteWipe(
  { replica }: Context,
  own: OwnAttachment,
  upTo: number,
  isUndone = false,
): void {
  replica.wipes.note({ network: own.network, upTo, isUndone });
  own.wipedUpTo = upTo;
  own.isWipeUndone = isUndone;
}

/** Whether a wipe has ended this node's copy of a network. Members may have begun a new one since. */
export function isWiped(state: Context, network: string): boolean {
  const { attachments, localName, replica } = state;
  const upTo = replica.wipes.upTo(network);
  if (upTo === undefined || !hasEntryUpTo(state, network, upTo)) return false;
  const isUnaware = (member: string): boolean =>
    attachments.isReady(network, member) && attachments.peer(member, network)?.wipedUpTo !== upTo;
  if (stayingMembers(state, network).some(isUnaware)) return false;
  // A member still has what it has written since its join.
  const isWithWriter = ({ owner, time }: StoredEntry): boolean =>
    owner !== localName &&
    attachments.isMember(network, owner) &&
    time > (attachments.peer(owner, network)?.endedUpTo ?? Infinity);
  return lastingGroups(state, network).every((group) => {
    const newer = firstAfter(group, upTo);
    return newer === undefined || isWithWriter(newer);
  });
}

/** Whether this node has a lasting entry that is as old as a wipe. */
export function hasEntryUpTo(state: Uses<'store'>, network: string, upTo: number): boolean {
  return lastingGroups(state, network).some(
    ({ entries: [oldest] }) => oldest !== undefined && isUpTo(oldest, upTo),
  );
}

/** Deletes the entries that are as old as a wipe, one in each step. */
export function* deleteUpTo(
  { state, writer }: Pick<Replication, 'state' | 'writer'>,
  own: OwnAttachment,
  upTo: number,
): Generator<number, void> {
  const { attachments, life, store } = state;
  const tables = keyspacesFor(own.network, 'network').flatMap((keyspace) =>
    store.snapshot({ keyspace }),
  );
  for (const { entries } of tables)
    for (const entry of entries.range()) {
      if (attachments.held(own.network) === undefined || life.hasLeft) return;
      const isLatest = store.get(entry.keyspace, entry.table, entry.key) === entry;
      if (isLatest && entry.isLive && isUpTo(entry, upTo))
        writer.supersede(entry, entry, { isDeleted: true, value: '' });
      yield DELETE_BYTES;
    }
}

function isUpTo({ time }: StoredEntry, upTo: number): boolean {
  return time <= (isInMicroseconds(time) ? upTo : dateOfTime(upTo));
}

/**
 * Whether a network without live entries has tombstones that an absent holder may lack. Nobody remembers all of those
 * through a deploy, so every delete counts for `deletesKeptMs()`.
 */
export function hasRecentDeletes(
  state: Uses<'clock' | 'options' | 'replica' | 'store' | 'tableClock'>,
  network: string,
): boolean {
  const since = timeOf(
    startOfClocks(state.clock) - deletesKeptMs(state.options, state.replica.knowsOfFiles),
  );
  return lastingGroups(state, network).some((it) => firstAfter(it, since) !== undefined);
}

/** A later entry from a file of 2.0 may count milliseconds, and so have a smaller time. */
function firstAfter({ entries }: OwnerGroup, time: number): StoredEntry | undefined {
  const after = (it: number): StoredEntry | undefined => {
    const [first] = entries.entriesOf({
      after: { ...LAST_POSITION, time: it },
      upTo: LAST_POSITION,
    });
    return first;
  };
  const first = after(dateOfTime(time));
  return first !== undefined && isInMicroseconds(first.time) ? after(time) : first;
}
