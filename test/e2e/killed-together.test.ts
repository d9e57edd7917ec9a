import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import { NetworkDB, utf8 } from '../../src/index.ts';
import { Child } from '../../testkit/child.ts';
import { slow, smallOr } from '../support/slow.ts';
import { NEEDS_UNIX } from '../support/systems.ts';

const WRITER = fileURLToPath(new URL('../support/programs/confirmed-writer.ts', import.meta.url));
const START_MS = 60_000;

/** The files of three members. An empty name is none. */
const LAYOUTS = { each: ['a', 'b', 'c'], shared: ['a', 'a', 'a'], one: ['a', '', ''] };

/** Kills three writers under load. @returns the latest confirmed number of each key */
async function killUnderLoad(files: readonly string[], round: number): Promise<[string, number][]> {
  const children: Child[] = [];
  try {
    const seed: string[] = [];
    for (const [at, file] of files.entries()) {
      const child = new Child([process.execPath, WRITER, `${round}-${at}`, file, ...seed]);
      children.push(child);
      seed[0] ??= `127.0.0.1:${(await child.prints(/port (\d+)\n/, START_MS))[1]}`;
    }
    await Promise.all(children.map((child) => child.prints(/confirmed \S+ 3\n/, START_MS)));
    await sleep((round * 37) % 200);
  } finally {
    await Promise.all(children.map((child) => child.stop('SIGKILL')));
  }
  const lines = children.flatMap(({ output }) => [...output.matchAll(/confirmed (\S+) (\d+)\n/g)]);
  return [...new Map(lines.map(([, key = '', number]) => [key, Number(number)]))];
}

/** The highest number of each key in any of the files. */
async function savedIn(files: readonly string[]): Promise<Map<string, number>> {
  const saved = new Map<string, number>();
  for (const file of new Set(files.filter((it) => it !== ''))) {
    await using db = await NetworkDB.create({
      bindAddress: '127.0.0.1',
      bindPort: 0,
      tables: { file },
    });
    db.on('warning', ({ message }) => assert.match(message, /was cut off/));
    const orders = (await db.joinNetwork('shop')).table('orders', utf8(), { lifetime: 'network' });
    for (const [key, value] of orders)
      saved.set(key, Math.max(Number.parseInt(value), saved.get(key) ?? 0));
  }
  return saved;
}

for (const [layout, names] of Object.entries(LAYOUTS)) {
  slow(
    `no confirmed write is missing after kills of all members: ${layout}`,
    NEEDS_UNIX,
    async () => {
      using folder = mkdtempDisposableSync(join(tmpdir(), 'networkdb-kills-'));
      const files = names.map((name) => name && join(folder.path, name));
      const confirmed: [string, number][] = [];
      for (let round = 0; round < smallOr(2, 20); round += 1) {
        confirmed.push(...(await killUnderLoad(files, round)));
        const saved = await savedIn(files);
        const missing = confirmed.filter(([key, number]) => (saved.get(key) ?? 0) < number);
        assert.deepEqual(missing, [], `after kill ${round + 1}`);
      }
    },
  );
}
