import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

interface Manifest {
  readonly version: string;
  readonly dependencies?: Record<string, string>;
  readonly devDependencies?: Record<string, string>;
}

/** As the manual says, because cache-manager 7 misreads Keyv 6. */
const HELD: Readonly<Record<string, string>> = { 'cache-manager': '7', keyv: '5' };

const manifestOf = (folder: string) =>
  JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Manifest;

/** Makes an application ask for the newest release of each package. An alias such as `keyv-5` stays within its major version. */
export function unpin(folder: string): void {
  const manifest = manifestOf(folder);
  for (const ranges of [manifest.dependencies ?? {}, manifest.devDependencies ?? {}]) {
    for (const [name, range] of Object.entries(ranges))
      ranges[name] = range.startsWith('npm:')
        ? range.replace(/@(?=\d)/, '@^')
        : (HELD[name] ?? 'latest');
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
