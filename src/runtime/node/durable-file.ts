import { constants } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { open } from 'node:fs/promises';

import { systemCode } from './transport/sockets.ts';

/*
 * Node's permission model has no `fsync` and no `fdatasync`. There a file is opened with `O_SYNC`, so that each write
 * reaches the disk before it returns. Windows lacks that flag.
 */

const { O_APPEND, O_CREAT, O_EXCL, O_RDWR, O_SYNC, O_WRONLY } = constants;
const FLAGS = { 'a+': O_APPEND | O_CREAT | O_RDWR, 'r+': O_RDWR, wx: O_CREAT | O_EXCL | O_WRONLY };

/** Opens a file whose writes must be on the disk after {@link syncDurable}. */
export function openDurable(
  path: string,
  how: 'a+' | 'r+' | 'wx',
  mode?: number,
): Promise<FileHandle> {
  return open(path, hasPermissionModel() ? FLAGS[how] | O_SYNC : how, mode);
}

export async function syncDurable(file: FileHandle, how: 'sync' | 'datasync'): Promise<void> {
  if (!hasPermissionModel()) await file[how]();
}

function hasPermissionModel(): boolean {
  return (process.permission as unknown) !== undefined;
}

/**
 * Syncs a folder, so that the name of a new or renamed file outlasts a power cut. Windows, some volumes and Node's
 * permission model do not allow that, which is no failure.
 */
export async function syncFolder(path: string): Promise<void> {
  try {
    await using folder = await open(path);
    await folder.sync();
  } catch (error) {
    if (!CANNOT_SYNC_FOLDERS.has(systemCode(error))) throw error;
  }
}

const CANNOT_SYNC_FOLDERS = new Set<string | null>([
  'EACCES',
  'EBADF',
  'EINVAL',
  'EISDIR',
  'ENOSYS',
  'ENOTSUP',
  'EPERM',
  'ERR_ACCESS_DENIED',
]);
