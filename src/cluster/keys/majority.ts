import type { Address } from '../../runtime/index.ts';
import { StateError } from '../../runtime/index.ts';
import { listed } from '../../memberlist/index.ts';

/** The sides of a partition share no key after a revocation, so only the larger may make one: see `join/absent-members.ts`. */
export interface MajorityContext {
  readonly keyManager: { readonly shutOut: { readonly reason: string | null } };
  readonly absent: {
    readonly hasMetMember: boolean;
    readonly isOutnumbered: boolean;
    names(): string[];
    silentSeeds(): string[];
    strangeSeeds(): string[];
    hasKnown(seed: { readonly host: string; readonly ports: readonly number[] }): boolean;
    isMajority(count?: number, countsStrangers?: boolean): boolean;
    refusedBy(address: Address): void;
  };
}

/** How long a change waits for a majority before it fails. Closed ports are found meanwhile. */
export const OUTNUMBERED_MS = 5000;

/**
 * @param doubters - the members that have said that they see no majority
 * @param silent - the members that were asked in vain
 */
export function noMajority(
  { absent, keyManager }: MajorityContext,
  doubters: readonly string[] = [],
  silent: readonly string[] = [],
): StateError {
  const { reason } = keyManager.shutOut;
  if (reason !== null) {
    const text = `this process cannot change the cluster's key, because ${reason}: call a member that has the current key`;
    return new StateError('ERR_ROTATION_BLOCKED', text, { members: [] });
  }
  const unreached = [...absent.names(), ...silent, ...absent.strangeSeeds()];
  const members = doubters.length > 0 ? doubters : unreached;
  // A doubter may count seeds that have never answered it, although we know that their members have left.
  const suspected = [...absent.names(), ...absent.silentSeeds()];
  const whom = suspected.length > 0 ? ` (there is no answer from ${listed(suspected)})` : '';
  const how = doubters.length > 0 ? `cannot reach half of them${whom}` : 'cannot be reached';
  const text = `a revocation needs a majority of the members, not counting newcomers, and ${listed(members)} ${how}: mend the network, or run networkdb forget for members that are gone for good, and take them off the seeds`;
  return new StateError('ERR_ROTATION_BLOCKED', text, { members });
}
