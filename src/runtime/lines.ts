import { encodingOf } from './files.ts';

/* Reads text of any length in bounded memory: bytes become pieces of text, and pieces become lines. */

/**
 * Decodes UTF-8 or UTF-16 as it arrives, like `fileText`. Line endings stay as they are.
 *
 * @param isLog - replace invalid bytes with U+FFFD, so that they only spoil their own line
 * @throws EncodingError after the text before the first invalid byte
 */
export async function* decodePieces(
  chunks: AsyncIterable<Uint8Array>,
  isLog = false,
): AsyncGenerator<string, void> {
  let decoder: PieceDecoder | null = null;
  let start = new Uint8Array(0);
  for await (const chunk of chunks) {
    if (decoder !== null) {
      yield* decoder.decode(chunk, true);
      continue;
    }
    const joined = new Uint8Array(start.length + chunk.length);
    joined.set(start);
    joined.set(chunk, start.length);
    start = joined;
    if (start.length < 2) continue;
    decoder = new PieceDecoder(encodingOf(start), isLog);
    yield* decoder.decode(start, true);
  }
  if (decoder === null) yield* new PieceDecoder('utf-8', isLog).decode(start, false);
  else yield* decoder.decode(new Uint8Array(0), false);
}

/** The text is not in the encoding that it started in. */
class EncodingError extends Error {}

class PieceDecoder {
  readonly #encoding: string;
  readonly #lenient: InstanceType<typeof TextDecoder>;
  /** Tells invalid bytes from a U+FFFD that was written on purpose. */
  readonly #strict: InstanceType<typeof TextDecoder> | null;

  constructor(encoding: string, isLog: boolean) {
    this.#encoding = encoding;
    this.#lenient = new TextDecoder(encoding);
    this.#strict = isLog ? null : new TextDecoder(encoding, { fatal: true });
  }

  *decode(bytes: Uint8Array, hasMore: boolean): Generator<string, void> {
    const text = this.#lenient.decode(bytes, { stream: hasMore });
    try {
      this.#strict?.decode(bytes, { stream: hasMore });
    } catch {
      yield text.slice(0, text.indexOf('\ufffd') + 1);
      throw new EncodingError(this.#encoding.toUpperCase());
    }
    yield text;
  }
}

/**
 * Splits text at LF, CRLF or CR.
 *
 * @param maxLength - a longer line is cut one character past this, so that the reader can tell
 * @returns the lines that each piece completes. The text after the last line ending is a line too
 * @throws SyntaxError that names the first line that is not in the text's encoding
 */
export async function* linesOf(
  pieces: AsyncIterable<string>,
  maxLength: number,
): AsyncGenerator<readonly string[], void> {
  let [open, count, endsInReturn] = ['', 0, false];
  const extended = (more: string): string =>
    open + more.slice(0, Math.max(0, maxLength + 1 - open.length));
  try {
    for await (const piece of pieces) {
      if (piece === '') continue;
      const text: string = endsInReturn && piece.startsWith('\n') ? piece.slice(1) : piece;
      endsInReturn = text.endsWith('\r');
      const parts = text.split(text.includes('\r') ? /\r\n?|\n/ : '\n');
      const rest = parts.pop() as string;
      const lines = parts.map((part) => {
        const line = extended(part);
        open = '';
        return line;
      });
      open = extended(rest);
      count += lines.length;
      if (lines.length > 0) yield lines;
    }
  } catch (error) {
    if (!(error instanceof EncodingError)) throw error;
    const text = `line ${count + 1} is not ${error.message}: save the file as UTF-8`;
    throw new SyntaxError(text, { cause: error });
  }
  yield [open];
}
