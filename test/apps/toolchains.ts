import assert from 'node:assert/strict';
import { resolve } from 'node:path';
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
  await t.test('Jest runs CommonJS tests, also under fake timers', async () => {
    const jest = [process.execPath, 'node_modules/jest/bin/jest.js', '--runInBand'];
    assert.match(await app.run(jest), /2 passed/);
  });
  await t.test('Vitest may fake timers before or after the package is loaded', async () => {
    const vitest = [process.execPath, 'node_modules/vitest/vitest.mjs', 'run'];
    for (const FAKE_FIRST of ['', '1']) {
      assert.match(await app.run(vitest, { FAKE_FIRST }), /1 passed/);
    }
  });
  await t.test('json() takes the validators of Ajv, Yup, zod and Valibot', async () => {
    await app.run([process.execPath, 'schemas.mjs']);
  });
  await t.test('unset variables, loggers and validators compile under tsc --init', async () => {
    const tsc = [process.execPath, resolve('node_modules/typescript-native/bin/tsc')];
    await app.run([...tsc, '--init']);
    await app.run([...tsc, '--noEmit', '--types', 'node']);
  });
  for (const [logger, line] of Object.entries({
    nest: /WARN \[cluster\] a listener .*'WARN_LISTENER'.*\nTypeError: Invalid URL\n {4}at /,
    sentry: /"message":"a listener .*"code":"WARN_LISTENER".*"TypeError: Invalid URL\\n {4}at /,
  })) {
    await t.test(`${logger} logs a warning with its code and its error`, async () => {
      assert.match(await app.run([process.execPath, 'logs.mjs', logger]), line);
    });
  }
  for (const logger of ['pino', 'winston', 'winston-child']) {
    await t.test(`${logger} logs a warning with its code and its error`, async () => {
      const output = await app.run([process.execPath, 'logs.mjs', logger]);
      const text = output.split('\n').find((line) => line.includes('WARN_LISTENER')) ?? output;
      assert.match(text, /"(msg|message)":"a listener \(onUnreadable\) threw: Invalid URL"/);
      assert.match(text, /"stack":"TypeError: Invalid URL/);
    });
  }
}
