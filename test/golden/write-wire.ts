import { existsSync, writeFileSync } from 'node:fs';

import { goldenPath, goldenText, presentEntries, presentRelease } from './wire-release.ts';

/*
 * Writes the golden file of the current version:
 *
 *   npm run compile && node .test-dist/test/golden/write-wire.js --write
 *
 * Never rewrite the file of a published release: its nodes are still running.
 */

const release = presentRelease();
const path = goldenPath(release);
const entries = presentEntries();
if (process.argv.includes('--write')) {
  const what = existsSync(path) ? 'rewritten' : 'written';
  writeFileSync(path, goldenText({ release, wire: 'protobuf', entries }));
  process.stdout.write(`${path}: ${what}, ${entries.length} entries\n`);
} else {
  process.stdout.write(`${path}: ${entries.length} entries; nothing is written without --write\n`);
}
