import { constants } from 'node:fs';
import { dirname } from 'node:path';

import type { OpenFile } from './thread-pool.ts';
import { openFile } from './thread-pool.ts';
import { systemCode } from './transport/sockets.ts';

/*
 * Node's permission model has no `fsync` and no `fdatasync`. There a file is opened with `O_SYNC`, so that each write
 * reaches the disk before it returns. Windows lacks that flag.
 *
 * On Linux, a write with `O_DSYNC` is a write and an `fdatasync` in one call, so an append passes the thread pool only
 * once. On macOS that flag does not empty the drive's cache, which Node's `fdatasync` does.
 */

const { O_APPEND, O_CREAT, O_DSYNC, O_EXCL, O_RDWR, O_SYNC, O_WRONLY } = constants;
const APPENDS_SYNC = process.platform === 'linux';
const FLAGS = {
  'a+': O_APPEND | O_CREAT | O_RDWR | (APPENDS_SYNC ? O_DSYNC : 0),
  'r+': O_RDWR,
  wx: O_CREAT | O_EXCL | O_WRONLY,
};

/** Opens a file whose writes must be on the disk after {@link syncDurable}. */
export function openDurable(
  path: string,
  how: 'a+' | 'r+' | 'wx',
  mode?: number,
): Promise<OpenFile> {
  return openFile(path, FLAGS[how] | (hasPermissionModel() ? O_SYNC : 0), mode);
}

/** Appends to a file that was opened with `a+`, and resolves when that is on the disk. */
export async function appendDurable(file: OpenFile, piece: string | Uint8Array): Promise<void> {
  const bytes = typeof piece === 'string' ? Buffer.from(piece) : piece;
  for (let at = 0; at < bytes.length;) at += (await file.write(bytes, at)).bytesWritten;
  if (!APPENDS_SYNC || bytes.length === 0) await syncDurable(file, 'datasync');
}

export async function syncDurable(file: OpenFile, how: 'sync' | 'datasync'): Promise<void> {
  if (!hasPermissionModel()) await file[how]();
}

function hasPermissionModel(): boolean {
  return (process.permission as unknown) !== undefined;
}

/**
 * Makes the name of a new or renamed file outlast a power cut, by a sync of its folder. Windows and some volumes do not
 * allow that, which is no failure.
 */
export async function syncFileName(path: string): Promise<void> {
  if (hasPermissionModel()) return writeFirstByteBack(path);
  try {
    await using folder = await openFile(dirname(path));
    await folder.sync();
  } catch (error) {
    if (!CANNOT_SYNC_FOLDERS.has(systemCode(error))) throw error;
  }
}

/** A file system with a journal, such as ext4, commits a file's rename together with the next write that it syncs. */
async function writeFirstByteBack(path: string): Promise<void> {
  await using file = await openDurable(path, 'r+');
  const { buffer, bytesRead } = await file.read(new Uint8Array(1), 0, 1, 0);
  await file.write(buffer, 0, bytesRead, 0);
}

const CANNOT_SYNC_FOLDERS = new Set<string | null>([
  'EACCES',
  'EBADF',
  'EINVAL',
  'EISDIR',
  'ENOSYS',
  'ENOTSUP',
  'EPERM',
]);
