import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { ScratchFile } from '../terminal.ts';

/**
 * Creates a private file in the temporary folder. It loses its name at once, so it goes with the process, however that
 * ends. The calls block, which keeps a command from receiving faster than it can write.
 *
 * @throws Error if the folder cannot be written
 */
export function openScratchFile(): ScratchFile {
  const path = join(tmpdir(), `networkdb-${randomUUID()}`);
  const file = openSync(path, 'wx+', 0o600);
  unlinkSync(path);
  let end = 0;
  return {
    keep(text) {
      const [bytes, start] = [Buffer.from(text), end];
      const { length } = bytes;
      for (let at = 0; at < length;) at += writeSync(file, bytes, at, length - at, start + at);
      end += length;
      return reader(file, start, length);
    },
    close: () => closeSync(file),
  };
}

/** Apart from `keep`, so that the function does not hold on to the text. */
function reader(file: number, start: number, length: number): () => string {
  return () => {
    const bytes = Buffer.allocUnsafe(length);
    if (readSync(file, bytes, 0, length, start) < length) throw new Error('the file is cut short');
    return bytes.toString();
  };
}
