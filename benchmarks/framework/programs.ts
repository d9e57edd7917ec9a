import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

import { UsageError } from '../../testkit/report/command.ts';
import { hasRelease, releasedBenchmarks } from '../../testkit/released.ts';
import type { Extent, Figures } from './bench.ts';
import { outputOf, temporaryFolder } from './output.ts';
import type { LoadRun } from '../brokers/workloads.ts';
import { installSwim } from '../swim/install.ts';

/** Each side runs a benchmark in its own process, which prints one line of JSON. */

/** The command for one side. The benchmark's name, size and budget are appended to `args`. */
export interface Side {
  readonly name: string;
  readonly program: string;
  readonly args: readonly string[];
  /** Replaces `args` for some benchmarks, by name. */
  readonly argsOf?: Readonly<Record<string, readonly string[]>>;
}

/** The longest run is `scale:1000`, with a quarter of an hour on an idle machine. */
const PLAY_LIMIT_MS = 3_600_000;
const LOAD_PLAYER = fileURLToPath(new URL('../brokers/player.js', import.meta.url));
const GO_FOLDER = resolve('benchmarks/go');

export const OURS: Side = {
  name: 'ours',
  program: process.execPath,
  args: [fileURLToPath(new URL('./player.js', import.meta.url))],
};

/**
 * Builds the Go program.
 *
 * @returns its command and the Go version
 * @throws Error if Go is missing or the modules cannot be fetched
 */
export async function buildGo(): Promise<{ readonly side: Side; readonly version: string }> {
  const program = join(temporaryFolder('networkdb-bench-'), 'bench');
  const env = { ...process.env, GOFLAGS: '-mod=readonly -buildvcs=false', CGO_ENABLED: '0' };
  const options = { cwd: GO_FOLDER, env, timeout: PLAY_LIMIT_MS };
  await outputOf('go', ['build', '-o', program, '.'], options);
  const version = await outputOf('go', ['env', 'GOVERSION'], options);
  return { side: { name: 'go', program, args: [] }, version: version.trim() };
}

/**
 * Fetches the npm package swim.
 *
 * @returns the command that benchmarks it, and its version
 * @throws Error if the install fails
 */
export async function fetchSwim(): Promise<{ readonly side: Side; readonly version: string }> {
  const folder = await installSwim();
  const path = join(folder, 'node_modules', 'swim', 'package.json');
  const { version } = JSON.parse(readFileSync(path, 'utf8')) as { readonly version: string };
  const player = fileURLToPath(new URL('../swim/player.js', import.meta.url));
  const side = { name: 'swim', program: process.execPath, args: [player, folder] };
  return { side, version: `swim ${version}` };
}

/**
 * Builds 0.1 from git history. It runs its own benchmarks, except that it has no `writes` and its `get`
 * bypasses the table handle.
 *
 * @throws UsageError if its commit is missing
 */
export function buildReleased(): { readonly side: Side; readonly version: string } {
  if (!hasRelease('0.1'))
    throw new UsageError('the git history lacks release 0.1: run git fetch --unshallow');
  const folder = releasedBenchmarks('0.1');
  const args = [join(folder, 'benchmarks', 'player.js')];
  const todays = [fileURLToPath(new URL('./released-player.js', import.meta.url)), folder];
  const side = {
    name: 'released',
    program: process.execPath,
    args,
    argsOf: { get: todays, writes: todays },
  };
  return { side, version: 'release 0.1' };
}

/** Runs a benchmark on one side. @throws Error when its check failed */
export async function play(side: Side, bench: string, extent: Extent): Promise<Figures> {
  const { size, budgetMs, parts = [] } = extent;
  const args = [...(side.argsOf?.[bench] ?? side.args), bench, `${size}`, `${budgetMs}`];
  if (parts.length > 0) args.push(parts.join(','));
  return (await figuresOf(side.program, args)) as Figures;
}

/** Runs a load on all its systems. @returns the figures of each. @throws Error when a check failed */
export async function playLoad(load: LoadRun): Promise<Figures[]> {
  return (await figuresOf(process.execPath, [LOAD_PLAYER, JSON.stringify(load)])) as Figures[];
}

async function figuresOf(program: string, args: readonly string[]): Promise<unknown> {
  const text = await outputOf(program, args, { timeout: PLAY_LIMIT_MS });
  return (JSON.parse(text.trim().split('\n').at(-1) ?? '') as { figures: unknown }).figures;
}
