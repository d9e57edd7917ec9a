import { randomFill } from 'node:crypto';
import { promises } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';

import { Fifo } from '../fifo.ts';
import { realImmediate, realTimeout } from './timers.ts';

/*
 * Node runs file calls in a pool of four threads, which the application needs for DNS lookups, compression and password
 * hashes. A call to a volume that hangs keeps its thread for ever. So all calls for our files share two threads: one
 * could not touch a lock during a long sync.
 */

const MAX_THREADS = 2;
/** The pool counts as busy if a job waits this long for a thread. */
const BUSY_MS = 500;

const PATH_CALLS = [
  'access',
  'readFile',
  'readlink',
  'realpath',
  'rename',
  'stat',
  'unlink',
  'utimes',
  'writeFile',
] as const;
const FILE_CALLS = [
  'close',
  'datasync',
  'read',
  'stat',
  'sync',
  'truncate',
  'write',
  'writeFile',
] as const;

/** A `FileHandle` whose calls wait for one of our threads. */
export type OpenFile = Pick<FileHandle, (typeof FILE_CALLS)[number]> & AsyncDisposable;

const waiting = new Fifo<() => void>();
let threads = 0;
let emptyJob: Promise<false> | null = null;

/** The functions of `node:fs/promises`, which wait for one of our threads. */
export const disk: Pick<typeof promises, (typeof PATH_CALLS)[number]> = inTurns(
  promises,
  PATH_CALLS,
);

export async function openFile(...how: Parameters<typeof promises.open>): Promise<OpenFile> {
  const file = inTurns(await inTurn(() => promises.open(...how)), FILE_CALLS);
  return { ...file, [Symbol.asyncDispose]: file.close };
}

/** Whether a job that needs no disk waits long for a thread. */
export async function isPoolBusy(): Promise<boolean> {
  emptyJob ??= new Promise<void>((done) => randomFill(new Uint8Array(1), () => done())).then(() => {
    emptyJob = null;
    return false;
  });
  const { promise: late, resolve } = Promise.withResolvers<true>();
  // The event loop may be the one that is late. It polls for the job's end between two immediates.
  const afterPoll = (): unknown => realImmediate(() => realImmediate(() => resolve(true)));
  const timer = realTimeout(BUSY_MS, afterPoll, false);
  return Promise.race([emptyJob, late]).finally(() => timer.cancel());
}

function inTurns<Calls, Name extends keyof Calls>(
  calls: Calls,
  names: readonly Name[],
): Pick<Calls, Name> {
  const all = calls as Record<Name, (...args: unknown[]) => Promise<unknown>>;
  return Object.fromEntries(
    names.map((name) => [name, (...args: unknown[]) => inTurn(() => all[name](...args))]),
  ) as Pick<Calls, Name>;
}

async function inTurn<T>(call: () => Promise<T>): Promise<T> {
  if (threads < MAX_THREADS) threads += 1;
  else await new Promise<void>((begin) => waiting.push(begin));
  try {
    return await call();
  } finally {
    const next = waiting.take();
    if (next === undefined) threads -= 1;
    else next();
  }
}
