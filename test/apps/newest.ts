import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

interface Manifest {
  readonly version: string;
  readonly dependencies?: Record<string, string>;
  readonly devDependencies?: Record<string, string>;
}

const manifestOf = (folder: string) =>
  JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Manifest;

/** Makes an application ask for the newest release of each package. */
export function unpin(folder: string): void {
  const manifest = manifestOf(folder);
  for (const ranges of [manifest.dependencies ?? {}, manifest.devDependencies ?? {}]) {
    for (const name of Object.keys(ranges)) ranges[name] = 'latest';
  }
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  rmSync(join(folder, 'package-lock.json'), { force: true });
}

/** Lists the installed versions of an application's own dependencies. */
export function versionsIn(folder: string): string {
  const { dependencies, devDependencies } = manifestOf(folder);
  return Object.keys({ ...dependencies, ...devDependencies })
    .map((name) => `${name} ${manifestOf(join(folder, 'node_modules', name)).version}`)
    .join(', ');
}
