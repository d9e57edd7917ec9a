// The library neither crashes the application's process nor leaves it changed.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { slow } from '../support/slow.ts';
import { notUnderWine } from '../support/systems.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

async function outputOf(flags: string[], program: string, ...args: string[]): Promise<string> {
  const script = fileURLToPath(new URL(`../support/programs/${program}.ts`, import.meta.url));
  const all = [...flags, script, ...args];
  return (await promisify(execFile)(process.execPath, all, { timeout: 120_000 })).stdout;
}

slow('a collection within the read of a short value does not crash the process', async () => {
  assert.equal(await outputOf(['--max-old-space-size=64'], 'reads-short-values'), 'done\n');
});

slow(
  'after close(), the globals, prototypes, channels, servers and sockets are as they were',
  notUnderWine('fetch'),
  async (t) => {
    assert.equal(await outputOf([], 'leaves-no-traces', temporaryFolder(t)), 'done\n');
  },
);

test('no optional peer has a range, with which npm would refuse a project that does not use it', () => {
  const manifest = JSON.parse(readFileSync('package.json', 'utf8')) as Record<string, object>;
  assert.ok('ws' in manifest['peerDependenciesMeta']!);
  assert.equal(manifest['peerDependencies'], undefined);
});

slow('a gateway beside ws 7 says which version it needs', async () => {
  const { serveWebSockets } = await import('../../src/runtime/node/websocket/index.ts');
  const url = 'data:text/javascript,export default class WebSocket {}';
  const hooks = registerHooks({
    resolve: (name, context, next) =>
      name === 'ws' ? { url, shortCircuit: true } : next(name, context),
  });
  await assert
    .rejects(serveWebSockets({} as never), { code: 'ERR_CONFIG_INVALID', message: /ws 8 or later/ })
    .finally(() => hooks.deregister());
});
