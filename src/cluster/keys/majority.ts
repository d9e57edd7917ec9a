import type { Address } from '../../runtime/index.ts';
import { StateError } from '../../runtime/index.ts';
import { listed } from '../../memberlist/index.ts';

/** The sides of a partition share no key after a revocation, so only the larger may make one: see `join/absent-members.ts`. */
export interface MajorityContext {
  readonly absent: {
    readonly hasMetMember: boolean;
    readonly isOutnumbered: boolean;
    names(): string[];
    strangeSeeds(): string[];
    hasKnown(seed: { readonly host: string; readonly ports: readonly number[] }): boolean;
    isMajority(count?: number, countsStrangers?: boolean): boolean;
    refusedBy(address: Address): void;
  };
}

/** How long a change waits for a majority before it fails. Closed ports are found meanwhile. */
export const OUTNUMBERED_MS = 5000;

/** @param doubters - the members that have said that they see no majority */
export function noMajority(
  { absent }: MajorityContext,
  doubters: readonly string[] = [],
): StateError {
  const members = doubters.length > 0 ? doubters : [...absent.names(), ...absent.strangeSeeds()];
  const how = doubters.length > 0 ? 'cannot reach half of them' : 'cannot be reached';
  const text = `a revocation needs a majority of the members, not counting newcomers, and ${listed(members)} ${how}: mend the network, or run networkdb forget for members that are gone for good, and take them off the seeds`;
  return new StateError('ERR_ROTATION_BLOCKED', text, { members });
}
