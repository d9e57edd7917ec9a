import type { Program, Release } from '../../../testkit/released-program.ts';
import { programOf, TODAY } from '../../../testkit/released-program.ts';
import { RELEASES } from '../../../testkit/released.ts';
import { isOfSettings } from '../large/plan.ts';
import type { Settings } from './settings.ts';

/* Chooses the releases that share a cluster in a run. */

const LATEST = RELEASES.slice(-1);
const WITH_LATEST: readonly Release[] = [...LATEST, TODAY];
/** Today's flushes poll members of earlier releases, which have never been asked in that way by their own. */
const WITH_POLLED: readonly Release[] = [...WITH_LATEST, '1.0', TODAY];
const OLDER_PAIRS = RELEASES.slice(0, -1).map((release): Release[] => [release, TODAY]);

/** Today's code beside each release, and beside all at once. A seed picks by position, so keep the order. */
const MIXES: readonly (readonly Release[])[] = [
  WITH_LATEST,
  ...OLDER_PAIRS.slice(0, 3),
  ['0.1', TODAY, ...RELEASES.slice(1)],
  ...OLDER_PAIRS.slice(3),
  [TODAY, ...LATEST],
];

/** Every release that some run of a campaign uses. */
export function releasesOf({ isLiveness, releases }: Settings['variant']): readonly Release[] {
  // The bounds of a liveness run hold only since 1.2.
  if (releases === 'mixed') return isLiveness === true ? WITH_LATEST : [...new Set(MIXES.flat())];
  return [releases === 'today' ? TODAY : releases];
}

/** The programs that the processes of a run take in turn. @throws Error if the git history lacks a release */
export async function programsOf(settings: Settings): Promise<readonly Program[]> {
  const { large, seed, variant } = settings;
  const isDrawn = variant.releases === 'mixed' && variant.isLiveness !== true;
  const ofLarge = isOfSettings(settings) ? WITH_POLLED : WITH_LATEST;
  const mix = large === undefined ? mixOf(seed).map((it) => standIn(it, settings)) : ofLarge;
  return Promise.all((isDrawn ? mix : releasesOf(variant)).map(programOf));
}

/**
 * When its neighbour fails, a member of 0.2 sends its last burst again, however old that is. If the members have
 * forgotten the deletes by then, the entries return. So 0.3 takes its place in runs that can get that far.
 */
function standIn(release: Release, { faults, isForgetting }: Settings): Release {
  return release === '0.2' && isForgetting && faults.includes('burst') ? '0.3' : release;
}

/**
 * Picks a seed's mix of releases. Other settings also cycle with the seed, in periods whose factors are 2, 3 and 5. This
 * period has none of those, however many releases there are. So every mix meets every setting.
 */
function mixOf(seed: number): readonly Release[] {
  let period = MIXES.length;
  while ([2, 3, 5].some((factor) => period % factor === 0)) period += 1;
  return MIXES[(seed % period) % MIXES.length] ?? [];
}
