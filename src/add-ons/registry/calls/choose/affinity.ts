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

/**
 * @param among - not empty
 * @param isAvailable - asked in the key's order, until it accepts an instance
 */
export function byAffinity<To extends Target>(
  among: readonly To[],
  key: string,
  isAvailable: (target: To) => boolean,
): To | undefined {
  const home = homeOf(among, key);
  if (isAvailable(home)) return home;
  // Sorting costs ten times as much as the search for the home, and is rarely needed.
  const seed = rendezvousHash(0, key);
  const scoreOf = ({ instance }: Target): number => rendezvousHash(seed, instance.member);
  const others = among.flatMap((it) => (it === home ? [] : { target: it, score: scoreOf(it) }));
  return others.sort((a, b) => a.score - b.score).find((it) => isAvailable(it.target))?.target;
}
