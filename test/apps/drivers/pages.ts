import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';

import type { Child } from '../../../testkit/child.ts';
import { freePort } from '../../../testkit/ports.ts';
import { stopBesideClients, WITH_WEBSOCKETS } from '../../support/lingering-clients.ts';
import type { App } from '../app.ts';
import { LIMIT_MS, until } from '../app.ts';

/* The code of the manual's pages on frameworks. Each block is a whole program. */

const PAGES = [
  'use/express',
  'use/fastify',
  'use/nestjs',
  'start/frameworks',
  'use/write-a-driver',
];
const BLOCK = /^```(?:js|typescript)\n([^]*?)^```$/gm;
const FOLDER = 'pages';
/** The reader's own part of the recipe for NestJS. It fails if this replica serves before its `onModuleInit()`. */
const APP_MODULE = `
  import assert from 'node:assert/strict';
  import { Inject, Module } from '@nestjs/common';
  import { type JoinedCluster, utf8 } from 'networkdb';
  import { ClusterModule } from './cluster.module.js';
  import { DriversModule } from './drivers.module.js';
  import { PricesController } from './prices.controller.js';

  @Module({ imports: [ClusterModule, DriversModule], controllers: [PricesController] })
  export class AppModule {
    constructor(@Inject('CLUSTER') private readonly cluster: JoinedCluster) {}
    onModuleInit() {
      const servers = this.cluster.network.table('nestjs', utf8(), { ttlMs: Infinity });
      assert.deepEqual([...servers.ownEntries()], []);
    }
  }`;

/** Saves each program under the name in its first line, with the drivers beside it. A later program replaces one of the same name. */
export function savePrograms(app: App): void {
  const folder = join(app.folder, FOLDER);
  mkdirSync(join(folder, 'src'), { recursive: true });
  cpSync('examples/drivers', folder, { recursive: true });
  cpSync('examples/fastify/rate-limit-store.mjs', join(folder, 'rate-limit-store.mjs'));
  for (const page of PAGES) {
    for (const [, code = ''] of readFileSync(`docs/${page}.md`, 'utf8').matchAll(BLOCK)) {
      const name = /^\/\/ ([\w./-]+\.(?:mjs|ts))\n/.exec(code)?.[1];
      assert.ok(name !== undefined, `${page} shows code that nothing runs:\n${code}`);
      writeFileSync(join(folder, name), code);
    }
  }
  writeFileSync(join(folder, 'src/app.module.ts'), APP_MODULE);
  cpSync(join(folder, 'src'), join(folder, 'commonjs'), { recursive: true });
  // Many projects have this line already. Beside a second handler of SIGTERM, it made the stop wait for itself.
  const main = join(folder, 'commonjs/main.ts');
  writeFileSync(
    main,
    readFileSync(main, 'utf8').replace('await app.init()', 'app.enableShutdownHooks(); $&'),
  );
  for (const base of [folder, join(app.folder, 'dist', FOLDER)]) {
    mkdirSync(join(base, 'commonjs'), { recursive: true });
    writeFileSync(join(base, 'commonjs/package.json'), '{ "type": "commonjs" }');
  }
}

interface Started {
  readonly child: Child;
  readonly url: string;
}

/** Runs the saved programs as a reader does: without a key, and so on loopback. */
export async function runPrograms(t: TestContext, app: App): Promise<void> {
  const from = app.firstPort;
  const start = async (file: string): Promise<Started> => {
    const path = join(file.endsWith('.mjs') ? '.' : 'dist', FOLDER, file);
    const port = await freePort();
    const env = {
      ...WITH_WEBSOCKETS,
      PORT: `${port}`,
      SESSION_SECRET: 's'.repeat(32),
      NETWORKDB_PORTS: `${from}-${from + 7}`,
    };
    const command = ['env', '-u', 'CLUSTER_KEYS', '-u', 'NETWORKDB_SEEDS', process.execPath, path];
    return { child: app.start(command, env), url: `http://localhost:${port}` };
  };
  const untilServing = async ({ child, url }: Started): Promise<void> => {
    const answers = () =>
      fetch(`${url}/absent`).then(Boolean, () => assert.ok(!child.isOver, child.tail()));
    await until(
      () => url,
      async () => (await answers()) === true,
    );
  };
  const stop = async ({ child }: Started): Promise<void> => {
    assert.deepEqual(
      await child.stop('SIGTERM', LIMIT_MS),
      { code: 0, signal: null },
      child.tail(),
    );
  };
  const withTwo = async (
    file: string,
    use: (a: string, b: string) => Promise<void>,
  ): Promise<void> => {
    const both = [await start(file), await start(file)] as const;
    await Promise.all(both.map(untilServing));
    await use(both[0].url, both[1].url);
    await Promise.all([stop(both[0]), stopBesideClients(both[1].url, () => stop(both[1]))]);
  };

  for (const file of ['express.mjs', 'fastify.mjs']) {
    await t.test(`two replicas of the manual's ${file} share a session`, () =>
      withTwo(file, async (a, b) => {
        const first = await fetch(a);
        assert.equal(await first.text(), '1');
        // Express also counts the two requests for /absent, of which the other replica's may still be on its way.
        const remaining = file === 'express.mjs' ? /^9[78]$/ : /^5?99$/;
        assert.match(first.headers.get('x-ratelimit-remaining') ?? '', remaining);
        const cookie = first.headers.get('set-cookie')?.split(';')[0] ?? '';
        assert.equal(await (await fetch(b, { headers: { cookie } })).text(), '2');
      }),
    );
  }
  for (const file of ['src/main.js', 'commonjs/main.js'])
    await t.test(`two replicas of the manual's ${file} serve a price, and count the requests`, () =>
      withTwo(file, async (a, b) => {
        const first = await fetch(`${a}/price`);
        assert.equal(first.headers.get('x-ratelimit-remaining'), '99');
        assert.match(await first.text(), /"product":"lamp","price":12/);
        assert.match(await (await fetch(`${b}/price`)).text(), /"product":"lamp","price":12/);
      }),
    );
  await t.test("two replicas of the manual's chat.ts pass a message on", () =>
    withTwo('chat.js', async (a, b) => {
      assert.match(
        await app.run([process.execPath, 'dist/chat-client.js', a, b]),
        /"said":"hello"/,
      );
    }),
  );
  await t.test("the manual's broker.ts and bento.ts start and stop", async () => {
    const [broker, bento] = [await start('broker.js'), await start('bento.js')];
    await broker.child.prints(/ is ready$/m, LIMIT_MS);
    await bento.child.prints(/^12$/m, LIMIT_MS);
    await Promise.all([broker, bento].map(stop));
  });
}
