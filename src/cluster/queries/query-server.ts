import { closedError, CodecError, utf8, messageOf } from '../../runtime/index.ts';
import type {
  AcceptedStream,
  Answer,
  Answerer,
  AnswerLine,
  Asker,
  LongLivedStream,
  Query,
  Uses,
} from '../../memberlist/index.ts';
import {
  BODY_RECORD,
  callHook,
  LineReader,
  readQuery,
  RECORD_BYTES,
} from '../../memberlist/index.ts';

type Context = Uses<'counters' | 'keyring' | 'ports' | 'warn'>;

/**
 * Answers operator queries.
 *
 * The client must have a cluster key or, if there are no keys, connect over loopback. A sidecar or proxy on this
 * machine makes every client appear to come from loopback, so only a key keeps others out. An answer is written one
 * chunk per turn of the event loop and respects backpressure.
 */
export class QueryServer {
  readonly #context: Context;
  readonly #answer: Answerer;
  /** For each open stream, the function that ends it, and whether its query was accepted. */
  readonly #open = new Map<() => void, boolean>();

  readonly #stop = new AbortController();
  /** Aborts when the member stops. That ends the queries which this member has sent to others. */
  readonly stopped: AbortSignal = this.#stop.signal;

  constructor(context: Context, answer: Answerer) {
    this.#context = context;
    this.#answer = answer;
  }

  /** Accepts or rejects a query. */
  accept(greeting: Uint8Array, stream: LongLivedStream, asker: Asker): AcceptedStream {
    const over = new AbortController();
    const refusal = this.#refusalOf(asker);
    const query = refusal === null ? readQuery(greeting) : null;
    const body = new Body();
    const ask = () => query && this.#answer(query, over.signal, body.whole);
    const answer = callHook(this.#context, 'answer', ask, null);
    this.#context.counters.add(answer === null ? 'questions.refused' : 'questions.answered');
    const reply = answer === null ? { refused: refusal ?? UNKNOWN } : {};
    // If the client goes away before it reads the answer, nothing awaits this promise, so its rejection is handled
    // here.
    if (answer instanceof Promise) answer.catch(() => undefined);
    const handlers = this.#serve(stream, answer, over, body);
    return { answer: utf8(JSON.stringify(reply)), handlers };
  }

  /** Answers a query from this process itself. */
  async *answerHere(query: Query, body: readonly AnswerLine[]): AsyncGenerator<AnswerLine, void> {
    const over = new AbortController();
    try {
      yield* (await this.#answer(query, over.signal, Promise.resolve(body))) ?? [];
    } finally {
      over.abort();
    }
  }

  /** Aborts all answers in progress. */
  stop(): void {
    this.#stop.abort(closedError());
    for (const stop of this.#open.keys()) stop();
  }

  #refusalOf({ host, isSealed }: Asker): string | null {
    if (!isSealed) {
      if (this.#context.keyring.isEnabled) return 'queries require a cluster key';
      const isHere = host === '::1' || host.startsWith('127.');
      if (!isHere)
        return 'the cluster has no key, so only processes that connect over loopback may query it';
    }
    const answered = [...this.#open.values()].filter((isAccepted) => isAccepted);
    return answered.length < MAX_OPEN_QUESTIONS ? null : 'too many queries are in progress';
  }

  /**
   * Returns the handlers for a query's stream. The client first sends the query's body, if it has one, and then only
   * keepalives. The first keepalive starts the answer.
   */
  #serve(stream: LongLivedStream, answer: ReturnType<Answerer>, over: AbortController, body: Body) {
    const { clock } = this.#context.ports;
    let drained: (() => void) | undefined;
    let writing: Promise<void> | undefined;
    const stop = (): void => {
      this.#open.delete(stop);
      stream.close();
      silence.cancel();
      over.abort();
      drained?.();
    };
    const write = async (lines: Answer | Promise<Answer>): Promise<void> => {
      for await (const bytes of piecesOf(lines)) {
        for (let at = 0; at < bytes.length; at += RECORD_BYTES) {
          if (over.signal.aborted) return;
          const hasRoom = stream.write([bytes.subarray(at, at + RECORD_BYTES)]);
          await new Promise<void>((resolve) => {
            if (hasRoom) clock.afterPendingInput(resolve);
            else drained = resolve;
          });
        }
      }
    };
    const onRecord = (record: Uint8Array): void => {
      if (answer === null) return;
      silence.cancel();
      silence = clock.schedule(SILENCE_MS, stop);
      if (writing === undefined && record[0] === BODY_RECORD) return body.add(record.subarray(1));
      body.end();
      writing ??= write(answer).catch(stop);
    };
    let silence = clock.schedule(answer === null ? REFUSED_MS : SILENCE_MS, stop);
    this.#open.set(stop, answer !== null);
    return { onRecord, onDrain: () => drained?.(), onClose: stop };
  }
}

/** Collects the body of a query. */
class Body {
  end: () => void = () => undefined;
  readonly #lines: AnswerLine[] = [];
  readonly whole = new Promise<readonly AnswerLine[]>((resolve) => {
    this.end = () => resolve(this.#lines);
  });
  readonly #reader = new LineReader();
  #sizeBytes = 0;

  /** @throws CodecError, which closes the stream */
  add(part: Uint8Array): void {
    this.#sizeBytes += part.length;
    if (this.#sizeBytes > MAX_BODY_BYTES || this.#lines.length > MAX_BODY_LINES) {
      throw new CodecError('ERR_CODEC_LIMIT', 'the body of a query is too long');
    }
    for (const line of this.#reader.push(part)) this.#lines.push(line);
  }
}

/** Encodes an answer. Its last line says that it ended or failed. */
async function* piecesOf(promised: Answer | Promise<Answer>): AsyncGenerator<Uint8Array, void> {
  try {
    const answer = await promised;
    let text = '';
    if (Symbol.iterator in answer) {
      for (const line of answer) {
        text += lineOf(line);
        if (text.length < PIECE_LENGTH) continue;
        yield utf8(text);
        text = '';
      }
    } else for await (const line of answer) yield utf8(lineOf(line));
    yield utf8(text + lineOf({ end: true }));
  } catch (error) {
    yield utf8(lineOf({ failed: messageOf(error) }));
  }
}

function lineOf(line: AnswerLine): string {
  return `${JSON.stringify(line)}\n`;
}

const UNKNOWN = 'this member does not support the query';
/** Maximum concurrent answers. */
const MAX_OPEN_QUESTIONS = 16;
/** Characters to batch before sending: a few hundred lines. */
const PIECE_LENGTH = 32_768;
/** The size limit of a query's body. It leaves room for the longest line that `LineReader` accepts. */
const MAX_BODY_BYTES = 8 * 1024 * 1024;
const MAX_BODY_LINES = 10_000;
/** Idle timeout. Clients send a keepalive every 10 s. */
const SILENCE_MS = 30_000;
/** Time for a rejected client to read the reason. */
const REFUSED_MS = 2_000;
