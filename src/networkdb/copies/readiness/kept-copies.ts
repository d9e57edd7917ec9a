import type { Uses } from '../../replica/context.ts';
import { memberOrigin, wasReady } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import type { FailedHolder } from '../../replica/peers/failure-reports.ts';
import type { Place } from '../../replica/peers/machines.ts';
import { countMachines } from '../../replica/peers/machines.ts';
import { isSuspectedHere } from '../../replica/peers/membership.ts';
import { otherHolders, otherMembers } from '../../replica/peers/sharing.ts';

/*
 * A keeper cannot tell a lost holder from one that goes on writing behind a partition. So the size of its side decides
 * what a copy is worth for which only keepers vouch. On the larger side it is current. On the smaller side a join waits
 * for the silent holders. Equal sides are also what two machines look like when one is lost, so a join only warns.
 */

type Context = Uses<'attachments' | 'localName' | 'membership' | 'nodes' | 'replica'>;

/** The members that a partition has cut off were last probed within this time of each other, in a small cluster. */
const TOGETHER_MS = 10_000;

/** The silent members that leave this side without a majority. */
interface OtherSide {
  /** By member. */
  readonly hosts: ReadonlyMap<string, Place | undefined>;
  /** How many members have outlived them. */
  readonly witnesses: number;
}

/** Asks the record of absent members. That counts failures and suspects apart, so it lags while the ones become the others. */
export function otherSide({ membership, nodes, replica }: Context): OtherSide {
  const active = nodes.names('active');
  const suspects = active.filter((it) => isSuspectedHere(membership, it));
  const heardAt = (name: string): number => nodes.get(name)?.heardAt ?? -Infinity;
  const since = Math.max(...suspects.map(heardAt)) - TOGETHER_MS;
  const fallen = since === -Infinity ? [] : [...nodes.failed].filter((it) => heardAt(it) >= since);
  const falling = [...suspects, ...fallen];
  const standing = active.length - suspects.length;
  const seen = new Map(membership.readiness.outnumbering());
  if (falling.length >= standing) for (const name of falling) seen.set(name, standing);
  const told = replica.failureReports.inherited();
  return {
    hosts: new Map<string, Place | undefined>([
      ...seen.keys().map((name) => [name, nodes.get(name)] as const),
      ...told.map((it) => [it.name, it] as const),
    ]),
    witnesses: Math.max(0, ...seen.values(), ...told.map((it) => it.witnesses)),
  };
}

/** The failed holders of a network that are on that side. */
export function outnumberingHolders(state: Context, network: string): FailedHolder[] {
  const holders = state.replica.failureReports.holders(network);
  if (holders.length === 0) return holders;
  const { hosts } = otherSide(state);
  return holders.filter(({ name }) => hosts.has(name));
}

/** Like `outnumberingHolders`, but empty if a ready member vouches for the entries here. */
export function holdersBeyond(state: Context, network: string): FailedHolder[] {
  const holders = outnumberingHolders(state, network);
  return holders.length > 0 && hasReadyMember(state, network) ? [] : holders;
}

/** A holder that is on that side, but not yet declared failed. */
export function suspectBeyond(state: Context, network: string): string | undefined {
  const suspects = otherHolders(state, network).filter((it) =>
    isSuspectedHere(state.membership, it),
  );
  if (suspects.length === 0) return undefined;
  const { hosts } = otherSide(state);
  return suspects.find((it) => hosts.has(it));
}

export function hasReadyMember(state: Context, network: string): boolean {
  return otherMembers(state, network).some((it) => state.attachments.isReady(network, it));
}

/** Whether the other side has more members and more machines. One machine with many workers or pods is no larger side. */
export function isSmallerSide(state: Context): boolean {
  const { hosts, witnesses } = otherSide(state);
  const here = state.nodes.names('active').filter((it) => !hosts.has(it));
  const machinesHere = countMachines(here.flatMap((it) => state.nodes.get(it) ?? []));
  const machinesThere = countMachines(hosts.values().filter((it) => it !== undefined));
  return hosts.size > witnesses && machinesThere > Math.min(witnesses, machinesHere);
}

export const CUT_OFF_KEEPER =
  'its copy is from a keeper that may have been cut off or stalled when another holder failed, which may have had newer entries';

/** What remains open if a member becomes ready with a copy for which only keepers vouch (`keepers/freshness.ts`). */
export function doubtOfKeepers(
  state: Context,
  own: OwnAttachment,
  isFromMember: boolean,
): string | undefined {
  const { attachments } = state;
  const { network } = own;
  if (wasReady(own.copy) || isFromMember) return undefined;
  const live = otherHolders(state, network).filter((it) => attachments.isReady(network, it));
  const isUnwitnessed =
    live.length === 0
      ? memberOrigin(own.copy).keptAs === 'unwitnessed'
      : live.every((it) => attachments.peer(it, network)?.keeps === 'unwitnessed');
  return isUnwitnessed || holdersBeyond(state, network).length > 0 ? CUT_OFF_KEEPER : undefined;
}
