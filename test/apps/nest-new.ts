import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';

import { freePort } from '../../testkit/ports.ts';
import { App, LIMIT_MS, until } from './app.ts';

/** Without a key, a node stays on loopback. */
const KEYLESS = ['env', '-u', 'CLUSTER_KEYS', '-u', 'NETWORKDB_SEEDS'];

/** Follows the manual in a CommonJS project from `nest new`, whose tests and settings stay as they are. */
export async function nestNew(t: TestContext, tarball: string): Promise<void> {
  const app = await App.install(t, 'test/apps/nest-new', tarball);
  await app.run(
    'node_modules/.bin/nest new shop --type cjs --no-observe --skip-skills -p npm --skip-git --skip-install'.split(
      ' ',
    ),
  );
  const shop = join(app.folder, 'shop');
  assert.doesNotMatch(readFileSync(join(shop, 'package.json'), 'utf8'), /"type": "module"/);
  const page = readFileSync('docs/use/nestjs.md', 'utf8');
  const packages = /^npm install (@nestjs.*)$/m.exec(page)![1]!.split(' ');
  const env = {
    PORT: `${await freePort()}`,
    NETWORKDB_PORTS: `${app.firstPort}-${app.firstPort + 7}`,
    // The tests get this too, as from a `.env` file, and must leave the running application's file alone.
    NETWORKDB_TABLES_FILE: join(shop, '.tables'),
  };
  const npm = (...args: string[]) => app.run([...KEYLESS, 'npm', ...args], env, 'shop');
  // The template's linter never runs here, and a new release of one of its two packages can make the install fail.
  await npm('pkg', 'delete', 'devDependencies.oxlint', 'devDependencies.oxlint-tsgolint');
  await npm('install', '--ignore-scripts', tarball, ...packages, 'graphql-subscriptions');
  for (const [code, path] of page.matchAll(/^\/\/ (src\/\S+)\n[^]*?(?=^```)/gm))
    writeFileSync(join(shop, path!), code);
  extendModule(join(shop, 'src/app.module.ts'));
  await npm('run', 'build');
  const running = app.start([...KEYLESS, process.execPath, 'dist/main'], env, 'shop');
  const price = () =>
    fetch(`http://localhost:${env.PORT}/price`).then((answer) => answer.text(), String);
  await until(
    () => `a price: ${running.tail()}`,
    async () => (await price()).includes('"price":12'),
  );

  // With `--runInBand`, a node that stays open keeps Jest from exiting.
  await t.test('its unit test, and one of each driver, pass and exit', async () => {
    cpSync(join(app.folder, 'drivers.spec.ts'), join(shop, 'src/drivers.spec.ts'));
    assert.match(await npm('test', '--', '--runInBand'), /Tests: +2 passed/);
  });
  await t.test(
    'its end-to-end tests pass and exit, apart from the running application',
    async () => {
      cpSync(join(app.folder, 'cluster.e2e-spec.ts'), join(shop, 'test/cluster.e2e-spec.ts'));
      assert.match(await npm('run', 'test:e2e', '--', '--runInBand'), /Tests: +4 passed/);
    },
  );
  await t.test('the application has kept its own answer, and stops', async () => {
    assert.ok((await price()).endsWith(`"from":${running.pid}}`));
    assert.deepEqual(await running.stop('SIGTERM', LIMIT_MS), { code: 0, signal: null });
  });
}

function extendModule(path: string): void {
  const imports = `
    import { ClusterModule } from './cluster.module';
    import { DriversModule } from './drivers.module';
    import { OrdersController } from './orders.controller';
    import { PricesController } from './prices.controller';`;
  const code = readFileSync(path, 'utf8')
    .replace('imports: [', '$&ClusterModule, DriversModule, ')
    .replace('controllers: [', '$&OrdersController, PricesController, ');
  writeFileSync(path, imports + code);
}
