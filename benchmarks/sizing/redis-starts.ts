import { rmSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

import { Child } from '../../testkit/child.ts';
import { freePort } from '../../testkit/ports.ts';
import { repeat } from '../brokers/pacing.ts';
import { makeCertificate } from '../brokers/server.ts';
import { check } from '../framework/bench.ts';
import { temporaryFolder } from '../framework/output.ts';
import type { TableSize } from './sessions.ts';
import { SESSION_LIFE_MS, sessionOf } from './sessions.ts';
import type { Holder, Start, StartCost, Usage } from './usage.ts';
import { peakBytesOf } from './usage.ts';

/*
 * Redis's counterparts of our starts. A new replica gets a full sync over TLS, which it always writes to a file and then
 * loads. One that starts from that file loads it, and then needs only a partial sync.
 */

const HOST = '127.0.0.1';
const WAIT_TIMEOUT_MS = 300_000;
const CPU_FIELDS = ['sys', 'user', 'sys_children', 'user_children'];

/** The parts of ioredis that we use. */
interface Client {
  call(...command: (string | number)[]): Promise<unknown>;
  disconnect(): void;
}

/** Starts a Redis primary, and fills it. @param packages - the folder in which ioredis is installed */
export async function redisHolder(size: TableSize, packages: string): Promise<Holder> {
  const folder = temporaryFolder('redis-');
  const [key, cert] = [join(folder, 'key.pem'), join(folder, 'cert.pem')];
  await makeCertificate(key, cert);
  const { Redis } = createRequire(join(packages, 'package.json'))('ioredis') as {
    Redis: new (path: string) => Client;
  };
  const launch = async (name: string, more: readonly string[]): Promise<Server> => {
    const socket = join(folder, `${name}.sock`);
    const child = new Child([
      ...['redis-server', '--bind', HOST, '--port', '0', '--unixsocket', socket],
      ...['--dir', folder, '--dbfilename', `${name}.rdb`, '--save', ''],
      ...['--tls-cert-file', cert, '--tls-key-file', key, '--tls-ca-cert-file', cert],
      ...['--tls-replication', 'yes', '--repl-diskless-sync-delay', '0', ...more],
    ]);
    await child.prints(/ready to accept connections/i, WAIT_TIMEOUT_MS);
    return new Server(child, new Redis(socket));
  };
  const port = `${await freePort()}`;
  const primary = await launch('primary', ['--tls-port', port]);
  await repeat({ count: size.entries }, (number) => {
    const { id, data } = sessionOf(number, size.bytes);
    return primary.client.call('set', id, JSON.stringify(data), 'px', SESSION_LIFE_MS);
  });
  const measure = async (start: Start): Promise<StartCost> => {
    const name = start === 'join' ? 'unsaved' : 'saved';
    const [file, hasSeed] = [join(folder, `${name}.rdb`), start !== 'start'];
    const isFullSync = start === 'join' || start === 'empty';
    if (isFullSync) rmSync(file, { force: true });
    const before = await primary.usage();
    const startedAt = performance.now();
    const replica = await launch(name, hasSeed ? ['--replicaof', HOST, port] : []);
    if (hasSeed)
      await replica.child.prints(/Finished with success|accepted a Partial/, WAIT_TIMEOUT_MS);
    const readyMs = performance.now() - startedAt;
    // The time of the process that wrote the copy counts only once that has ended.
    while ((await primary.info('rdb_bgsave_in_progress')) > 0) await pause(50);
    const [newcomer, after] = [await replica.usage(), await primary.usage()];
    check((await replica.client.call('dbsize')) === size.entries, 'all keys on the replica');
    await replica.stop();
    const sender = {
      ...after,
      cpuMs: after.cpuMs - before.cpuMs,
      sentBytes: after.sentBytes - before.sentBytes,
    };
    return {
      readyMs,
      newcomer,
      sender: hasSeed ? sender : undefined,
      fileBytes: statSync(file).size,
    };
  };
  return { measure, stop: () => primary.stop() };
}

class Server {
  readonly child: Child;
  readonly client: Client;

  constructor(child: Child, client: Client) {
    this.child = child;
    this.client = client;
  }

  /** The sum of some fields of `INFO`. */
  async info(...fields: string[]): Promise<number> {
    const text = (await this.client.call('info')) as string;
    const valueOf = (field: string): number =>
      Number(new RegExp(`^${field}:(\\S+)`, 'm').exec(text)?.[1]);
    return fields.reduce((sum, field) => sum + valueOf(field), 0);
  }

  /** What it has used since it started. */
  async usage(): Promise<Usage> {
    return {
      cpuMs: 1_000 * (await this.info(...CPU_FIELDS.map((field) => `used_cpu_${field}`))),
      peakBytes: peakBytesOf(this.child.pid),
      // Only the sum of both sides is shown, and the sender does not count what its child process sends.
      sentBytes: await this.info('total_net_repl_input_bytes'),
    };
  }

  async stop(): Promise<void> {
    this.client.disconnect();
    await this.child.stop();
  }
}
