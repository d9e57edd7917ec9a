import { randomUUID } from 'node:crypto';
import type { Stats } from 'node:fs';
import { hostname } from 'node:os';
import { isDeepStrictEqual } from 'node:util';

import type { FileLock } from '../files.ts';
import { isOutOfSpace } from '../files.ts';
import { finalPath } from './final-path.ts';
import { disk, openFile } from './thread-pool.ts';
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
 * A file can be removed only by its name, and by then that may be a successor's lock. So a process that finds a lock
 * abandoned first locks the lock file in the same way (`NAME.lock.lock`), and removes it only if it is still the same.
 *
 * On a full volume the file stays empty until there is room, and its holder knows it by its inode.
 * Where no lock file can be created, as in a read-only folder, every process counts as the holder.
 */

const TOUCH_MS = 2_000;
const ABANDONED_MS = 10_000;
const MAX_CLAIM_BYTES = 4_096;

type Outcome = Parameters<Parameters<FileLock['acquire']>[0]>;

interface Claim {
  readonly line: string;
  readonly touchedAt: number;
  readonly inode: string;
}

/** A lock between the processes that share a file system. */
export class NodeFileLock implements FileLock {
  readonly #path: string;
  readonly #name: string;
  readonly #token = randomUUID();
  #held: { readonly path: string; readonly timer: Timer } | null = null;
  /** Of our lock file, if the volume had no room for its lines. */
  #inode = '';
  /** Another holder's latest touch, and when we first saw it. Its clock may be ahead of ours. */
  #seen = { touchedAt: 0, at: 0 };
  /** The right to remove an abandoned lock. It is kept between attempts, so that it can time a silent holder too. */
  #removal: NodeFileLock | null = null;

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
    // Unless the file is a link, this one call confirms the lock.
    if (await this.#hasOurToken(`${this.#path}.lock`)) return ['kept'];
    const path = `${await finalPath(this.#path)}.lock`;
    if (await this.#hasOurToken(path)) return ['kept'];
    const claim = await readClaim(path);
    if (this.#isOurs(claim)) return ['kept'];
    await this.#release();
    const place = await placeOfProcess();
    if (claim !== null) {
      if (!this.#isAbandoned(claim, place)) return busyWith(claim);
      // Name the holder that has gone, so that a stopping node waits. The rival saves nothing yet, and may be dead too.
      if (!(await this.#removeAbandoned(path, claim))) return busyWith(claim);
    }
    const lines = `${process.pid} ${this.#token} ${place}\n${this.#name}\n`;
    const inode = await createClaim(path, lines);
    if (inode === null) return busyWith(await readClaim(path).catch(() => null));
    this.#inode = inode;
    let touch: Promise<unknown> | null = null;
    const ended = (): null => (touch = null);
    // On a volume that hangs, touches would pile up.
    const timer = realInterval(TOUCH_MS, () => {
      touch ??= this.#touch(path, lines).then(ended, ended);
    });
    this.#held = { path, timer };
    return ['taken'];
  }

  /** Removes the lock file if it still holds that claim. @returns false if another process is taking it over */
  async #removeAbandoned(path: string, claim: Claim): Promise<boolean> {
    if (this.#removal === null || this.#removal.#path !== path)
      this.#removal = new NodeFileLock(path, this.#name);
    const removal = this.#removal;
    const outcome = await new Promise<Outcome[0]>((done) => removal.acquire(done));
    if (outcome === 'busy') return false;
    try {
      if (isDeepStrictEqual(await readClaim(path), claim))
        await disk.unlink(path).catch(unlessGone);
      return true;
    } finally {
      await new Promise<void>((done) => removal.release(done));
    }
  }

  async #release(): Promise<void> {
    if (this.#held === null) return;
    const { path, timer } = this.#held;
    this.#held = null;
    timer.cancel();
    if (this.#isOurs(await readClaim(path))) await disk.unlink(path);
  }

  async #touch(path: string, lines: string): Promise<void> {
    const isWritten = await this.#hasOurToken(path);
    if (!isWritten && !this.#isOurs(await readClaim(path))) return;
    await disk.utimes(path, new Date(), new Date());
    if (!isWritten) await disk.writeFile(path, lines, { flag: 'r+' });
  }

  /** `readFile` passes the thread pool once. It opens the file, so NFS asks its server, which it need not for a `stat`. */
  async #hasOurToken(path: string): Promise<boolean> {
    if (this.#held === null) return false;
    return (await disk.readFile(path, 'utf8').catch(() => '')).includes(this.#token);
  }

  #isOurs(claim: Claim | null): boolean {
    if (claim === null) return false;
    return claim.line === '' ? claim.inode === this.#inode : claim.line.includes(this.#token);
  }

  #isAbandoned({ line, touchedAt }: Claim, place: string): boolean {
    if (touchedAt !== this.#seen.touchedAt) this.#seen = { touchedAt, at: realNow() };
    const idleMs = Math.max(Date.now() - touchedAt, realNow() - this.#seen.at);
    const [, pid, theirPlace] = /^([1-9]\d*) \S+ (.*)/.exec(line) ?? [];
    return idleMs > ABANDONED_MS || (theirPlace === place && hasEnded(Number(pid)));
  }
}

function busyWith(claim: Claim | null): Outcome {
  return ['busy', claim?.line.split('\n')[1] ?? ''];
}

/** Rethrows an error unless it says that the file has been removed. NFS says so with `ESTALE`, even of an open file. */
function unlessGone(error: unknown): null {
  if (systemCode(error) === 'ENOENT' || systemCode(error) === 'ESTALE') return null;
  throw error;
}

async function readClaim(path: string): Promise<Claim | null> {
  const file = await openFile(path).catch(unlessGone);
  if (file === null) return null;
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(MAX_CLAIM_BYTES));
    const stats = await file.stat();
    return {
      line: buffer.toString('utf8', 0, bytesRead),
      touchedAt: stats.mtimeMs,
      inode: inodeOf(stats),
    };
  } catch (error) {
    return unlessGone(error);
  } finally {
    await file.close();
  }
}

/** The date of birth tells a file from an earlier one with the same number. */
function inodeOf({ ino, birthtimeMs }: Stats): string {
  return `${ino} ${birthtimeMs}`;
}

/** @returns the new file's inode if it stays empty, '' if it is written, or null if another process was faster */
async function createClaim(path: string, lines: string): Promise<string | null> {
  const file = await openFile(path, 'wx', 0o644).catch((error: unknown) => {
    if (systemCode(error) === 'EEXIST') return null;
    throw error;
  });
  if (file === null) return null;
  try {
    await file.writeFile(lines).catch((error: unknown) => {
      if (!isOutOfSpace(error)) throw error;
    });
    const stats = await file.stat();
    return stats.size === 0 ? inodeOf(stats) : '';
  } catch (error) {
    await disk.unlink(path);
    throw error;
  } finally {
    await file.close();
  }
}

async function placeOfProcess(): Promise<string> {
  return `${hostname()} ${await disk.readlink('/proc/self/ns/pid').catch(() => '-')}`;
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
