// What `docker compose down` does to the example service: all replicas get SIGTERM at once, and share one tables file.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { Table } from '../../src/index.ts';
import { NetworkDB, utf8 } from '../../src/index.ts';
import { FROM_SOURCE } from '../../testkit/entry-points.ts';
import { Child } from '../../testkit/child.ts';
import { freePort } from '../../testkit/ports.ts';
import { until } from '../../testkit/until.ts';
import { slow } from '../support/slow.ts';
import { NEEDS_UNIX } from '../support/systems.ts';

const REPLICAS = 5;
const LABEL = 'shop.test';
const PROGRAM = '.scratch/service-on-loopback.mjs';

/** In a container the example listens on all interfaces. This copy stays on loopback, and needs no node-cron. */
function writeProgram(): void {
  let source = readFileSync('examples/service/main.mjs', 'utf8');
  for (const [text, replacement] of [
    ["import cron from 'node-cron';", 'const cron = { setRunCoordinator() {}, schedule() {} };'],
    ['nodeName: POD_NAME,', "nodeName: POD_NAME, bindAddress: '127.0.0.1',"],
    ['.listen(OPS_PORT)', ".listen(0, '127.0.0.1')"],
    [
      'app.listen(PORT)',
      "app.listen(0, '127.0.0.1', () => console.log('port', app.address().port))",
    ],
  ] as const) {
    assert.ok(source.includes(text), `the example no longer has ${text}`);
    source = source.replace(text, replacement);
  }
  writeFileSync(PROGRAM, source);
}

async function withSettings<T>(file: string, use: (settings: Table<string>) => T): Promise<T> {
  const options = { bindAddress: '127.0.0.1', bindPort: 0, label: LABEL, tables: { file } };
  const db = await NetworkDB.create(options);
  try {
    return use((await db.joinNetwork('shop')).table('settings', utf8(), { lifetime: 'network' }));
  } finally {
    await db.close();
  }
}

/** The contents of the file's lock, or null while it is free. */
function holderOf(file: string): string | null {
  try {
    return readFileSync(`${file}.lock`, 'utf8');
  } catch {
    return null;
  }
}

/** Begins a PUT, and ends its body once `due` has resolved. @returns whether the replica has confirmed it */
async function put(port: number, name: string, due?: Promise<unknown>): Promise<boolean> {
  return new Promise((resolve) => {
    const options = { host: '127.0.0.1', port, method: 'PUT', path: name, agent: false };
    const sent = request(options, (response) => resolve(response.resume().statusCode === 200));
    sent.on('error', () => resolve(false)).write('on');
    void Promise.resolve(due).then(() => sent.end());
  });
}

slow(
  'the shared file has each confirmed setting after all replicas got SIGTERM',
  NEEDS_UNIX,
  async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'networkdb-down-'));
    const file = join(folder, 'tables');
    const replicas: Child[] = [];
    t.after(async () => {
      await Promise.all(replicas.map((replica) => replica.stop('SIGKILL')));
      rmSync(folder, { recursive: true });
    });
    // A large file takes a while to rewrite, so the replicas meet at its lock.
    await withSettings(file, (settings) => {
      for (let at = 0; at < 4_000; at += 1) settings.set(`/old-${at}`, 'x'.repeat(1_000));
    });
    writeProgram();
    const keys = randomBytes(32).toString('hex');
    const [seeds, ports]: [string[], number[]] = [[], []];
    while (replicas.length < REPLICAS) {
      const memberPort = await freePort();
      seeds.push(`127.0.0.1:${memberPort}`);
      const env = {
        CLUSTER_KEYS: keys,
        NETWORKDB_SEEDS: seeds.join(),
        NETWORKDB_PORTS: `${memberPort}`,
        NETWORKDB_LABEL: LABEL,
        NETWORKDB_TABLES_FILE: file,
      };
      const replica = new Child([process.execPath, FROM_SOURCE, PROGRAM], { env });
      replicas.push(replica);
      ports.push(Number((await replica.prints(/^port (\d+)/m, 120_000))[1]));
    }

    let signalled = (): void => undefined;
    const signal = new Promise<void>((resolve) => (signalled = resolve));
    const confirmed: string[] = [];
    const store = async (port: number, name: string, due?: Promise<unknown>): Promise<void> => {
      if (await put(port, name, due)) confirmed.push(name);
    };
    // The saver leaves first. The next ones leave when its lock is free, and the last when one of them has taken it.
    const firstHolder = holderOf(file);
    const isOver = (): boolean => replicas.slice(0, -1).every((replica) => replica.isOver);
    const freed = signal.then(() => until(() => holderOf(file) !== firstHolder || isOver()));
    const taken = freed.then(() => until(() => holderOf(file) !== null || isOver()));
    const dues = [signal, ...new Array<Promise<void>>(REPLICAS - 2).fill(freed), taken];
    const running = ports.map((port, at) => store(port, `/last-${at}`, dues[at]));
    // A replica accepts connections in order, so it has the request above once it has answered this one.
    await Promise.all(ports.map((port, at) => store(port, `/first-${at}`)));
    const said = replicas.map(({ output }) => output.length);
    const exits = Promise.all(replicas.map((replica) => replica.stop('SIGTERM', 60_000)));
    signalled();
    const codes = (await exits).map(({ code }) => code);
    await Promise.all(running);

    const output = replicas.map((replica, at) => replica.output.slice(said[at])).join('');
    const lost = await withSettings(file, (it) => confirmed.filter((name) => !it.has(name)));
    assert.ok(confirmed.length > REPLICAS, `no running request was confirmed:\n${output}`);
    assert.deepEqual(lost, [], output);
    assert.deepEqual(
      codes,
      replicas.map(() => 0),
      output,
    );
    // A busy machine may rightly warn that the file is slow.
    assert.doesNotMatch(output, /WARN_LASTING_LOST|another process is using it/);
  },
);
