import { rendezvousHash } from '../../../../runtime/index.ts';
import type { Target } from '../work.ts';

/*
 * Affinity: a key goes to the first available instance in the key's rendezvous order, which `membersFor()` uses too.
 * The order depends only on names, so all callers agree on it, and only the keys of an instance that leaves will move.
 */

/** The instance of a key. @param among - not empty */
export function homeOf<To extends Target>(among: readonly To[], key: string): To {
  const seed = rendezvousHash(0, key);
  let home = among[0] as To;
  let lowest = Infinity;
  for (const target of among) {
    const score = rendezvousHash(seed, target.instance.member);
    if (score >= lowest) continue;
    home = target;
    lowest = score;
  }
  return home;
}

/** The key's next instance that is available. Sorting costs ten times as much as `homeOf()`, and is rarely needed. */
export function nextHomeOf<To extends Target>(
  among: readonly To[],
  key: string,
  isAvailable: (target: To) => boolean,
): To | undefined {
  const seed = rendezvousHash(0, key);
  return among
    .map((target) => ({ target, score: rendezvousHash(seed, target.instance.member) }))
    .sort((a, b) => a.score - b.score)
    .find(({ target }) => isAvailable(target))?.target;
}
