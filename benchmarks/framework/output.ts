import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
const temporaryFolders: string[] = [];

/**
 * Runs a program to completion.
 *
 * @param options - working directory, environment, and timeout in milliseconds
 * @returns its standard output
 * @throws Error with its error output when it cannot be started, fails or takes too long
 * @remarks Uses `execFile`: the time limit of `spawn` keeps this process alive when the program does not exist.
 */
export async function outputOf(
  program: string,
  args: readonly string[],
  options: { readonly cwd?: string; readonly env?: NodeJS.ProcessEnv; readonly timeout: number },
): Promise<string> {
  const { stdout } = await promisify(execFile)(program, args, {
    ...options,
    maxBuffer: OUTPUT_BYTES_MAX,
  });
  return stdout;
}

/** Makes a temporary folder that is removed when this process exits. @returns its path */
export function temporaryFolder(prefix: string): string {
  const folder = mkdtempSync(join(tmpdir(), prefix));
  if (temporaryFolders.length === 0) process.once('exit', removeTemporaryFolders);
  temporaryFolders.push(folder);
  return folder;
}

function removeTemporaryFolders(): void {
  for (const folder of temporaryFolders) rmSync(folder, { recursive: true, force: true });
}
