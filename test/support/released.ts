import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import type * as Today from '../../src/index.ts';
import type * as Members from '../../src/memberlist/index.ts';

/*
 * Builds the first release from git history, to test that today's code stays compatible with it.
 */

const COMMIT = 'd798d48';
const HOME = join('.test-dist', 'released');
const COMPILER = join('node_modules', 'typescript-native', 'bin', 'tsc');

/** The parts of the release that tests use have the same types as today. */
export type Released = typeof Today;

/** @returns the release, or null if its commit is missing, as in a shallow clone */
export async function loadReleased(): Promise<Released | null> {
  const door = join(HOME, 'dist', 'index.js');
  if (!existsSync(door) && !build()) return null;
  return (await import(pathToFileURL(door).href)) as Released;
}

/** @returns the release's membership layer, or null if its commit is missing */
export async function loadReleasedMembers(): Promise<typeof Members | null> {
  if ((await loadReleased()) === null) return null;
  const entry = join(HOME, 'dist', 'memberlist', 'index.js');
  return (await import(pathToFileURL(entry).href)) as typeof Members;
}

function build(): boolean {
  const made = `${HOME}-${process.pid}`;
  mkdirSync(made, { recursive: true });
  const archive = join(made, 'source.tar');
  try {
    const paths = ['src', 'tsconfig.json', 'package.json'];
    execFileSync('git', ['archive', '-o', archive, COMMIT, ...paths], { stdio: 'pipe' });
  } catch {
    rmSync(made, { recursive: true });
    return false;
  }
  execFileSync('tar', ['-xf', archive, '-C', made]);
  execFileSync(process.execPath, [COMPILER, '-p', join(made, 'tsconfig.json')], { stdio: 'pipe' });
  execFileSync(process.execPath, [join('scripts', 'copy-generated.js'), join(made, 'dist')]);
  renameSync(made, HOME);
  return true;
}
