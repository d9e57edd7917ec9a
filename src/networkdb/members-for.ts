import { checkArgument, checkOptions, integer, TEXT } from './arguments.ts';

/*
 * Rendezvous hashing. Each member is scored from the key and its name, and the lowest score ranks first.
 * Nodes with the same member list agree on the order without communicating. When a member leaves, only
 * the keys for which it ranked first move, and they spread over all the others.
 */

/** Options of `membersFor`. */
export interface MembersForOptions {
  /**
   * Maximum number of members to return, at least 1.
   *
   * @defaultValue all members
   */
  readonly count?: number | undefined;
  /**
   * The network's size when all members are up. The result is empty unless more than half are present, so
   * at most one side of a partition gets an answer, once the failures are detected.
   *
   * @defaultValue no majority is required
   */
  readonly majorityOf?: number | undefined;
}

/**
 * The members for a key, best first.
 *
 * @param members - names in the same order on every node; the order breaks ties
 * @throws StateError with `ERR_ARGUMENT_INVALID`
 */
export function membersFor(
  key: string,
  members: readonly string[],
  options: MembersForOptions = {},
): readonly string[] {
  checkArgument('membersFor', 'key', key, TEXT);
  checkOptions('membersFor', options, { count: integer(1), majorityOf: integer(1) });
  const { count = members.length, majorityOf = 0 } = options;
  if (members.length * 2 <= majorityOf) return [];
  // Pack score and index into one number: that sorts ten times faster than objects.
  const ranks = new Float64Array(members.length);
  const seed = hash(0, key);
  for (const [at, name] of members.entries()) ranks[at] = hash(seed, name) * MAX_MEMBERS + at;
  const best = ranks.sort().subarray(0, count);
  return Array.from(best, (rank) => members[rank % MAX_MEMBERS] as string);
}

/**
 * A 32-bit string hash. It must not change between releases, or members would disagree during an
 * upgrade. A test pins example values.
 */
function hash(seed: number, text: string): number {
  let bits = seed ^ text.length;
  for (let i = 0; i < text.length; i += 1) {
    bits = Math.imul(bits ^ text.charCodeAt(i), 0x9e3779b1);
    bits ^= bits >>> 15;
  }
  // Names often differ only in the last character. Spread that difference over all bits.
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}

/** Exceeds the member table's capacity. With a 32-bit score, it fits in a number's 53 bits. */
const MAX_MEMBERS = 2 ** 21;
