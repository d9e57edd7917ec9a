import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';

import { freePort } from '../interop/system/ports.ts';
import { App, LIMIT_MS, until } from './app.ts';

const FRAMEWORKS =
  '@nestjs/cache-manager cache-manager @nestjs/microservices @nestjs/throttler graphql-subscriptions';

/** Adds the drivers to a CommonJS project from `nest new`, whose settings for TypeScript and Jest stay as they are. */
export async function nestNew(t: TestContext, tarball: string): Promise<void> {
  const app = await App.install(t, 'test/apps/nest-new', tarball);
  await app.run(
    'node_modules/.bin/nest new shop --type cjs --no-observe --skip-skills -p npm --skip-git --skip-install'.split(
      ' ',
    ),
  );
  const shop = join(app.folder, 'shop');
  assert.doesNotMatch(readFileSync(join(shop, 'package.json'), 'utf8'), /"type": "module"/);
  const npm = (...args: string[]) => app.run(['npm', ...args], {}, 'shop');
  await npm('install', '--ignore-scripts', tarball, ...FRAMEWORKS.split(' '));

  await t.test("the manual's nest.ts builds, serves and stops", async () => {
    const [code] = /^\/\/ nest\.ts\n[^]*?(?=^```)/m.exec(
      readFileSync('docs/start/frameworks.md', 'utf8'),
    )!;
    writeFileSync(join(shop, 'src/main.ts'), code);
    await npm('run', 'build');
    const env = {
      PORT: `${await freePort()}`,
      NETWORKDB_PORTS: `${app.firstPort}-${app.firstPort + 7}`,
    };
    // Without a key, it stays on loopback.
    const command = [
      'env',
      '-u',
      'CLUSTER_KEYS',
      '-u',
      'NETWORKDB_SEEDS',
      process.execPath,
      'dist/main',
    ];
    const child = app.start(command, env, 'shop');
    const page = () =>
      fetch(`http://localhost:${env.PORT}`).then((answer) => answer.text(), String);
    await until(
      () => `a price: ${child.tail()}`,
      async () => (await page()).includes('"price":12'),
    );
    assert.deepEqual(await child.stop('SIGTERM', LIMIT_MS), { code: 0, signal: null });
  });
  await t.test('its Jest runs each driver', async () => {
    cpSync(join(app.folder, 'drivers.spec.ts'), join(shop, 'src/drivers.spec.ts'));
    assert.match(await npm('test', '--', '--runInBand'), /Tests: +2 passed/);
  });
}
