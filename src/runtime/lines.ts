import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

/* Reads text of any length in bounded memory: bytes become pieces of text, and pieces become lines. */

/** The piece that stands for each chunk of as many zero bytes. Comparing with it is cheaper than searching a piece. */
export const ZEROS: string = '\0'.repeat(262_144);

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
    decoder = new PieceDecoder(getBOMEncoding(start) ?? 'utf-8', isLog);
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
  #followsZeros = false;

  constructor(encoding: string, isLog: boolean) {
    this.#encoding = encoding;
    this.#lenient = new TextDecoder(encoding);
    this.#strict = isLog ? null : new TextDecoder(encoding, { fatal: true });
  }

  *decode(bytes: Uint8Array, hasMore: boolean): Generator<string, void> {
    // The first chunk of a run goes through the decoder, which may hold the start of a character.
    const followsZeros = this.#followsZeros;
    this.#followsZeros = this.#encoding === 'utf-8' && isChunkOfZeros(bytes);
    if (followsZeros && this.#followsZeros) {
      yield ZEROS;
      return;
    }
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

function isChunkOfZeros({ buffer, byteOffset, length }: Uint8Array): boolean {
  if (length !== ZEROS.length) return false;
  const view = new DataView(buffer, byteOffset, length);
  for (let at = 0; at < length; at += 4) if (view.getInt32(at) !== 0) return false;
  return true;
}

/** One piece of a text, split at its line endings. The first part continues the `rest` of the pieces before it. */
export interface LineParts {
  /** The parts that end a line. */
  readonly ended: readonly string[];
  /** What follows the last line ending. */
  readonly rest: string;
}

/**
 * Splits text at LF, CRLF or CR. The end of the text ends a line too. The reader joins the parts of a line, because
 * only it knows when a line can no longer be valid.
 *
 * @throws SyntaxError that names the first line that is not in the text's encoding
 */
export async function* splitLines(pieces: AsyncIterable<string>): AsyncGenerator<LineParts, void> {
  let [count, endsInReturn] = [0, false];
  try {
    for await (const piece of pieces) {
      if (piece === '') continue;
      const text: string = endsInReturn && piece.startsWith('\n') ? piece.slice(1) : piece;
      endsInReturn = text.endsWith('\r');
      const ended = text.split(text.includes('\r') ? /\r\n?|\n/ : '\n');
      const rest = ended.pop() as string;
      count += ended.length;
      yield { ended, rest };
    }
  } catch (error) {
    if (!(error instanceof EncodingError)) throw error;
    const text = `line ${count + 1} is not ${error.message}: save the file as UTF-8`;
    throw new SyntaxError(text, { cause: error });
  }
  yield { ended: [''], rest: '' };
}
