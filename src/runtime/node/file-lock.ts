import { randomUUID } from 'node:crypto';
import { open, readlink, unlink, utimes } from 'node:fs/promises';
import { hostname } from 'node:os';

import type { FileLock } from '../files.ts';
import { finalPath } from './final-path.ts';
import { systemCode } from './transport/sockets.ts';
import type { Timer } from '../time/clock.ts';
import { realInterval, realNow } from './timers.ts';

/*
 * Node has no `flock`, so the lock is a file beside the locked one, `NAME.lock`, with two lines:
 *
 *   process id, random token, the place where that id is valid (host and pid namespace)
 *   the name of the holder's node
 *
 * The holder touches it every two seconds. It is abandoned once its process has ended, which only a process
 * in the same place can see, or after ten seconds without a touch, which also works between containers and
 * machines. A frozen holder can thus lose its lock, and must confirm it before each write.
 *
 * Where no lock file can be created, as in a read-only folder, every process counts as the holder.
 */

const TOUCH_MS = 2_000;
const ABANDONED_MS = 10_000;
const MAX_CLAIM_BYTES = 4_096;

type Outcome = Parameters<Parameters<FileLock['acquire']>[0]>;

interface Claim {
  readonly line: string;
  readonly touchedAt: number;
}

/** A lock between the processes that share a file system. */
export class NodeFileLock implements FileLock {
  readonly #path: string;
  readonly #name: string;
  readonly #token = randomUUID();
  #held: { readonly path: string; readonly timer: Timer } | null = null;
  /** Another holder's latest touch, and when we first saw it. Its clock may be ahead of ours. */
  #seen = { touchedAt: 0, at: 0 };

  constructor(path: string, name = '') {
    this.#path = path;
    this.#name = name;
  }

  acquire(done: (...outcome: Outcome) => void): void {
    void this.#acquire().then(
      (outcome) => done(...outcome),
      () => done('kept'),
    );
  }

  release(done: () => void): void {
    void this.#release().then(done, done);
  }

  async #acquire(): Promise<Outcome> {
    const path = `${await finalPath(this.#path)}.lock`;
    const claim = await readClaim(path);
    if (this.#isOurs(claim)) return ['kept'];
    await this.#release();
    const place = await placeOfProcess();
    if (claim !== null) {
      if (!this.#isAbandoned(claim, place)) return ['busy', claim.line.split('\n')[1] ?? ''];
      await unlink(path).catch((error: unknown) => {
        if (systemCode(error) !== 'ENOENT') throw error;
      });
    }
    const lines = `${process.pid} ${this.#token} ${place}\n${this.#name}`;
    if (!(await createClaim(path, lines))) return ['busy'];
    const timer = realInterval(TOUCH_MS, () => void this.#touch(path).catch(() => undefined));
    this.#held = { path, timer };
    return ['taken'];
  }

  async #release(): Promise<void> {
    if (this.#held === null) return;
    const { path, timer } = this.#held;
    this.#held = null;
    timer.cancel();
    if (this.#isOurs(await readClaim(path))) await unlink(path);
  }

  async #touch(path: string): Promise<void> {
    if (this.#isOurs(await readClaim(path))) await utimes(path, new Date(), new Date());
  }

  #isOurs(claim: Claim | null): boolean {
    return claim?.line.includes(this.#token) === true;
  }

  #isAbandoned({ line, touchedAt }: Claim, place: string): boolean {
    if (touchedAt !== this.#seen.touchedAt) this.#seen = { touchedAt, at: realNow() };
    const idleMs = Math.max(Date.now() - touchedAt, realNow() - this.#seen.at);
    const [, pid, theirPlace] = /^([1-9]\d*) \S+ (.*)/.exec(line) ?? [];
    return idleMs > ABANDONED_MS || (theirPlace === place && hasEnded(Number(pid)));
  }
}

async function readClaim(path: string): Promise<Claim | null> {
  const file = await open(path).catch((error: unknown) => {
    if (systemCode(error) === 'ENOENT') return null;
    throw error;
  });
  if (file === null) return null;
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(MAX_CLAIM_BYTES));
    return { line: buffer.toString('utf8', 0, bytesRead), touchedAt: (await file.stat()).mtimeMs };
  } finally {
    await file.close();
  }
}

/** @returns false if another process was faster */
async function createClaim(path: string, line: string): Promise<boolean> {
  const file = await open(path, 'wx', 0o644).catch((error: unknown) => {
    if (systemCode(error) === 'EEXIST') return null;
    throw error;
  });
  if (file === null) return false;
  try {
    await file.writeFile(`${line}\n`);
    return true;
  } catch (error) {
    await unlink(path);
    throw error;
  } finally {
    await file.close();
  }
}

async function placeOfProcess(): Promise<string> {
  return `${hostname()} ${await readlink('/proc/self/ns/pid').catch(() => '-')}`;
}

function hasEnded(pid: number): boolean {
  try {
    // Signal 0 sends nothing: it only checks that the process exists.
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return systemCode(error) === 'ESRCH';
  }
}
