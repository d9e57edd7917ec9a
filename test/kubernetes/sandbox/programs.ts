import { execFile, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { openSync, readFileSync } from 'node:fs';

import { until } from '../../interop/system/until.ts';

/** Waits end as soon as they can, so this only bounds a failure on a busy machine. */
export const LIMIT_MS = 240_000;

/** Runs a program that must succeed. @returns its standard output */
export async function run(
  [name = '', ...args]: readonly string[],
  { cwd, input = '' }: { readonly cwd?: string; readonly input?: string } = {},
): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { cwd, timeout: 2 * LIMIT_MS, maxBuffer: 2 ** 26 };
    const child = execFile(name, args, options, (error, output) => {
      if (error === null) resolve(output);
      else reject(Object.assign(new Error(`${error.message}${output}`), { output }));
    });
    child.stdin?.on('error', () => undefined).end(input);
  });
}

/** Runs lines of shell, and stops at the first that fails. */
export async function shell(lines: string, cwd?: string): Promise<string> {
  return run(['sh', '-ec', lines], cwd === undefined ? {} : { cwd });
}

/** Starts a server in the sandbox, which ends it. If it ends by itself, so does the suite. Options are given as `--name=value`. */
export function serve(
  name: string,
  options: Readonly<Record<string, string | number | boolean>>,
): ChildProcess {
  const path = `/var/log/${name}.log`;
  const log = openSync(path, 'a');
  const args = Object.entries(options).map(([option, value]) => `--${option}=${value}`);
  const child = spawn(name, args, { stdio: ['ignore', log, log] });
  return child.once('exit', (code) => {
    if (child.killed) return;
    throw new Error(`${name} has ended with ${code}:\n${readFileSync(path, 'utf8').slice(-2_000)}`);
  });
}

/** Repeats a command until it succeeds. @returns its output */
export async function untilItWorks(command: readonly string[]): Promise<string> {
  let failure = '';
  const attempt = () => run(command).catch((error: unknown) => void (failure = String(error)));
  return until(command.join(' '), attempt, LIMIT_MS, () => failure, 500);
}
