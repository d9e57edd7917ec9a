import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { promisify } from 'node:util';

import { list } from '../../../src/coordination/etcd/directory.ts';
import { EtcdClient } from '../../../src/coordination/etcd/grpc/client.ts';
import { nodeClock } from '../../../src/runtime/node/index.ts';
import { freePort } from '../../../testkit/ports.ts';

/*
 * Real etcd servers on free loopback ports, with their data in a temporary folder.
 */

/** TLS files of a server. */
export interface ServerTls {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

const START_LIMIT_MS = 30_000;
const LOG_LENGTH = 2_000;

/** Waits until etcd answers at a URL. */
export async function untilReady(url: string, options: { isStale?: boolean } = {}): Promise<void> {
  const rpc = new EtcdClient(nodeClock(), { endpoints: [url] });
  const end = performance.now() + START_LIMIT_MS;
  for (;;) {
    const failure = await list(rpc, 'x', options).then(
      () => null,
      (error: unknown) => error,
    );
    if (failure === null) break;
    if (performance.now() > end) throw new Error('etcd did not start', { cause: failure });
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  rpc.close();
}

/** One etcd server, standalone or in a cluster. */
export class EtcdServer {
  readonly url: string;
  readonly #args: readonly string[];
  readonly #folder: string;
  #child: ChildProcess | null = null;
  #log = '';

  private constructor(url: string, args: readonly string[], folder: string) {
    this.url = url;
    this.#args = args;
    this.#folder = folder;
  }

  /** Starts a standalone server. */
  static async start(
    t: TestContext,
    tls?: ServerTls,
    flags: readonly string[] = [],
  ): Promise<EtcdServer> {
    const [server] = await EtcdServer.startCluster(t, 1, tls, flags);
    assert.ok(server !== undefined);
    return server;
  }

  /** Starts a cluster of `count` servers. Without TLS, waits until they are ready. */
  static async startCluster(
    t: TestContext,
    count: number,
    tls?: ServerTls,
    flags: readonly string[] = [],
  ): Promise<EtcdServer[]> {
    const folder = mkdtempSync(join(tmpdir(), 'networkdb-etcd-'));
    const members: { name: string; url: string; peer: string }[] = [];
    for (let i = 0; i < count; i += 1) {
      const scheme = tls === undefined ? 'http' : 'https';
      const [port, peer] = [await freePort(), await freePort()];
      members.push({
        name: `m${i}`,
        url: `${scheme}://127.0.0.1:${port}`,
        peer: `http://127.0.0.1:${peer}`,
      });
    }
    const cluster = members.map(({ name, peer }) => `${name}=${peer}`).join();
    const servers = members.map(({ name, url, peer }) => {
      const args = [
        ...['--name', name, '--data-dir', join(folder, name), '--initial-cluster', cluster],
        ...['--listen-client-urls', url, '--advertise-client-urls', url],
        ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
        ...['--log-level', 'error', '--bcrypt-cost', '4', ...flags],
      ];
      if (tls !== undefined) {
        args.push('--cert-file', tls.cert, '--key-file', tls.key);
        args.push('--trusted-ca-file', tls.ca, '--client-cert-auth');
      }
      return new EtcdServer(url, args, join(folder, name));
    });
    t.after(async () => {
      for (const server of servers) await server.kill();
      rmSync(folder, { recursive: true, force: true });
    });
    for (const server of servers) server.run();
    if (tls === undefined) await Promise.all(servers.map((server) => server.ready()));
    return servers;
  }

  /** Adds a learner to this standalone server's cluster, and starts it. */
  async addLearner(t: TestContext): Promise<EtcdServer> {
    const [url, peer] = [await freePort(), await freePort()].map(
      (port) => `http://127.0.0.1:${port}`,
    ) as [string, string];
    await this.etcdctl('member', 'add', 'learner', '--learner', `--peer-urls=${peer}`);
    const cluster = this.#args[this.#args.indexOf('--initial-cluster') + 1] ?? '';
    const folder = mkdtempSync(join(tmpdir(), 'networkdb-etcd-'));
    const args = [
      ...['--name', 'learner', '--data-dir', folder, '--initial-cluster-state', 'existing'],
      ...['--initial-cluster', `${cluster},learner=${peer}`],
      ...['--listen-client-urls', url, '--advertise-client-urls', url],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ];
    const learner = new EtcdServer(url, args, folder);
    t.after(async () => {
      await learner.kill();
      learner.wipe();
    });
    learner.run();
    await learner.ready({ isStale: true });
    return learner;
  }

  /** Runs `etcdctl` against this server, and returns its output. */
  async etcdctl(...words: readonly string[]): Promise<string> {
    const { stdout } = await promisify(execFile)('etcdctl', [`--endpoints=${this.url}`, ...words]);
    return stdout;
  }

  /** Starts the process, or restarts it after a kill. */
  run(): void {
    assert.equal(this.#child, null);
    const child = spawn('etcd', this.#args, { stdio: ['ignore', 'ignore', 'pipe'] });
    this.#child = child;
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#log = (this.#log + text).slice(-LOG_LENGTH);
    });
    child.on('exit', () => {
      if (this.#child === child) this.#child = null;
    });
  }

  /** Waits until the server answers, which needs a quorum unless the read may be stale. */
  async ready(options: { isStale?: boolean } = {}): Promise<void> {
    await untilReady(this.url, options).catch((error: unknown) => {
      throw new Error(`etcd is not ready. Its log ends with:\n${this.#log}`, { cause: error });
    });
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child === null) return;
    child.kill('SIGKILL');
    if (child.exitCode === null && child.signalCode === null) await once(child, 'exit');
    this.#child = null;
  }

  /** Suspends the process. Its connections stay open. */
  freeze(): void {
    this.#child?.kill('SIGSTOP');
  }

  thaw(): void {
    this.#child?.kill('SIGCONT');
  }

  /** Deletes the data of a stopped server. */
  wipe(): void {
    assert.equal(this.#child, null);
    rmSync(this.#folder, { recursive: true });
  }
}
