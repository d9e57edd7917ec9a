import type { Stats } from 'node:fs';
import { open, rename, stat, unlink } from 'node:fs/promises';
import { dirname, isAbsolute, resolve, sep } from 'node:path';

import type { GossipError } from '../errors.ts';
import { TransportError } from '../errors.ts';
import type { FileStore, ReadingRules } from '../files.ts';
import { fileText } from '../files.ts';
import { NodeFileLock } from './file-lock.ts';
import { finalPath } from './final-path.ts';
import { systemCode } from './transport/sockets.ts';

/*
 * Small files. Permissions are checked on each access:
 *
 *   file                           readable by others   writable by others
 *   keys that we write             rejected             rejected
 *   secrets and members we read    warned about once    rejected: anyone could add members
 *
 * A readable file only causes a warning, because Kubernetes mounts secrets as links to world-readable
 * files. Windows has no such permission bits, so nothing is rejected there.
 */

/**
 * The real file system. A write goes to a temporary file, which is then renamed over the target. Symbolic
 * links are followed on every access, and stay in place. A relative path starts at the working directory
 * of this call, so that `process.chdir()` moves no file.
 */
export function nodeFiles(): FileStore {
  const full = pathsFromHere();
  return {
    read: (path, done, how) => {
      void readShared(full(path), how).then(
        ({ text, doubt }) => {
          done(null, text, doubt);
        },
        (error: unknown) => {
          done(fileError('read', path, error), null);
        },
      );
    },
    append: (path, text, done) => {
      settle(appendPrivately(full(path), text), path, done);
    },
    write: (path, text, done) => {
      settle(replace(full(path), text), path, done);
    },
    lock: (path) => new NodeFileLock(full(path)),
    stat: (path, done) => {
      void stat(full(path)).then(
        ({ size, mtimeMs }) => done({ bytes: size, changedAt: mtimeMs }),
        (error: unknown) =>
          done(systemCode(error) === 'ENOENT' ? { bytes: 0, changedAt: 0 } : null),
      );
    },
  };
}

function pathsFromHere(): (path: string) => string {
  let folder: string;
  try {
    folder = process.cwd();
  } catch {
    // The folder was removed. Absolute paths still work.
    return (path) => path;
  }
  if (process.platform === 'win32') return (path) => resolve(folder, path);
  // Not normalised: the system must resolve `..` after a folder that is itself a link.
  return (path) => (isAbsolute(path) ? path : folder + sep + path);
}

async function readShared(
  path: string,
  { maxBytes = MAX_FILE_BYTES, isLog = false }: ReadingRules = {},
): Promise<{ text: string | null; doubt?: string }> {
  let stats: Stats;
  try {
    stats = await stat(path);
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return { text: null };
    throw error;
  }
  if (stats.size > maxBytes) throw new Error(`the file is too large (${stats.size} bytes)`);
  if (isOpenFor(stats, WRITE_BY_ALL)) throw new Error('every user can write to it: chmod o-w');
  const file = await open(path);
  try {
    const text = fileText(await file.readFile(), isLog);
    if (!isOpenFor(stats, READ_BY_ALL) || warnedPaths.has(path)) return { text };
    warnedPaths.add(path);
    return { text, doubt: `every user of this machine can read ${path}: chmod o-r` };
  } finally {
    await file.close();
  }
}

/** Checks the open handle, so that the file cannot be swapped between the check and the write. */
async function appendPrivately(path: string, text: string): Promise<void> {
  const file = await open(path, 'a', PRIVATE);
  try {
    const stats = await file.stat();
    if (isOpenFor(stats, ANY_BY_OTHERS)) throw new Error('other users can read it: chmod 600');
    if (process.getuid !== undefined && stats.uid !== process.getuid()) {
      throw new Error('it belongs to another user');
    }
    await file.appendFile(text);
    await file.datasync();
  } finally {
    await file.close();
  }
}

/** Syncs before renaming, so that a power failure leaves either the old file or the new one. */
async function replace(named: string, text: string): Promise<void> {
  const path = await finalPath(named);
  const beside = `${path}.new`;
  await unlink(beside).catch(ignore);
  try {
    await writeNew(beside, text);
    await rename(beside, path);
  } catch (error) {
    await unlink(beside).catch(ignore);
    throw error;
  }
  await keepNames(dirname(path)).catch(ignore);
}

async function writeNew(path: string, text: string): Promise<void> {
  const file = await open(path, 'wx', PRIVATE);
  try {
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Syncs a directory's entries to disk. Not every system supports this. */
async function keepNames(path: string): Promise<void> {
  const folder = await open(path);
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}

function ignore(): void {
  // There is no such file, or nothing can be done about it.
}

function settle(
  written: Promise<void>,
  path: string,
  done: (error: GossipError | null) => void,
): void {
  void written.then(
    () => {
      done(null);
    },
    (error: unknown) => {
      done(fileError('write', path, error));
    },
  );
}

function isOpenFor({ mode }: Stats, rights: number): boolean {
  return process.getuid !== undefined && (mode & rights) !== 0;
}

function fileError(what: 'read' | 'write', path: string, cause: unknown): TransportError {
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new TransportError('ERR_FILE', `cannot ${what} ${path}: ${reason}`, { path, cause });
}

/** World-readable files that we have already warned about. */
const warnedPaths = new Set<string>();
const MAX_FILE_BYTES = 1024 * 1024;
const PRIVATE = 0o600;
const ANY_BY_OTHERS = 0o077;
const WRITE_BY_ALL = 0o002;
const READ_BY_ALL = 0o004;
