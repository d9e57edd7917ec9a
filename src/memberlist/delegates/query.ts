import { CodecError } from '../../runtime/index.ts';

/*
 * An operator's tool sends a query to one member over a long-lived stream (`streams/long-lived-streams.ts`). The query
 * is the stream's first message (its greeting), in JSON. The opening brace marks it as a query, because no other
 * greeting starts with one. The answer is JSON lines, split into the stream's records without regard to line breaks:
 *
 *   client                                  member
 *     {"ask":"status"} ----------------------->
 *     <--------------- {} or {"refused":"why"}
 *     a byte, and again every 10 s ----------->
 *     <------------- {"member":"a", …} \n {"suspect":"b", …} \n
 *     <----------------------- {"end":true} \n
 *
 * A query may have a body of JSON lines. The client sends it before its first
 * keepalive, in records that start with the byte 1.
 *
 * Readers ignore unknown fields and lines, so the two sides may run different versions.
 */

/** A query's name and arguments. */
export interface Query {
  readonly ask: string;
  readonly [field: string]: unknown;
}

/** The client that sent a query. */
export interface Asker {
  /** Its IP address in canonical form. */
  readonly host: string;
  /** Whether its request was encrypted with a cluster key. */
  readonly isSealed: boolean;
}

/** One line of an answer. */
export type AnswerLine = Readonly<Record<string, unknown>>;

/** The lines of an answer. A synchronous iterable is sent in batches, an async one line by line. */
export type Answer = Iterable<AnswerLine> | AsyncIterable<AnswerLine>;

/**
 * Answers a query, or returns null if it is unknown. The signal aborts when the client disconnects.
 *
 * An attacker could replay a recorded query, so an answerer must change nothing until `body` resolves or its answer is
 * iterated. Both happen only after the client has shown that it has the stream's key.
 */
export type Answerer = (
  query: Query,
  signal: AbortSignal,
  body: Promise<readonly AnswerLine[]>,
) => Answer | Promise<Answer> | null;

/** The query handlers of the layer above. */
export interface AnswersAbove {
  /** Returns extra lines for the member's status. */
  status(): Iterable<AnswerLine>;
  readonly answer: Answerer;
}

/** Whether the greeting of a stream is a query. */
export function isQuery(greeting: Uint8Array): boolean {
  return greeting[0] === OPENING_BRACE;
}

/** Parses a greeting. Returns null if it is too long or not a query. */
export function readQuery(greeting: Uint8Array): Query | null {
  if (greeting.length > MAX_QUERY_BYTES) return null;
  try {
    const query = readLine(new TextDecoder().decode(greeting));
    return typeof query['ask'] === 'string' ? (query as Query) : null;
  } catch {
    return null;
  }
}

/** Reassembles an answer's lines from records. */
export class LineReader {
  readonly #decoder = new TextDecoder();
  #rest = '';

  /** @throws CodecError if a line is malformed or too long */
  push(record: Uint8Array): readonly AnswerLine[] {
    // Only the new text is searched: a line of megabytes arrives in a hundred records.
    const lines = this.#decoder.decode(record, { stream: true }).split('\n');
    lines[0] = this.#rest + (lines[0] ?? '');
    this.#rest = lines.pop() ?? '';
    if (this.#rest.length > MAX_LINE_LENGTH) {
      throw new CodecError('ERR_CODEC_LIMIT', 'a line of an answer is too long');
    }
    // An answer about many changes mostly repeats one line.
    let line: AnswerLine;
    return lines.map((text, at) => (text === lines[at - 1] ? line : (line = readLine(text))));
  }
}

/** @throws CodecError */
export function readLine(text: string): AnswerLine {
  let line: unknown;
  try {
    line = JSON.parse(text);
  } catch {
    // Rejected below.
  }
  if (typeof line === 'object' && line !== null) return line as AnswerLine;
  throw new CodecError('ERR_CODEC_MALFORMED', 'a line of an answer is not a JSON object');
}

/** First byte of a client's record that carries a part of the body. */
export const BODY_RECORD = 1;
export const RECORD_BYTES = 65_536;
const OPENING_BRACE = 0x7b;
/** The size limit of a query. It leaves room for the names of a network, a table and a key, or of 50 members. */
const MAX_QUERY_BYTES = 32_768;
/** The length limit of a line. It leaves room for a 1 MiB value with each byte escaped as up to six characters. */
const MAX_LINE_LENGTH = 8 * 1024 * 1024;
