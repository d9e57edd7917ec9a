import { spawn } from 'node:child_process';
import { join, resolve } from 'node:path';

/*
 * The Go programs and how to build them. They share their source, and each pins its package versions
 * in its own go.mod in `test/interop/go/builds/`. Packages come from the Go module proxy and are
 * verified against the matching go.sum.
 */

export type Family = 'memberlist' | 'networkdb';

/** Generations of NetworkDB, oldest first: Docker 28, Docker 29 as of 29.7.2, and Moby's later source. */
export type Generation = 'G23' | 'G29' | 'G26';

/** One build of a Go program. */
export interface GoProgram {
  /** The base name of its files in `builds/`, also used in the report. */
  readonly name: string;
  /** The Go package: a folder beside `builds/`, or an import path. */
  readonly source: string;
  readonly tags: string;
}

/** A program that hosts members for the runner. */
export interface Build extends GoProgram {
  readonly family: Family;
  readonly generation?: Generation;
}

const MEMBERLIST = { family: 'memberlist', source: './memberlist', tags: '' } as const;
const NETWORKDB = { family: 'networkdb', source: './networkdb', tags: 'moby' } as const;

export const BUILDS: readonly Build[] = [
  { ...MEMBERLIST, name: 'memberlist-0.7.0' },
  { ...MEMBERLIST, name: 'memberlist-0.6.0' },
  { ...MEMBERLIST, name: 'memberlist-0.5.0' },
  { ...MEMBERLIST, name: 'memberlist-0.3.1' },
  { ...NETWORKDB, name: 'networkdb-2.0.0-beta.28', generation: 'G26' },
  { ...NETWORKDB, name: 'networkdb-2.0.0-beta.24', generation: 'G26' },
  { ...NETWORKDB, name: 'networkdb-29.6.0', generation: 'G29' },
  { ...NETWORKDB, name: 'networkdb-28.5.2', generation: 'G23', tags: 'docker' },
];

/** Serf's own program, newer than what Debian has. */
export const SERF: GoProgram = {
  name: 'serf-0.11.0',
  source: 'github.com/hashicorp/serf/cmd/serf',
  tags: '',
};

/** Ends a build that is stuck. Its rows then fail, because a slow machine is no reason to skip them. */
const BUILD_LIMIT_MS = 900_000;
const GO_FOLDER = resolve('test/interop/go');

/** This machine lacks a prerequisite. The message is meant for the user. */
export class Missing extends Error {}

interface Outcome {
  readonly code: number | null;
  readonly output: string;
}

function run(
  command: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  signal?: AbortSignal,
): Promise<Outcome> {
  return new Promise((done) => {
    const child = spawn(command, args, { cwd: GO_FOLDER, env, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    const limit = setTimeout(() => {
      output += `\nended after ${BUILD_LIMIT_MS} ms`;
      child.kill('SIGKILL');
    }, BUILD_LIMIT_MS);
    const stop = (): void => void child.kill('SIGKILL');
    signal?.addEventListener('abort', stop);
    const end = (code: number | null): void => {
      clearTimeout(limit);
      signal?.removeEventListener('abort', stop);
      done({ code, output });
    };
    const keep = (chunk: Buffer): void => {
      output += chunk.toString();
    };
    child.stdout.on('data', keep);
    child.stderr.on('data', keep);
    child.on('error', () => end(null));
    child.on('close', end);
  });
}

/**
 * The version of Go on this machine.
 *
 * @throws Missing if Go is not installed
 */
export async function goVersion(): Promise<string> {
  const { code, output } = await run('go', ['version'], process.env);
  if (code !== 0) {
    throw new Missing('`go` is not on the path: install Go 1.27 or later (https://go.dev/dl)');
  }
  return output.trim();
}

/**
 * Builds one program.
 *
 * @param folder - where the program goes
 * @param signal - cancels the build
 * @returns path of the program
 * @throws Missing if its packages cannot be downloaded, or Go is too old for them
 * @throws Error when it did not compile
 */
export async function buildProgram(
  build: GoProgram,
  folder: string,
  signal?: AbortSignal,
): Promise<string> {
  const program = join(folder, build.name);
  const args = ['build', `-modfile=builds/${build.name}.mod`, `-tags=${build.tags}`];
  const env = { ...process.env, GOFLAGS: '-mod=readonly -buildvcs=false', CGO_ENABLED: '0' };
  const { code, output } = await run('go', [...args, '-o', program, build.source], env, signal);
  if (code === 0) return program;
  const why = `${build.name} was not built:\n${output.trim()}`;
  const isOffline =
    /proxy\.golang|dial tcp|no such host|i\/o timeout|Forbidden|toolchain not available|requires go >=|invalid go version|unknown directive|GOPROXY/i;
  throw isOffline.test(output)
    ? new Missing(`${why}\nIs the Go module proxy reachable?`)
    : new Error(why);
}
