import { access, constants } from 'node:fs/promises';

import { systemCode } from './transport/sockets.ts';

/**
 * Explains a failure to replace a file that is mounted by itself, as Docker mounts secrets. The system blames the folder
 * or the mount point, whereas callers must know whether the file is meant to be read-only.
 *
 * @returns a clearer error, or `error` if it has another cause
 */
export async function explainMount(path: string, error: unknown): Promise<unknown> {
  const code = systemCode(error);
  if (process.platform !== 'linux' || (code !== 'EBUSY' && code !== 'EACCES')) return error;
  const isMountPoint = code === 'EBUSY';
  const refusal = await access(path, constants.W_OK).catch(systemCode);
  // Linux checks the mode before the mount, so a read-only mount of a file with the mode 400 gives EACCES.
  if (refusal === 'EROFS' || (isMountPoint && refusal === 'EACCES'))
    return new Error('it is mounted read-only', { cause: error });
  if (!isMountPoint) return error;
  return new Error('it is mounted by itself, so it cannot be replaced: mount its folder instead', {
    cause: error,
  });
}
