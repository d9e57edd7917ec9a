import type { MemberProfile } from '../../codec/index.ts';
import { NO_PROFILE, profileOf } from '../../codec/index.ts';
import { knowsDraining } from '../older/index.ts';
import type { Uses } from '../replica/context.ts';
import type { Tags } from '../tags.ts';
import { hasTags } from '../tags.ts';

type Context = Uses<'attachments' | 'nodes'>;

/** Which members may own keys. */
export interface OwnerOptions {
  /**
   * The network's size when all members are up. No member is chosen unless more than half are present, so
   * at most one side of a partition gets an answer, once the failures are detected. Every member counts, also
   * one that drains or lacks the tags.
   *
   * @defaultValue no majority is required
   */
  readonly majorityOf?: number | undefined;
  /**
   * Chooses only among members that have all of these tags. Members before 0.3 have none.
   *
   * @defaultValue all members
   */
  readonly tags?: Tags | undefined;
}

/** By list of participants, which is replaced whenever one of them or its metadata changes. */
const withoutDraining = new WeakMap<readonly string[], readonly string[]>();

/**
 * Returns the members of a network that may own keys, in byte order.
 *
 * Draining members are left out only if all members know of draining, because members that disagreed would
 * leave keys with two owners or none. They stay in if nobody else remains.
 */
export function candidates(
  context: Context,
  network: string,
  options: OwnerOptions,
): readonly string[] {
  const { majorityOf = 0, tags } = options;
  const peers = context.attachments.participants(network);
  if (peers.length * 2 <= majorityOf) return [];
  const profile = (name: string): MemberProfile => {
    const record = context.nodes.get(name);
    return record === undefined ? NO_PROFILE : profileOf(record.metadata);
  };
  let working = withoutDraining.get(peers);
  if (working === undefined) {
    const allKnow = peers.every((name) => knowsDraining(context, name));
    working = allKnow ? peers.filter((name) => !profile(name).isDraining) : peers;
    withoutDraining.set(peers, working);
  }
  const fitting = (names: readonly string[]): readonly string[] =>
    tags === undefined ? names : names.filter((name) => hasTags(profile(name).tags, tags));
  const chosen = fitting(working);
  return chosen.length > 0 ? chosen : fitting(peers);
}
