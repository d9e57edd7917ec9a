import { textBytes } from '../../../codec/index.ts';
import type { FileStore, FileStreams, TextPiece } from '../../../runtime/index.ts';
import { TransportError } from '../../../runtime/index.ts';

/*
 * The file system reads and replaces a file piece by piece. A `FileStore` from the user or the simulator takes a file
 * as one string, so the file can be no longer than a string.
 */

/** The largest file for a store that takes it as one string. It is nearly the longest string that V8 allows. */
export const MAX_WHOLE_BYTES: number = 480 * 2 ** 20;

/** The file would not fit into one string. */
export class FileFullError extends TransportError {
  constructor(path: string) {
    const text = `cannot write ${path}: it would be larger than ${MAX_WHOLE_BYTES} bytes, the most that runtime.files can read`;
    super('ERR_FILE', text, { path });
  }
}

/** Provides the streaming interface on top of a `FileStore` that only reads and writes whole strings. */
export function wholeTexts(files: FileStore): FileStreams {
  return {
    async *read(path) {
      const text = await new Promise<string>((resolve, reject) => {
        files.read(path, (error, read) => (error ? reject(error) : resolve(read ?? '')), READING);
      });
      for (let at = 0; at < text.length; at += PIECE_LENGTH)
        yield text.slice(at, at + PIECE_LENGTH);
    },
    append: (path, piece) => settled((done) => files.append(path, textOf(piece), done)),
    async replace(path, pieces) {
      let [text, bytes] = ['', 0];
      for await (const piece of pieces) {
        bytes += sizeOf(piece);
        if (bytes > MAX_WHOLE_BYTES) throw new FileFullError(path);
        text += textOf(piece);
      }
      await settled((done) => files.write(path, text, done));
    },
  };
}

/** The bytes that a piece takes in a file. */
export function sizeOf(piece: TextPiece): number {
  return typeof piece === 'string' ? textBytes(piece) : piece.length;
}

export function textOf(piece: TextPiece): string {
  return typeof piece === 'string' ? piece : decoder.decode(piece);
}

/** Turns a call of a `FileStore` method, which takes a callback, into a promise. */
export async function settled(begin: (done: (error: Error | null) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => begin((error) => (error ? reject(error) : resolve())));
}

const decoder = new TextDecoder();
const READING = { maxBytes: MAX_WHOLE_BYTES, isLog: true };
const PIECE_LENGTH = 262_144;
