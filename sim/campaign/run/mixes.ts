import type { Program, Release } from '../../../testkit/released-program.ts';
import { programOf, TODAY } from '../../../testkit/released-program.ts';
import { LAST_RELEASE } from '../../../testkit/released.ts';
import type { Settings, Variant } from './settings.ts';

/** The releases that share a cluster in a campaign. */
export function releasesOf({ releases }: Variant): readonly Release[] {
  return releases === 'mixed' ? [LAST_RELEASE, TODAY] : [releases];
}

/** The programs that the processes of a run take in turn. @throws Error if the git history lacks a release */
export function programsOf({ variant }: Settings): Promise<readonly Program[]> {
  return Promise.all(releasesOf(variant).map(programOf));
}
