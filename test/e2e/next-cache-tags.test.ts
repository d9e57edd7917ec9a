import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { fork } from 'node:child_process';
import { join } from 'node:path';
import type { TestContext } from 'node:test';

import { freePort } from '../interop/system/ports.ts';
import { projectWith } from '../support/repo/project.ts';
import { slow } from '../support/slow.ts';

/*
 * Runs the Next.js example as several processes. The two caches it extends are fakes that have the
 * Next.js interface and report each revalidated tag to the test.
 */

const LIB = 'node_modules/next/dist/server/lib';
const STAND_INS = {
  [`${LIB}/cache-handlers/default.js`]: `
exports.createDefaultCacheHandler = (size) => ({
  updateTags: async (tags, durations) => process.send({ cache: 'handler', tags, durations }),
});`,
  [`${LIB}/incremental-cache/file-system-cache.js`]: `
exports.default = class {
  async revalidateTag(tags, durations) { process.send({ cache: 'pages', tags, durations }); }
};`,
  'instance.mjs': `
import Pages from './pages.mjs';
import useCache from './tags.mjs';
process.on('message', ({ cache, tags, durations }) =>
  cache === 'pages' ? new Pages().revalidateTag(tags, durations) : useCache.updateTags(tags, durations));
process.on('disconnect', () => process.exit());
process.send('ready');`,
};

/** An instance and the calls its caches received, in order. */
class Instance {
  readonly child: ChildProcess;
  readonly told: string[] = [];

  constructor(t: TestContext, folder: string, env: Readonly<Record<string, string>>) {
    this.child = fork(join(folder, 'instance.mjs'), {
      cwd: folder,
      env: { ...process.env, GOSSIP_HOST: '127.0.0.1', ...env },
      timeout: 60_000,
    });
    this.child.on('message', (message) => this.told.push(JSON.stringify(message)));
    t.after(() => this.child.kill('SIGKILL'));
  }

  async hears(...messages: unknown[]): Promise<void> {
    const wanted = messages.map((message) => JSON.stringify(message));
    while (!wanted.every((text) => this.told.includes(text))) {
      assert.equal(this.child.exitCode ?? this.child.signalCode, null, 'the instance exited early');
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
}

slow('revalidating a tag on one Next.js instance reaches all, including later ones', async (t) => {
  const folder = projectWith(t, 'next-cache-tags', STAND_INS);
  const ports = [await freePort(), await freePort(), await freePort()];
  const NETWORKDB_SEEDS = ports.map((port) => `127.0.0.1:${port}`).join();
  const [first, second, third] = ports.map((port) => (): Instance => {
    return new Instance(t, folder, { NETWORKDB_SEEDS, GOSSIP_PORT: String(port) });
  });
  const a = first!();
  await a.hears('ready');
  const b = second!();
  await b.hears('ready');
  const news = { cache: 'pages', tags: ['news'] };
  const prices = { cache: 'handler', tags: ['prices'], durations: { expire: 60 } };
  a.child.send(news);
  a.child.send(prices);
  await a.hears(news, prices);
  const heard = [{ cache: 'handler', tags: ['news'] }, prices];
  await b.hears(...heard);
  a.child.kill('SIGKILL');
  const c = third!();
  await c.hears(...heard);
  assert.deepEqual([b.told.length, c.told.length], [3, 3], 'a tag should not be revalidated twice');
});
