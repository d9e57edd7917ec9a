import type { Uses } from '../../replica/context.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import { otherMembers } from '../../replica/peers/sharing.ts';
import { startOfClocks } from '../../store/clocks.ts';
import { LAST_POSITION } from '../../store/entry-pages.ts';
import type { OwnerGroup } from '../../store/entry.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';

/*
 * The last member's leave with `forget` is a wipe. Keepers would bring the network back, so that leave says up to which
 * time it has wiped, and each keeper drops a copy that is not newer. The leave is remembered for half an hour, for
 * keepers that return from a file. If the node joins again, its join carries the time on.
 */

type Context = Uses<'attachments' | 'localName' | 'nodes' | 'replica' | 'store'>;

/** Whether a member that forgets a network knows enough to wipe it, if it is the last. */
export function mayWipe(
  { attachments, localName, nodes, replica }: Context,
  own: OwnAttachment,
): boolean {
  if (own.readyAt === null) return false;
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

/** Whether this node's copy of a network is one that a wipe has ended. The wiper may have begun a new one since. */
export function isWipedBy(state: Context, network: string, wiper: string, upTo: number): boolean {
  const { attachments } = state;
  if (stayingMembers(state, network).some((it) => it !== wiper && attachments.isReady(network, it)))
    return false;
  const groups = groupsOf(state, network);
  if (groups.some((it) => it.owner !== wiper && hasEntryAfter(it, upTo))) return false;
  return groups.length === 0 || hasEntryUpTo(state, network, upTo);
}

/** Whether a wipe that this node has heard of has ended its copy. */
export function isWiped(state: Context, network: string): boolean {
  const { attachments, localName, replica } = state;
  if (replica.liveLasting(network) === 0) return false;
  return [localName, ...attachments.peers()].some((node) => {
    const { wipedUpTo } =
      (node === localName ? attachments.own(network) : attachments.peer(node, network)) ?? {};
    return wipedUpTo !== undefined && isWipedBy(state, network, node, wipedUpTo);
  });
}

/** Whether this node has a lasting entry that is as old as a wipe. */
export function hasEntryUpTo(state: Uses<'store'>, network: string, time: number): boolean {
  return groupsOf(state, network).some(({ entries }) => {
    const [oldest] = entries;
    return oldest !== undefined && oldest.time <= time;
  });
}

/**
 * Whether a network without live entries has tombstones that an absent holder may lack. Nobody remembers all of those
 * through a deploy, so every delete counts for `deletesKeptMs()`.
 */
export function hasRecentDeletes(
  state: Uses<'clock' | 'options' | 'store' | 'tableClock'>,
  network: string,
): boolean {
  const since = state.tableClock.timeOf(startOfClocks(state.clock) - deletesKeptMs(state));
  return groupsOf(state, network).some((it) => hasEntryAfter(it, since));
}

/** A day by default. */
export function deletesKeptMs({ options }: Uses<'options'>): number {
  return 48 * options.reapEntryMs;
}

function hasEntryAfter({ entries }: OwnerGroup, time: number): boolean {
  return (
    entries.entriesOf({ after: { ...LAST_POSITION, time }, upTo: LAST_POSITION }).next().done ===
    false
  );
}

function groupsOf({ store }: Uses<'store'>, network: string): OwnerGroup[] {
  return keyspacesFor(network, 'network').flatMap((it) => store.groupsOf(it));
}
