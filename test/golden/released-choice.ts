import { parseArgs } from 'node:util';

import type { Release } from '../../testkit/released.ts';
import { RELEASES } from '../../testkit/released.ts';

/** Reads the command line. `--sample` chooses the last release, `--rest` the others, and neither flag all of them. */
export function readChoice(): { releases: readonly Release[]; positionals: string[] } {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { sample: { type: 'boolean' }, rest: { type: 'boolean' } },
  });
  if (values.sample === values.rest) return { releases: RELEASES, positionals };
  return { releases: values.sample ? RELEASES.slice(-1) : RELEASES.slice(0, -1), positionals };
}
