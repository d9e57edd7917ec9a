import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

/**
 * Three services watch a feature flag. A command sets it and exits, then all services are killed and restarted. The
 * flag survives because each service saves its tables to a file (`tables.file`).
 */

const NAMES = ['api-1', 'api-2', 'api-3'];
const LIMIT_MS = 30_000;
const folder = mkdtempSync(join(tmpdir(), 'feature-flags-'));
const fileOf = (name: string): string => join(folder, `${name}.tables`);
// The processes inherit this key.
process.env['CLUSTER_KEYS'] = randomBytes(32).toString('hex');

/** A `service.ts` process and its output. */
class Service {
  readonly child: ChildProcess;
  said = '';

  constructor(name: string, ...args: string[]) {
    const script = fileURLToPath(import.meta.url).replace(/main(\.[jt]s)$/, 'service$1');
    const stdio = ['ignore', 'pipe', 'inherit'] as const;
    // Node's flags include the loader of tsx, if that runs this program.
    const command = [...process.execArgv, script, '--name', name, ...args];
    this.child = spawn(process.execPath, command, { stdio: [...stdio] });
    this.child.stdout?.setEncoding('utf8').on('data', (text: string) => (this.said += text));
    process.once('exit', () => this.child.kill('SIGKILL'));
  }

  /** Waits until the output matches. @returns the pattern's first capture group */
  async says(pattern: RegExp): Promise<string> {
    const since = performance.now();
    for (;;) {
      const [match, group = ''] = pattern.exec(this.said) ?? [];
      if (match !== undefined) return group;
      const isOver = performance.now() - since > LIMIT_MS || this.child.exitCode !== null;
      if (isOver) throw new Error(`expected output matching ${String(pattern)}, got ${this.said}`);
      await delay(20);
    }
  }
}

/** Starts all services, each with its file; all but the first join the first. */
async function startAll(): Promise<{ services: Service[]; seed: string[] }> {
  const services: Service[] = [];
  let seed: string[] = [];
  for (const name of NAMES) {
    const service = new Service(name, '--file', fileOf(name), ...seed);
    services.push(service);
    const port = await service.says(/ready (\d+)/);
    if (seed.length === 0) seed = ['--join', `127.0.0.1:${port}`];
  }
  return { services, seed };
}

/** Waits until each service has the flag in its file, which usually takes less than a second. */
async function untilSaved(flag: string): Promise<void> {
  const signal = AbortSignal.timeout(LIMIT_MS);
  const hasSaved = (name: string): boolean => readFileSync(fileOf(name), 'utf8').includes(flag);
  while (!NAMES.every(hasSaved)) await delay(20, null, { signal });
}

try {
  const before = await startAll();
  const admin = new Service('admin', '--set', 'dark-mode', ...before.seed);
  await once(admin.child, 'exit');
  for (const service of before.services) await service.says(/dark-mode is true/);
  console.log('a command set the flag and exited: all services have it');

  await untilSaved('dark-mode');
  for (const { child } of before.services) child.kill('SIGKILL');
  await Promise.all(before.services.map(({ child }) => once(child, 'exit')));
  console.log('all services were killed');

  // A real service lists all hosts as its seeds, and so waits for the other files.
  console.log('the first restarts without seeds, so it warns that its file may be old');
  const after = await startAll();
  for (const service of after.services) await service.says(/dark-mode is true/);
  console.log('all services restarted: the flag is still there');
  for (const { child } of after.services) child.kill('SIGKILL');
  await Promise.all(after.services.map(({ child }) => once(child, 'exit')));
} finally {
  rmSync(folder, { recursive: true });
}
