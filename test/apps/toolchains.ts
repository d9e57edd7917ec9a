import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';

import { App } from './app.ts';

const BANNER =
  "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);";

/** Bundles and tests a service with the settings that the guide gives. */
export async function toolchains(t: TestContext, tarball: string): Promise<void> {
  const app = await App.install(t, 'test/apps/toolchains', tarball);
  const formats = {
    'out.mjs': ['--format=esm', `--banner:js=${BANNER}`],
    'out.cjs': ['--format=cjs'],
  };
  for (const [file, flags] of Object.entries(formats)) {
    await t.test(`a minified bundle of esbuild works: ${file}`, async () => {
      const common = ['--bundle', '--minify', '--platform=node', `--outfile=${file}`];
      await app.run(['node_modules/.bin/esbuild', 'main.mjs', ...common, ...flags]);
      assert.equal(await app.run([process.execPath, file]), 'shared StateError\n');
    });
  }
  await t.test('Jest runs a CommonJS test', async () => {
    assert.match(await app.run([process.execPath, 'node_modules/jest/bin/jest.js']), /1 passed/);
  });
}
