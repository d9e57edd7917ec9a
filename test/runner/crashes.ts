import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

/* Node prints nothing when it dies of SIGSEGV, so the stack comes from a core dump. */

export const CRASHES: ReadonlySet<string> = new Set([
  'SIGABRT',
  'SIGBUS',
  'SIGFPE',
  'SIGILL',
  'SIGSEGV',
  'SIGTRAP',
]);

/** Put in front of a command, this lets it leave a core dump. */
export const ALLOWING_CORE: readonly string[] =
  process.platform === 'linux' ? ['sh', '-c', 'ulimit -c "$(ulimit -H -c)"; exec "$@"', 'sh'] : [];

const FOLDER = join('.scratch', 'crashes');

/** Keeps the core dump of a Node process that has crashed in this folder. @returns its stack, or how to get that */
export async function stackOfCrash(pid: number): Promise<string> {
  const dump = [`core.${pid}`, 'core'].find((name) => existsSync(name));
  if (dump === undefined)
    return `No core dump is in this folder. If systemd has it: coredumpctl info ${pid}`;
  const kept = join(FOLDER, `core.${pid}`);
  mkdirSync(FOLDER, { recursive: true });
  renameSync(dump, kept);
  const args = ['-batch', '-nx', '-ex', 'bt 40', process.execPath, kept];
  return promisify(execFile)('gdb', args).then(
    ({ stdout }) => [`The core dump is ${kept}.`, ...(stdout.match(/^#\d.*/gm) ?? [])].join('\n'),
    () => `For the stack, run: gdb -batch -ex bt ${process.execPath} ${kept}`,
  );
}
