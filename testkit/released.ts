import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, globSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import type * as Today from '../src/index.ts';

/*
 * Builds earlier releases from git history, to test that today's code stays compatible with them.
 */

/** The commit of each earlier release whose programs and members must keep working. */
export const RELEASE_COMMITS = { '3.0': '36767e6b7' } as const;

export type Release = keyof typeof RELEASE_COMMITS;

/** The earlier releases, oldest first. */
export const RELEASES = Object.keys(RELEASE_COMMITS) as readonly Release[];

export const LAST_RELEASE = RELEASES.at(-1) as Release;

/** The parts of a release that tests use have the same types as today. */
export type Released = typeof Today;

const HOME = join('.scratch', 'releases');
const PAGE_SCRIPT = join('tools', 'page', 'bundle.js');
const NOT_COMPILED = '**/*.{js,cjs,d.ts,d.cts}';
const COMPILER = join('node_modules', 'typescript-native', 'bin', 'tsc');

const known = new Map<Release, boolean>();

/** Whether this checkout has the release's commit. A shallow clone or a copy without history does not. */
export function hasRelease(release: Release): boolean {
  if (!known.has(release)) {
    try {
      execFileSync('git', ['cat-file', '-e', RELEASE_COMMITS[release]], { stdio: 'pipe' });
      known.set(release, true);
    } catch {
      known.set(release, false);
    }
  }
  return known.get(release) === true;
}

/** Returns the folder with the release's `package.json` and `dist/`. @throws Error if its commit is missing */
export function releaseFolder(release: Release): string {
  return build(release, join(HOME, release));
}

/**
 * Imports a module of a release.
 *
 * @param path - below `dist/`, such as `add-ons/cron/index.js`
 * @throws Error if its commit is missing
 */
export async function loadRelease<Module = Released>(
  release: Release,
  path = 'index.js',
): Promise<Module> {
  return (await import(pathToFileURL(join(releaseFolder(release), 'dist', path)).href)) as Module;
}

/** Copies files of a release into a folder. @throws Error if its commit is missing */
export function extractRelease(release: Release, paths: readonly string[], folder: string): void {
  if (!hasRelease(release)) {
    throw new Error(`the git history lacks release ${release}: run git fetch --unshallow`);
  }
  mkdirSync(folder, { recursive: true });
  const archive = join(folder, 'source.tar');
  execFileSync('git', ['archive', '-o', archive, RELEASE_COMMITS[release], ...paths]);
  execFileSync('tar', ['-xf', archive, '-C', folder]);
  rmSync(archive);
}

/** Compiles the source of a release in `home`, once. */
function build(release: Release, home: string): string {
  if (existsSync(home)) return home;
  const made = `${home}-${process.pid}`;
  extractRelease(release, ['src', 'tsconfig.json', 'package.json'], made);
  // A bundle would hide the modules that tests load one by one.
  const flags = ['--noCheck', '--noEmit', 'false', '--isolatedDeclarations', 'false'];
  const project = ['-p', join(made, 'tsconfig.json'), '--outDir', join(made, 'dist')];
  execFileSync(process.execPath, [COMPILER, ...project, ...flags], { stdio: 'pipe' });
  for (const path of globSync(NOT_COMPILED, { cwd: join(made, 'src') }))
    cpSync(join(made, 'src', path), join(made, 'dist', path));
  // No test shows the release's page in a browser, so it gets today's script and needs no bundler.
  cpSync(join('src', PAGE_SCRIPT), join(made, 'dist', PAGE_SCRIPT));
  try {
    renameSync(made, home);
  } catch (error) {
    // Another test process may have built it meanwhile.
    if (!existsSync(home)) throw error;
    rmSync(made, { recursive: true });
  }
  return home;
}
