import { copyFileSync } from 'node:fs';
import { join } from 'node:path';

import { outputOf, temporaryFolder } from './output.ts';

const FILES = ['package.json', 'package-lock.json'];
const INSTALL = ['ci', '--ignore-scripts', '--omit=optional', '--no-audit', '--no-fund'];
const LIMIT_MS = 120_000;

/**
 * Brings npm packages to stand beside ours into a temporary folder, exactly as a lockfile says, by integrity.
 *
 * @param what - their name, for the error
 * @param from - the folder of the lockfile
 * @param npm - the program; a test passes one that fails
 * @returns the folder that holds `node_modules`, until this process exits
 * @throws Error when they cannot be had, with what npm said
 */
export async function installPackages(what: string, from: string, npm = 'npm'): Promise<string> {
  const folder = temporaryFolder('networkdb-bench-npm-');
  for (const file of FILES) copyFileSync(join(from, file), join(folder, file));
  try {
    await outputOf(npm, INSTALL, { cwd: folder, timeout: LIMIT_MS });
  } catch (cause) {
    const why = (cause as Error).message;
    const text = `the npm package ${what} cannot be had, so there is no other side:\n${why}`;
    throw new Error(text, { cause });
  }
  return folder;
}
