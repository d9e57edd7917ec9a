import type { Release } from '../../testkit/released.ts';
import { hasRelease } from '../../testkit/released.ts';

/** Options for a test that runs an earlier release. It counts as skipped if the git history lacks that release. */
export function needs(release: Release): { skip: string | false } {
  return { skip: hasRelease(release) ? false : `the git history lacks release ${release}` };
}
