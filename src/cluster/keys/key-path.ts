import type { FileStore } from '../../runtime/index.ts';
import { FILE_STREAMS, mayHoldKey, TransportError } from '../../runtime/index.ts';
import type { GossipError } from '../../runtime/index.ts';

/*
 * Keeps keys out of error messages. People give the key itself where the path of a key file belongs, and then paste the
 * error into a ticket. A real path can look like base64 too, so only an unmistakable key is refused, by the
 * option's rule. Any other path that looks like one is used, and hidden in messages.
 */

/**
 * Where a member saves its state beside a typed key file. That must be on the file's own volume: a file that is mounted
 * by itself has a folder that vanishes with the container, so it gets null.
 */
export async function keyStatePath(keyFile: string, files: FileStore): Promise<string | null> {
  const volume = files[FILE_STREAMS]?.volume;
  const path = volume === undefined ? keyFile : await volume.nameOnItsMount(keyFile);
  return path === null ? null : `${path}.state`;
}

/** The path of a key file as messages may show it. */
export function shownKeyPath(path: string): string {
  return mayHoldKey(path.replace(/\.state$/, '')) ? HIDDEN : path;
}

/** Returns the error of a read or write without the path, if that looks like a key. */
export function withoutKeyPath(error: GossipError, path: string): GossipError {
  if (shownKeyPath(path) === path) return error;
  // The system's message may quote other paths, such as that of the folder, which would reveal the key up to its last
  // slash. So everything from the first quote on is cut off.
  const text = error.message.replaceAll(path, HIDDEN).replace(/(, \w+)? '.*/s, '');
  return new TransportError('ERR_FILE', text, { path: HIDDEN });
}

const HIDDEN = '(hidden, because it looks like a key and not like a path)';
