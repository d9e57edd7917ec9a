import { cpSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { basename, join, resolve } from 'node:path';

import { extractRelease, LAST_RELEASE, releaseFolder } from '../../../testkit/released.ts';
import { App } from '../app.ts';

/** The compiler of this repository. */
export const TSC = [process.execPath, resolve('node_modules/typescript-native/bin/tsc')];

const DRIVERS = 'examples/drivers';
const PROGRAMS = 'test/apps/drivers/package';

/**
 * Installs the real frameworks with their Redis drivers, and copies our drivers beside them as a user would.
 *
 * @param versions - the folder whose lock file says which frameworks
 */
export async function installDrivers(
  t: Parameters<typeof App.install>[0],
  tarball: string,
  versions = PROGRAMS,
): Promise<App> {
  const app = await App.install(t, versions, tarball);
  cpSync(PROGRAMS, app.folder, { recursive: true, force: false });
  cpSync(DRIVERS, join(app.folder, DRIVERS), { recursive: true });
  // The test installs the benchmark's worker too, so that CI checks its types.
  for (const path of ['orders.ts', 'package/worker.ts'])
    cpSync(join('benchmarks/drivers', path), join(app.folder, basename(path)));
  return app;
}

/** Copies the compiled application, and gives the copy the last release and the drivers that users copied from it. @returns its folder */
export function installReleased(app: App): string {
  const folder = join(app.folder, 'released');
  cpSync(join(app.folder, 'dist'), folder, { recursive: true });
  cpSync(releaseFolder(LAST_RELEASE), join(folder, 'node_modules/networkdb'), { recursive: true });
  // That build is not bundled, so it imports a package that the published one contains.
  const bundled = 'node_modules/@exodus/bytes';
  cpSync(bundled, join(folder, bundled), { recursive: true });
  extractRelease(LAST_RELEASE, [DRIVERS], folder);
  for (const path of globSync(join(folder, 'examples/**/*.ts')))
    writeFileSync(path.replace(/ts$/, 'js'), stripTypeScriptTypes(readFileSync(path, 'utf8')));
  return folder;
}
