import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

import { Child } from '../../testkit/child.ts';
import { LIMIT_MS } from '../apps/app.ts';

const COMMAND_LIMIT_MS = 300_000;
/** A machine with loopback and one private address, which leads nowhere. */
const NETWORK = `ip link set lo up && ip link add eth0 type veth peer name wall &&
  ip address add 192.168.77.2/24 dev eth0 && ip link set wall up && ip link set eth0 up`;
const STRICT = '--noEmit --strict --module nodenext --target es2022 --types node'.split(' ');
const COMPILER = resolve('node_modules', 'typescript-native', 'bin', 'tsc');

/**
 * The machine of somebody who follows the manual. The manual's programs use fixed ports, so they run in a network
 * namespace of their own. Only installs use the real network.
 */
export class Reader {
  /** Holds the tarball, in `networkdb`, and the reader's projects beside it. */
  readonly home = mkdtempSync(join(tmpdir(), 'networkdb-manual-'));
  readonly #namespace = new Child([
    'unshare',
    '--net',
    'sh',
    '-c',
    `${NETWORK} && echo up && exec sleep infinity`,
  ]);
  readonly #terminals: Child[] = [];

  /** Puts the tarball where `npm pack` leaves it in a clone, and waits for the namespace. */
  async sitDown(tarball: string): Promise<void> {
    const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };
    cpSync(tarball, join(this.home, 'networkdb', `networkdb-${version}.tgz`));
    await this.#namespace.prints(/^up$/m, LIMIT_MS);
  }

  /** Runs a command that needs the registry. @returns all that it printed */
  async install(folder: string, command: string): Promise<string> {
    const { stdout, stderr } = await this.#execute(folder, ['sh', '-c', command]);
    return stdout + stderr;
  }

  /** Runs a command that must succeed. @returns its standard output */
  async run(folder: string, command: string): Promise<string> {
    return (await this.#execute(folder, this.#inNamespace(command))).stdout;
  }

  /** Starts a command in a terminal of its own. */
  start(folder: string, command: string, env: Record<string, string> = {}): Child {
    const cwd = join(this.home, folder);
    const child = new Child(this.#inNamespace(`exec ${command}`), { cwd, env });
    this.#terminals.push(child);
    return child;
  }

  /** Saves programs under their names, which end in `.mjs`, and checks that they also compile as strict TypeScript. */
  async save(folder: string, programs: Readonly<Record<string, string>>): Promise<void> {
    const copies = Object.entries(programs).map(([name, code]) => {
      const copy = name.replace(/\.mjs$/, '.mts');
      for (const file of [name, copy]) writeFileSync(join(this.home, folder, file), code);
      return copy;
    });
    const types = ['--typeRoots', resolve('node_modules', '@types')];
    await this.#execute(folder, [process.execPath, COMPILER, ...STRICT, ...types, ...copies]);
  }

  /** Ends the programs that still run. */
  async closeTerminals(): Promise<void> {
    await Promise.all(this.#terminals.splice(0).map((child) => child.stop('SIGKILL')));
  }

  async leave(): Promise<void> {
    await Promise.all([this.closeTerminals(), this.#namespace.stop()]);
    rmSync(this.home, { recursive: true, force: true });
  }

  #inNamespace(command: string): string[] {
    return ['nsenter', `--target=${this.#namespace.pid}`, '--net', 'sh', '-c', command];
  }

  async #execute(
    folder: string,
    [program = '', ...args]: readonly string[],
  ): Promise<{ stdout: string; stderr: string }> {
    const cwd = join(this.home, folder);
    mkdirSync(cwd, { recursive: true });
    return promisify(execFile)(program, args, { cwd, timeout: COMMAND_LIMIT_MS });
  }
}
