import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';

import { EtcdServer } from '../support/etcd/etcd-server.ts';
import { App } from './app.ts';

const RUNTIMES = {
  'Node 22': ['node22/bin/node'],
  'Node 24': ['node24/bin/node'],
  Bun: ['@oven/bun-linux-x64/bin/bun'],
  Deno: ['@deno/linux-x64-glibc/deno', 'run', '--allow-all'],
};
const CLI = 'node_modules/networkdb/dist/cli/networkdb.js';

/** Uses every entry point on other runtimes, and runs copies of the TypeScript examples without a compiler. */
export async function runtimes(t: TestContext, tarball: string): Promise<void> {
  const app = await App.install(t, 'test/apps/runtimes', tarball);
  const hasEtcd = spawnSync('etcd', ['--version']).status === 0;
  const env = { ETCD_URL: hasEtcd ? (await EtcdServer.start(t)).url : '' };
  if (!hasEtcd)
    t.diagnostic('SKIPPED: networkdb/etcd is only loaded, because etcd is not installed');
  const commandOf = ([path = '', ...flags]: readonly string[]): string[] => [
    join(app.folder, 'node_modules', path),
    ...flags,
  ];
  for (const [name, runtime] of Object.entries(RUNTIMES)) {
    await t.test(`every entry point works on ${name}`, async () => {
      const command = commandOf(runtime);
      assert.match(await app.run([...command, 'smoke.mjs'], env), /every entry point works/);
      assert.match(await app.run([...command, CLI, '--version']), /^\d+\.\d+\.\d+/);
    });
  }
  for (const example of ['feature-flags', 'rolling-restart']) {
    await t.test(`a copy of examples/${example} runs as it is`, async () => {
      cpSync(join('examples', example), join(app.folder, example), { recursive: true });
      await app.run([...commandOf(RUNTIMES['Node 24']), 'main.ts'], {}, example);
    });
  }
}
