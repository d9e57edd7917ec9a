import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

import type * as Today from '../src/index.ts';
import type * as Members from '../src/memberlist/index.ts';

/*
 * Builds the first release from git history, to test that today's code stays compatible with it.
 */

export const COMMIT = 'd798d48';
const HOME = join('.test-dist', 'released');
const COMPILER = join('node_modules', 'typescript-native', 'bin', 'tsc');

/** The parts of the release that tests use have the same types as today. */
export type Released = typeof Today;

/** @returns the release, or null if its commit is missing, as in a shallow clone */
export async function loadReleased(): Promise<Released | null> {
  const door = join(HOME, 'dist', 'index.js');
  if (!build(HOME, ['src'], 'tsconfig.json', 'dist')) return null;
  return (await import(pathToFileURL(door).href)) as Released;
}

/** @returns the release's membership layer, or null if its commit is missing */
export async function loadReleasedMembers(): Promise<typeof Members | null> {
  if ((await loadReleased()) === null) return null;
  const entry = join(HOME, 'dist', 'memberlist', 'index.js');
  return (await import(pathToFileURL(entry).href)) as typeof Members;
}

/** @returns the folder with the release's compiled benchmarks, or null if its commit is missing */
export function buildReleasedBenchmarks(): string | null {
  const home = `${HOME}-benchmarks`;
  const isBuilt = build(home, ['.'], 'tsconfig.test.json', join('.test-dist', 'src'));
  return isBuilt ? join(home, '.test-dist') : null;
}

/** Compiles folders of the release in `home`, once. @param output - where `project` puts the compiled `src` */
function build(home: string, folders: readonly string[], project: string, output: string): boolean {
  if (existsSync(home)) return true;
  const made = `${home}-${process.pid}`;
  mkdirSync(made, { recursive: true });
  const archive = join(made, 'source.tar');
  try {
    const paths = [...folders, 'tsconfig.json', 'package.json'];
    execFileSync('git', ['archive', '-o', archive, COMMIT, ...paths], { stdio: 'pipe' });
  } catch {
    rmSync(made, { recursive: true });
    return false;
  }
  execFileSync('tar', ['-xf', archive, '-C', made]);
  execFileSync(process.execPath, [COMPILER, '-p', join(made, project), '--noCheck'], {
    stdio: 'pipe',
  });
  execFileSync(process.execPath, [resolve('scripts', 'copy-generated.js'), output], { cwd: made });
  renameSync(made, home);
  return true;
}
