import { existsSync, rmSync } from 'node:fs';

const LOOK_EVERY_MS = 20;
const MAIN_PID = process.ppid;

/**
 * Blocks the event loop until a file appears, and removes that file. SIGSTOP would not do: Windows lacks it, and a stopped
 * process would stay forever if the demo were killed.
 *
 * @throws Error once the main process is gone
 */
export function freezeUntil(file: string): void {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  while (!existsSync(file)) {
    process.kill(MAIN_PID, 0);
    Atomics.wait(cell, 0, 0, LOOK_EVERY_MS);
  }
  rmSync(file);
}
