import { copyFileSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

import { outputOf, temporaryFolder } from './output.ts';

const FILES = ['package.json', 'package-lock.json'];
const INSTALL = ['ci', '--ignore-scripts', '--omit=optional', '--no-audit', '--no-fund'];
const LIMIT_MS = 120_000;

/**
 * Installs the packages to compare against into a temporary folder, as pinned by a lockfile.
 *
 * @param what - their name, for the error
 * @param from - the folder of the lockfile
 * @param npm - the program; a test passes one that fails
 * @returns the folder that holds `node_modules`, until this process exits
 * @throws Error with npm's output if the install fails
 */
export async function installPackages(what: string, from: string, npm = 'npm'): Promise<string> {
  const folder = temporaryFolder('networkdb-bench-npm-');
  for (const file of FILES) copyFileSync(join(from, file), join(folder, file));
  try {
    await outputOf(npm, INSTALL, { cwd: folder, timeout: LIMIT_MS });
  } catch (cause) {
    const why = (cause as Error).message;
    const text = `cannot install the npm package ${what} to compare against:\n${why}`;
    throw new Error(text, { cause });
  }
  return folder;
}

/** Loads an installed package by its folder, because its name may resolve only for `import`, as that of connect-redis does. */
export function loadMain(folder: string, name: string): unknown {
  return createRequire(import.meta.url)(join(folder, 'node_modules', name));
}

/** Names installed packages with their versions, as in `ioredis 5.9.1`. */
export function packageVersions(folder: string, names: readonly string[]): string[] {
  return names.map((name) => {
    const text = readFileSync(join(folder, 'node_modules', name, 'package.json'), 'utf8');
    return `${name} ${(JSON.parse(text) as { readonly version: string }).version}`;
  });
}
