import type { Clock, FileStore } from '../../runtime/index.ts';
import { TransportError } from '../../runtime/index.ts';

/**
 * Stands in for a pipe that has given its text, as a read-only file that never changes. Another read of the pipe would
 * find no writer, and a save would replace it with a file, and so put the keys on the disk.
 */
export function readOnce(text: string, clock: Clock): Pick<FileStore, 'read' | 'write'> {
  return {
    read: (_path, done) => void clock.schedule(0, () => done(null, text)),
    write: (path, _text, done) => {
      const message = `cannot write ${path}: it is a pipe, which counts as read-only`;
      clock.schedule(0, () => done(new TransportError('ERR_FILE', message, { path })));
    },
  };
}
