import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';

import { IS_NEWEST } from './app.ts';
import { drivers, olderDrivers } from './drivers/main.ts';
import { expressRateLimit } from './express-rate-limit.ts';
import { expressSlowDown } from './express-slow-down.ts';
import { fastify } from './fastify.ts';
import { frameworks } from './frameworks/main.ts';
import { gateways } from './gateways/main.ts';
import { grpc } from './grpc.ts';
import { hotReload } from './hot-reload.ts';
import { nestNew } from './nest-new.ts';
import { nestjs } from './nestjs.ts';
import { nextjs } from './nextjs.ts';
import { openid } from './openid.ts';
import { pm2 } from './pm2.ts';
import { postgres } from './postgres/main.ts';
import { register } from './proxies/register.ts';
import { upstreams } from './proxies/upstreams.ts';
import { pubsub } from './pubsub.ts';
import { runtimes } from './runtimes.ts';
import { shardedWorker } from './sharded-worker.ts';
import { toolchains } from './toolchains.ts';

/*
 * Installs the packed library into the example applications, with their real packages, and deploys them.
 *
 *   npm run test:apps               all of them, a few at a time
 *   npm run test:apps -- nestjs     only those named
 *   npm run test:apps -- --sample   those that every change must pass
 *   npm run test:apps -- --rest     all others, which a release must pass too
 *   npm run test:apps -- --newest   with the newest release of each package
 */

/** The longest come first, so that none runs alone at the end. Those that compute alternate with those that wait. */
const APPS = {
  drivers,
  nextjs,
  nestjs,
  // The first has no lock file, and the second is there for its lock file.
  ...(IS_NEWEST ? { 'nest-new': nestNew } : { 'older-drivers': olderDrivers }),
  toolchains,
  'sharded-worker': shardedWorker,
  upstreams,
  frameworks,
  gateways,
  'hot-reload': hotReload,
  runtimes,
  register,
  postgres,
  pm2,
  'express-rate-limit': expressRateLimit,
  fastify,
  grpc,
  pubsub,
  'express-slow-down': expressSlowDown,
  openid,
};
/** Service discovery with a real proxy and graceful stops, and one framework. */
const SAMPLE: readonly string[] = [
  'upstreams',
  'register',
  'fastify',
] satisfies (keyof typeof APPS)[];
const GROUPS = new Map([
  ['--sample', SAMPLE],
  ['--rest', Object.keys(APPS).filter((name) => !SAMPLE.includes(name))],
]);
/** An application waits for about half of its time. More than this would starve the replicas on two cores. */
const AT_ONCE = 3;

const NO_RUNTIMES =
  `${process.platform} ${process.arch}` !== 'linux x64' &&
  'SKIPPED: the locked runtimes are for Linux on x64';

const flags = IS_NEWEST ? ['--newest'] : [];
const names = process.argv
  .slice(2)
  .filter((word) => !flags.includes(word))
  .flatMap((word) => GROUPS.get(word) ?? word);
const unknown = names.filter((name) => !Object.hasOwn(APPS, name));
if (unknown.length > 0) {
  console.error(`unknown: ${unknown.join(', ')}. There are: ${Object.keys(APPS).join(', ')}`);
  process.exit(2);
}

// Without a handler, a signal would end this process and leave the applications running.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

function pack(): string {
  const folder = mkdtempSync(join(tmpdir(), 'networkdb-packed-'));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  execFileSync('npm', ['pack', '--silent', '--pack-destination', folder], { stdio: 'inherit' });
  return join(folder, readdirSync(folder)[0]!);
}

const tarball = process.env['NETWORKDB_APP_TARBALL'] ?? pack();
const chosen = Object.entries(APPS).filter(([name]) => names.length === 0 || names.includes(name));

/** Set by a runner such as the step `behaviour`. It counts the tests, and takes a long silence for a hang. */
const reporter = process.execArgv.find((flag) => flag.startsWith('--test-reporter='));

/** Runs an application in a process of its own, where copying or deleting files delays no other's requests. */
async function runApart(name: string): Promise<boolean> {
  const NETWORKDB_APP_NUMBER = `${Object.keys(APPS).indexOf(name)}`;
  const args = [reporter ?? '--test-reporter=spec', process.argv[1]!, ...flags, name];
  const child = spawn(process.execPath, args, {
    env: { ...process.env, NETWORKDB_APP_TARBALL: tarball, NETWORKDB_APP_NUMBER },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  // With an inherited pipe, a stuck child would keep a runner waiting after it has killed this process.
  child.stderr.pipe(process.stderr);
  const held: string[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => {
    if (reporter === undefined) held.push(line);
    else console.log(line);
  });
  const end = (): void => void child.kill('SIGTERM');
  process.on('exit', end);
  await once(child, 'close');
  process.off('exit', end);
  console.log(held.join('\n'));
  return child.exitCode === 0;
}

if (chosen.length === 1) {
  const [name, play] = chosen[0]!;
  await test(name, { skip: play === runtimes && NO_RUNTIMES }, (t) => play(t, tarball));
} else {
  const queue = chosen.values();
  const failed: string[] = [];
  const work = async (): Promise<void> => {
    for (const [name] of queue) if (!(await runApart(name))) failed.push(name);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  console.log(`${chosen.length - failed.length} of ${chosen.length} applications have passed`);
  if (failed.length > 0)
    console.log(`To repeat the others: npm run test:apps -- ${[...flags, ...failed].join(' ')}`);
  process.exitCode = Number(failed.length > 0);
}
