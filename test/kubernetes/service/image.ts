import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

import { extractRelease, LAST_RELEASE } from '../../../testkit/released.ts';
import { startDocker } from '../sandbox/docker.ts';
import { run, shell } from '../sandbox/programs.ts';
import { TOOLS } from '../sandbox/tools.ts';
import type { Stage } from '../stage.ts';

/*
 * Builds the example's Dockerfile as it is. No registry is in reach, so its base image is made of this machine's Node
 * and npm, busybox, and a cache with the packages that it installs.
 */

export const EXAMPLE = resolve('examples', 'service');

/** Where a run keeps its copy of the example, with the packed library in it. */
export const projectIn = (shared: string): string => join(shared, 'project');
/** The same for the last release, if a suite needs it. Its manifests name `RELEASED_IMAGE`. */
export const releasedProjectIn = (shared: string): string =>
  join(shared, 'released', 'examples', 'service');
export const RELEASED_IMAGE = 'shop:released';
/** Where a run keeps `pause:1` and all images of `shop`: `1`, `2`, `database`, `crashing` and `released`. */
export const imagesIn = (shared: string): string => join(shared, 'images.tar');

/** The part that needs the network, so it runs outside the sandbox. */
export async function prepareBuild(shared: string, withRelease: boolean): Promise<void> {
  const root = join(shared, 'base');
  cpSync(EXAMPLE, projectIn(shared), { recursive: true });
  await packInto(projectIn(shared), '.', root);
  if (withRelease) {
    const [checkout, project] = [join(shared, 'released'), releasedProjectIn(shared)];
    extractRelease(LAST_RELEASE, ['.'], checkout);
    await shell('npm ci --ignore-scripts --no-audit --no-fund', checkout);
    await shell(`sed -i 's/image: shop:1/image: ${RELEASED_IMAGE}/' kubernetes/*.yaml`, project);
    await packInto(project, checkout, root);
  }
  const registry = (await run(['npm', 'config', 'get', 'registry'])).trim();
  const npm = dirname(dirname(realpathSync((await shell('command -v npm')).trim())));
  await shell(
    `mkdir -p usr/bin usr/lib root
    cp '${process.execPath}' usr/bin/node; cp -rL '${npm}' usr/lib/npm; ln -s ../lib/npm/bin/npm-cli.js usr/bin/npm
    ldd usr/bin/node | awk '$2 == "=>" { print $3 }' | xargs cp -L -t usr/lib
    ldd usr/bin/node | awk '$1 ~ "^/" { print $1 }' | xargs cp -L --parents -t .
    printf '%s\\n' cache=/npm-cache offline=true audit=false update-notifier=false 'registry=${registry}' > root/.npmrc`,
    root,
  );
}

/** Packs a checkout into a project, and fills the cache of the base image with the project's packages. */
async function packInto(project: string, checkout: string, root: string): Promise<void> {
  const scratch = `${project}-scratch`;
  cpSync(project, scratch, { recursive: true });
  const packed = await shell(`npm pack --silent --pack-destination '${project}'`, checkout);
  const tarball = join(project, packed.trim().split('\n').at(-1)!);
  const quiet = ['--ignore-scripts', '--no-audit', '--no-fund'];
  const places = ['--prefix', scratch, '--cache', join(root, 'npm-cache')];
  await run(['npm', 'install', ...quiet, ...places, tarball]);
}

export async function image({ shared, step }: Stage): Promise<void> {
  await step('the Dockerfile builds', async () => {
    const [, base] = /^FROM (\S+)/m.exec(readFileSync(join(EXAMPLE, 'Dockerfile'), 'utf8')) ?? [];
    assert.ok(base !== undefined);
    // Users replace the example's health check. This one asks the server at `DATABASE_URL`.
    writeRelease(
      join(shared, 'database'),
      /(const check = .*fetch\()`.*`/,
      '$1process.env.DATABASE_URL',
    );
    writeRelease(
      join(shared, 'crashing'),
      /register\(server\.url\);/,
      '$& setTimeout(() => process.exit(1), 20_000);',
    );
    await startDocker();
    await shell(
      `mkdir -p small/bin small/etc small/usr/bin; cp $(find '${TOOLS}/debian' -type f -name busybox -path '*/bin/*') small/bin
      for name in $(small/bin/busybox --list); do [ $name = busybox ] || ln -s busybox small/bin/$name; done
      ln -s /bin/env small/usr/bin/env; echo root:x:0:0::/root:/bin/sh > small/etc/passwd
      tar -C small -c . | docker import -c 'CMD ["/bin/sh", "-c", "trap exit TERM; sleep 1d & wait"]' - pause:1
      cp -a small/. base; tar -C base -c . | docker import -c 'ENV PATH=/usr/bin:/bin' - ${base}
      docker build --network=none -t shop:1 '${projectIn(shared)}'
      printf 'FROM shop:1\\nLABEL version=2\\n' | docker build -t shop:2 -
      for name in database crashing; do docker build -t shop:$name $name; done
      if [ -d released ]; then
        docker tag ${base} "$(sed -n 's/^FROM //p' '${releasedProjectIn(shared)}/Dockerfile')"
        docker build --network=none -t ${RELEASED_IMAGE} '${releasedProjectIn(shared)}'
      fi
      docker save -o '${imagesIn(shared)}' pause:1 shop`,
      shared,
    );
  });
}

/** Writes the sources of an image that differs from the example in one place. */
function writeRelease(folder: string, place: RegExp, replacement: string): void {
  const main = readFileSync(join(EXAMPLE, 'main.mjs'), 'utf8');
  const changed = main.replace(place, replacement);
  assert.notEqual(changed, main);
  mkdirSync(folder);
  writeFileSync(join(folder, 'main.mjs'), changed);
  writeFileSync(join(folder, 'Dockerfile'), 'FROM shop:1\nCOPY main.mjs ./\n');
}
