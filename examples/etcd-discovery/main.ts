import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import type { NodeList } from 'networkdb/etcd';
import { etcd } from 'networkdb/etcd';

/**
 * Five processes find each other with only the URL of an etcd server. They keep running while etcd is down and register
 * again when it returns. This program starts the server, so `etcd` must be on the PATH.
 */

const COUNT = 5;
const LIMIT_MS = 30_000;
const url = await freeUrl();
const peerUrl = await freeUrl();
const folder = mkdtempSync(join(tmpdir(), 'etcd-discovery-'));
// The processes inherit this key.
process.env['CLUSTER_KEYS'] = randomBytes(32).toString('hex');

async function freeUrl(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  return `http://127.0.0.1:${port}`;
}

/** Starts a child process that is killed when this one exits. */
function start(command: string, args: readonly string[], seeds = ''): ChildProcess {
  const env = { ...process.env, NETWORKDB_SEEDS: seeds };
  const child = spawn(command, args, { env, stdio: ['ignore', 'pipe', 'ignore'] });
  process.once('exit', () => child.kill('SIGKILL'));
  return child;
}

function startEtcd(): ChildProcess {
  const urls = ['--listen-client-urls', url, '--advertise-client-urls', url];
  const peers = ['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl];
  const rest = ['--initial-cluster', `default=${peerUrl}`, '--data-dir', folder];
  return start('etcd', [...urls, ...peers, ...rest]);
}

/** A member process and the number of members it sees. */
class Member {
  readonly child: ChildProcess;
  seen = 0;
  joinsAt = Infinity;

  constructor(name: string) {
    // Heartbeats every second, so that a run of this program is short.
    const seeds = `etcd:${url}?discovery.heartbeat=1&discovery.ttl=3`;
    const script = fileURLToPath(import.meta.url).replace(/main(\.[jt]s)$/, 'member$1');
    // Node's flags include the loader of tsx, if that runs this program.
    this.child = start(process.execPath, [...process.execArgv, script, name], seeds);
    this.child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      if (text.startsWith('joins')) this.joinsAt = performance.now();
      this.seen = Number(/members (\d+)\s*$/.exec(text)?.[1] ?? this.seen);
    });
  }
}

/** Waits for a condition and prints how long it took. */
async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  const since = performance.now();
  while (!(await holds())) {
    if (performance.now() - since > LIMIT_MS)
      throw new Error(`timed out after ${LIMIT_MS} ms waiting for: ${what}`);
    await delay(10);
  }
  console.log(`${what} after ${Math.round(performance.now() - since)} ms`);
}

const store = etcd(url);
async function registered(): Promise<NodeList | null> {
  const nodes = await store.nodes().catch(() => null);
  return nodes?.filter(({ status }) => status === 'up').length === COUNT ? nodes : null;
}

let server = startEtcd();
const members: Member[] = [];
try {
  await until('etcd answers', async () => (await store.nodes().catch(() => null)) !== null);
  for (let i = 1; i <= COUNT; i += 1) members.push(new Member(`node-${i}`));
  const isWhole = (): boolean => members.every(({ seen }) => seen === COUNT);
  await until(`${COUNT} processes run and know each other`, isWhole);
  const lastJoin = Math.max(...members.map(({ joinsAt }) => joinsAt));
  console.log(`${Math.round(performance.now() - lastJoin)} ms after the last one began to join`);

  server.kill('SIGKILL');
  await once(server, 'exit');
  await delay(5_000);
  if (!isWhole()) throw new Error('the cluster lost members during the outage');
  console.log('etcd was down for 5 s: the cluster is intact');

  server = startEtcd();
  await until('all are registered again', async () => (await registered()) !== null);
  console.log(String(await store.nodes()));
} finally {
  for (const { child } of members) child.kill('SIGTERM');
  const running = members.filter(({ child }) => child.exitCode === null);
  await Promise.all(running.map(({ child }) => once(child, 'exit')));
  store.close();
  server.kill('SIGKILL');
  await once(server, 'exit');
  rmSync(folder, { recursive: true });
}
