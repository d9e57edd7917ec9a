import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import type { Network } from '../../src/index.ts';
import { Child } from '../../testkit/child.ts';
import { unpin, versionsIn } from './newest.ts';

/* An application as a user has it: copied out of the repository, with its own packages and the packed library. */

export const HOST = '127.0.0.1';
/** Waits end as soon as they can, so this only bounds a failure on a busy machine. */
export const LIMIT_MS = 90_000;
const COMMAND_LIMIT_MS = 180_000;
const GOSSIP_PORTS = 8;
/** `main.ts` numbers the applications that it runs side by side, so that each picks from ports of its own. */
const PORTS_PER_APP = 400;
const LOWEST_PORT = 10_100 + PORTS_PER_APP * Number(process.env['NETWORKDB_APP_NUMBER'] ?? 0);

/** Whether applications get the newest release of each package, instead of the locked one. */
export const IS_NEWEST = process.argv.includes('--newest');

/** No tool reports home or looks for updates. */
const QUIET = {
  DENO_NO_UPDATE_CHECK: '1',
  DO_NOT_TRACK: '1',
  NEXT_TELEMETRY_DISABLED: '1',
  NO_COLOR: '1',
  PM2_DISABLE_VERSION_CHECK: '1',
  PM2_DISCRETE_MODE: '1',
  npm_config_audit: 'false',
  npm_config_fund: 'false',
  npm_config_update_notifier: 'false',
};

type Env = Readonly<Record<string, string>>;

export class App {
  readonly folder: string;
  /** The key, and a range of ports on loopback. */
  readonly #env: Env;
  readonly #children: Pick<Child, 'stop'>[] = [];

  private constructor(folder: string, env: Env) {
    this.folder = folder;
    this.#env = env;
  }

  /** Copies and installs an application. It is stopped and removed after the test. */
  static async install(
    t: Pick<TestContext, 'after'>,
    source: string,
    tarball: string,
  ): Promise<App> {
    const app = new App(mkdtempSync(join(tmpdir(), `networkdb-${basename(source)}-`)), {
      ...QUIET,
      CLUSTER_KEYS: randomBytes(32).toString('hex'),
      GOSSIP_HOST: HOST,
      GOSSIP_PORT: `${await freeRange()}`,
      HOST,
      NETWORKDB_SEEDS: '',
    });
    t.after(async () => {
      await Promise.all(app.#children.map((child) => child.stop()));
      rmSync(app.folder, { recursive: true, force: true });
    });
    cpSync(source, app.folder, { recursive: true });
    if (IS_NEWEST) unpin(app.folder);
    addAddresses(join(app.folder, 'package-lock.json'));
    const flags = ['--ignore-scripts'];
    // The Redis drivers that we compare with are late to allow their frameworks' newest releases.
    flags.push(IS_NEWEST ? '--force' : '--prefer-offline');
    await app.run(['npm', 'install', ...flags, tarball]);
    if (IS_NEWEST) console.log(`${source}: ${versionsIn(app.folder)}`);
    return app;
  }

  /** The first of its ports for gossip. */
  get firstPort(): number {
    return Number(this.#env['GOSSIP_PORT']);
  }

  /** Its ports for gossip, as NETWORKDB_PORTS takes them. */
  get gossipPorts(): string {
    return `${this.firstPort}-${this.firstPort + GOSSIP_PORTS - 1}`;
  }

  /** Makes this process a member of the application's cluster, until the test ends. Call it before others start. */
  async join(t: Pick<TestContext, 'after'>, name: string): Promise<Network> {
    const { NetworkDB } = await import('../../src/index.ts');
    const db = await NetworkDB.create({
      bindAddress: HOST,
      bindPort: this.firstPort,
      encryption: { keys: [this.#env['CLUSTER_KEYS']!] },
    });
    t.after(() => db[Symbol.asyncDispose]());
    return db.joinNetwork(name);
  }

  /** Starts a program. @param folder - relative to the application */
  start(command: readonly string[], env: Env = {}, folder = '.'): Child {
    const cwd = join(this.folder, folder);
    const child = new Child(command, { cwd, env: { ...this.#env, ...env } });
    this.#children.push(child);
    return child;
  }

  /** Starts a program of Node that takes orders over its IPC channel. */
  startWithMessages<Order, Told>(command: readonly string[], env: Env): Child<Order, Told> {
    const options = { cwd: this.folder, env: { ...this.#env, ...env }, messages: 'ipc' } as const;
    const child = new Child<Order, Told>(command, options);
    this.#children.push(child);
    return child;
  }

  /** Runs a program that must succeed. @returns its output */
  async run(command: readonly string[], env: Env = {}, folder = '.'): Promise<string> {
    const child = this.start(command, env, folder);
    assert.equal(await child.ended(COMMAND_LIMIT_MS), 0, `${command.join(' ')}: ${child.tail()}`);
    return child.output;
  }
}

interface Locked {
  readonly name?: string;
  readonly version: string;
  readonly integrity?: string;
  resolved?: string;
}

/**
 * Our lock files name no registry. For each package without an address, npm would read the list of all its versions,
 * which doubles the time of an install.
 */
function addAddresses(lockFile: string): void {
  const { status, stdout } = spawnSync('npm config get registry', {
    shell: true,
    encoding: 'utf8',
  });
  if (status !== 0 || !existsSync(lockFile)) return;
  const registry = stdout.trim().replace(/\/$/, '');
  const lock = JSON.parse(readFileSync(lockFile, 'utf8')) as { packages: Record<string, Locked> };
  for (const [path, locked] of Object.entries(lock.packages)) {
    const { name = path.split('node_modules/').at(-1)!, version, integrity } = locked;
    if (integrity !== undefined)
      locked.resolved ??= `${registry}/${name}/-/${basename(name)}-${version}.tgz`;
  }
  writeFileSync(lockFile, JSON.stringify(lock));
}

/** Polls until the condition holds. @param what - describes the failure */
export async function until(
  what: () => string,
  holds: () => boolean | Promise<boolean>,
): Promise<void> {
  const deadline = performance.now() + LIMIT_MS;
  while (!(await holds())) {
    assert.ok(performance.now() < deadline, `still waiting for ${what()}`);
    await delay(50);
  }
}

/** The ports that `freeRange()` has given out. Their programs may not be listening yet. */
const taken = new Set<number>();

/** The first of some free ports, below those that the system hands out by itself. */
export async function freeRange(length = GOSSIP_PORTS): Promise<number> {
  for (;;) {
    const from = LOWEST_PORT + randomInt(PORTS_PER_APP - length);
    const ports = Array.from({ length }, (_, offset) => from + offset);
    if (ports.some((port) => taken.has(port))) continue;
    for (const port of ports) taken.add(port);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return from;
  }
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer().listen(port, HOST);
  try {
    await once(server, 'listening');
  } catch {
    return false;
  }
  await once(server.close(), 'close');
  return true;
}
