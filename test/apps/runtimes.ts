import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { TestContext } from 'node:test';

import { EtcdServer } from '../support/etcd/etcd-server.ts';
import { mainJobBlocks, usesClients } from '../support/repo/main-job.ts';
import { App, LIMIT_MS } from './app.ts';

const BROTLI_MODULE = import.meta.resolve('../../src/codec/protobuf-wire/brotli.ts');
const RUNTIMES = {
  Node: [process.execPath],
  Bun: ['@oven/bun-linux-x64/bin/bun'],
  Deno: ['@deno/linux-x64-glibc/deno', 'run', '--allow-all'],
};
const CLI = 'node_modules/networkdb/dist/cli/networkdb.js';
const COMPILER = resolve('node_modules/typescript-native/bin/tsc');
const STRICT = '--ignoreConfig --noEmit --strict --skipLibCheck --module nodenext'.split(' ');

/** Uses every entry point on each runtime, and runs copies of the TypeScript examples without a compiler. */
export async function runtimes(t: TestContext, tarball: string): Promise<void> {
  const app = await App.install(t, 'test/apps/runtimes', tarball);
  const hasEtcd = spawnSync('etcd', ['--version']).status === 0;
  const env = { ETCD_URL: hasEtcd ? (await EtcdServer.start(t)).url : '' };
  if (!hasEtcd)
    t.diagnostic('SKIPPED: networkdb/etcd is only loaded, because etcd is not installed');
  const commandOf = ([path = '', ...flags]: readonly string[]): string[] => [
    resolve(app.folder, 'node_modules', path),
    ...flags,
  ];
  for (const [name, runtime] of Object.entries(RUNTIMES)) {
    await t.test(`every entry point works on ${name}`, async () => {
      const command = commandOf(runtime);
      assert.match(await app.run([...command, 'smoke.mjs'], env), /every entry point works/);
      assert.match(
        await app.run([...command, 'large-table.mjs'], { BROTLI_MODULE }),
        /a large table works/,
      );
      assert.match(await app.run([...command, CLI, '--version']), /^\d+\.\d+\.\d+/);
    });
  }
  const backends = app.start([process.execPath, 'calls/backends.mjs']);
  const [, BACKENDS = ''] = await backends.prints(/serving (\S+)\n/, LIMIT_MS);
  for (const [name, runtime] of Object.entries(RUNTIMES)) {
    await t.test(`calls by name work on ${name}, also through ky, tRPC and axios`, async () => {
      const flags = [name === 'Deno' ? '--v8-flags=--expose-gc' : '--expose-gc'];
      const output = await app.run([...commandOf(runtime), ...flags, 'calls/main.mjs'], {
        BACKENDS,
      });
      assert.match(output, /checks have passed/);
    });
  }
  await t.test(
    "the manual's lines for ky, tRPC and axios compile as strict TypeScript",
    async () => {
      const files = mainJobBlocks()
        .filter(usesClients)
        .map(({ code }, at) => {
          writeFileSync(join(app.folder, `client-${at}.ts`), code);
          return `client-${at}.ts`;
        });
      assert.ok(files.length > 0);
      const types = ['--types', 'node', '--typeRoots', resolve('node_modules/@types')];
      await app.run([process.execPath, COMPILER, ...STRICT, ...types, ...files]);
    },
  );
  const NETWORKDB_PORTS = `${app.firstPort}-${app.firstPort + 3}`;
  await t.test('under Bun, a project starts beside one with another key', async (t) => {
    const command = [...commandOf(RUNTIMES.Bun), 'project.mjs'];
    const blog = app.start([...command, 'blog', 'stay'], {
      NETWORKDB_PORTS,
      CLUSTER_KEYS: 'ab'.repeat(32),
    });
    t.after(() => blog.stop());
    await blog.prints(/start 1/, LIMIT_MS);
    assert.match(await app.run([...command, 'shop'], { NETWORKDB_PORTS }), /start 1/);
  });
  const files = ['--permission', `--allow-fs-read=${app.folder}`, `--allow-fs-write=${app.folder}`];
  await t.test("a tables file works under Node's permission model", async () => {
    const flags = [...files, '--allow-net', '--disable-warning=ExperimentalWarning'];
    const command = [process.execPath, ...flags, 'project.mjs', 'shop'];
    for (const start of [1, 2]) {
      const output = await app.run(command, {
        NETWORKDB_PORTS,
        NETWORKDB_TABLES_FILE: 'permitted',
      });
      assert.equal(output.trim(), `start ${start}`);
    }
  });
  for (const example of ['feature-flags', 'rolling-restart']) {
    await t.test(`a copy of examples/${example} runs as it is`, async () => {
      cpSync(join('examples', example), join(app.folder, example), { recursive: true });
      await app.run([process.execPath, 'main.ts'], {}, example);
    });
  }
}
