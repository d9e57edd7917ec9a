import { relative } from 'node:path';
import { mock, test } from 'node:test';
import { fileURLToPath } from 'node:url';

import { openHandles, saveGlobals, untilClosed } from './leftovers.ts';
import type { TestNews } from './reporter.ts';
import { END_OF_FILE, lineOf } from './reporter.ts';

/* Runs the test files that share a process, so that none meets what another has left. */

const CLOSE_LIMIT_MS = 20_000;

/**
 * Loads each file when the one before it has ended: its tests have run, its handles have closed, and the globals are
 * as they were. A file fails if it cannot be loaded, or leaves a handle open for `closeLimitMs`.
 *
 * @param files - their URLs
 */
export async function runFiles(
  files: readonly string[],
  closeLimitMs: number = CLOSE_LIMIT_MS,
): Promise<void> {
  if (files.length > 1) refuseFakeTimers();
  // No test is queued while a file loads, and the runner would take that for the end.
  tell({ test: 'queued', name: 'the files' });
  for (const file of files) await runFile(file, closeLimitMs);
  tell({ test: 'ended', name: 'the files' });
}

async function runFile(file: string, closeLimitMs: number): Promise<void> {
  const name = relative('.', fileURLToPath(file));
  const restoreGlobals = saveGlobals();
  const before = openHandles();
  const loading = import(file);
  await loading.catch(() => undefined);
  // Tests run in the order of their declaration.
  await test(`${END_OF_FILE}${name}`, async () => {
    restoreGlobals();
    await loading;
    const left = await untilClosed(before, closeLimitMs);
    if (left.length > 0)
      throw new Error(`a test left a socket, timer or process open: ${left.join(', ')}`);
  });
}

/**
 * Fake timers replace the timer functions of the whole process, and no wait makes that safe. For example, `fetch` keeps
 * idle connections that no list of handles shows. If one closes while `clearTimeout` is fake, its real timer stays, and
 * throws seconds later. And a timer that it creates meanwhile never fires, although it keeps that one for good.
 */
function refuseFakeTimers(): void {
  const timers = Object.getPrototypeOf(mock.timers) as typeof mock.timers;
  timers.enable = () => {
    throw new Error(
      'fake timers need a process of their own: call mock.timers.enable() in the test file itself',
    );
  };
}

function tell(news: TestNews): void {
  process.stdout.write(lineOf(news));
}
