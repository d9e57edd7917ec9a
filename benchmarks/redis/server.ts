import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';

import { UsageError } from '../../testkit/report/command.ts';
import { outputOf, temporaryFolder } from '../framework/output.ts';
import { until } from '../clusters/cluster.ts';
import { RespClient } from './resp.ts';

/** A private redis-server on a free loopback port, without persistence. */

const HOST = '127.0.0.1';

/** @returns the version of the installed redis-server. @throws UsageError that says how to install one */
export async function redisVersion(): Promise<string> {
  try {
    const text = await outputOf('redis-server', ['--version'], { timeout: 10_000 });
    return `Redis ${/v=(\S+)/.exec(text)?.[1] ?? 'of unknown version'}`;
  } catch (cause) {
    const text =
      'there is no redis-server to compare with: apt-get install redis-server, brew install redis, or dnf install redis';
    throw new UsageError(text, { cause });
  }
}

/** Starts a server. @returns its port, and a function that stops it */
export async function startRedis(): Promise<{ readonly port: number; readonly stop: () => void }> {
  const port = await freePort();
  const keepsNothing = ['--save', '', '--appendonly', 'no', '--dir', temporaryFolder('redis-')];
  const args = ['--port', `${port}`, '--bind', HOST, ...keepsNothing];
  const child: ChildProcess = spawn('redis-server', args, { stdio: 'ignore' });
  let isUp = false;
  const tryIt = (): void => {
    RespClient.connect(port).then(
      () => (isUp = true),
      () => setTimeout(tryIt, 50),
    );
  };
  tryIt();
  await until(() => isUp, 'a redis-server that answers', 10_000);
  return { port, stop: () => child.kill() };
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, HOST);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return port;
}
