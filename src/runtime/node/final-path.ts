import { dirname, isAbsolute, sep } from 'node:path';

import { disk } from './thread-pool.ts';
import { systemCode } from './transport/sockets.ts';

/** Linux gives up after as many. */
const MAX_LINKS = 40;

/**
 * Follows symbolic links to the file that a path names. That file need not exist yet.
 *
 * @throws the system's error for a loop of links or a folder that cannot be searched
 */
export async function finalPath(named: string): Promise<string> {
  let path = named;
  for (let links = 0; links < MAX_LINKS; links += 1) {
    try {
      return await disk.realpath(path);
    } catch (error) {
      if (systemCode(error) !== 'ENOENT') throw error;
    }
    const target = await disk.readlink(path).catch(() => null);
    if (target === null) return path;
    // Not normalised: the system must resolve `..` after a folder that is itself a link.
    path = isAbsolute(target) ? target : dirname(path) + sep + target;
  }
  throw new Error('too many symbolic links');
}
