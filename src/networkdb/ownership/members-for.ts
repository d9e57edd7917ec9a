/*
 * Rendezvous hashing. Each member is scored from the key and its name, and the lowest score ranks first.
 * Nodes with the same member list agree on the order without communicating. When a member leaves, only
 * the keys for which it ranked first move, and they spread over all the others.
 */

/**
 * The members for a key, best first.
 *
 * @param members - names in the same order on every node; the order breaks ties
 */
export function membersFor(
  key: string,
  members: readonly string[],
  count: number = members.length,
): readonly string[] {
  // Pack score and index into one number: that sorts ten times faster than objects.
  const ranks = new Float64Array(members.length);
  const seed = hash(0, key);
  for (const [at, name] of members.entries()) ranks[at] = hash(seed, name) * MAX_MEMBERS + at;
  const best = ranks.sort().subarray(0, count);
  return Array.from(best, (rank) => members[rank % MAX_MEMBERS] as string);
}

/** The first of {@link membersFor}, without ranking the others. */
export function firstFor(key: string, members: readonly string[]): string | undefined {
  const seed = hash(0, key);
  let first: string | undefined;
  let lowest = Infinity;
  for (const name of members) {
    const score = hash(seed, name);
    if (score < lowest) [first, lowest] = [name, score];
  }
  return first;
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
