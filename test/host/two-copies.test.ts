import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';

import { Gateway } from '../../src/gateway/index.ts';
import * as ours from '../../src/index.ts';
import { rateLimiter } from '../../src/rate-limit/index.ts';
import { createAdapter } from '../../src/socket.io/index.ts';
import { TestSocket } from '../gateway/test-socket.ts';
import { slow } from '../support/slow.ts';
import { Stage } from './stage.ts';

/*
 * A bundler, a hot reload or two installed versions load the package twice, and objects pass between the copies.
 */

let folder: string | undefined;
after(() => folder === undefined || rmSync(folder, { recursive: true }));

async function copyOf<Module>(path: string): Promise<Module> {
  if (folder === undefined) {
    const compiled = fileURLToPath(new URL('../../', import.meta.url));
    folder = mkdtempSync(join(compiled, 'copy-'));
    cpSync(join(compiled, 'src'), folder, {
      recursive: true,
      filter: (name) => !name.endsWith('.map'),
    });
  }
  return (await import(pathToFileURL(join(folder, path)).href)) as Module;
}

slow('errors of one copy are instances of the classes of the other', async () => {
  const theirs = await copyOf<typeof ours>('index.js');
  const names = [
    'CodecError',
    'CryptoError',
    'StateError',
    'TimeoutError',
    'TransportError',
  ] as const;
  for (const name of names) {
    const error = new theirs[name]('ERR_INTERNAL', 'text');
    assert.deepEqual(
      names.filter((each) => error instanceof ours[each]),
      [name],
    );
    assert.ok(error instanceof ours.GossipError);
  }
  assert.ok(new theirs.ConfigError([]) instanceof ours.ConfigError);
});

slow('a node takes the codecs of the other copy, and a gateway its tables', async () => {
  const theirs = await copyOf<typeof ours>('index.js');
  await Stage.run(async (stage) => {
    const network = await (await theirs.NetworkDB.create(stage.options())).joinNetwork('app');
    const views = [network, stage.here].map((each, at) => {
      const table = each.table('t', at === 0 ? ours.json() : theirs.json());
      table.set(`${at}/key`, `value ${at}`);
      return { table, prefix: `${at}/` };
    });
    const options = { url: 'ws://gw.test/', authorize: () => 'ann', tables: () => views };
    const gateway = new Gateway(await stage.db.joinNetwork('agents'), options, () => undefined);
    const socket = new TestSocket();
    gateway.accept(socket, {}, {}).message('{"hello":{"session":"s","dial":1}}');
    await stage.world.sleep(100);
    assert.match(socket.sent.join(), /value 0.*value 1/);
  });
});

slow('rate limiters of two copies count together', async () => {
  const theirs = await copyOf<{ rateLimiter: typeof rateLimiter }>('rate-limit/index.js');
  await Stage.run(({ here }) => {
    const limiters = [rateLimiter, theirs.rateLimiter].map((make) =>
      make(here, { name: 'r', windowMs: 60_000 }),
    );
    assert.deepEqual(
      limiters.map((limiter) => limiter.hit('key')),
      [1, 2],
    );
  });
});

slow("socket.io adapters of two copies know each other's servers", async () => {
  const theirs = await copyOf<{ createAdapter: typeof createAdapter }>('socket.io/index.js');
  const { Server } = await import('socket.io');
  await Stage.run(({ here }) => {
    new Server().adapter(createAdapter(here));
    assert.throws(() => new Server().adapter(theirs.createAdapter(here)), {
      code: 'ERR_ARGUMENT_INVALID',
    });
  });
});
