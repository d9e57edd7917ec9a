import { utf8 } from '../../runtime/index.ts';
import { messageOf } from '../warnings.ts';
import type { MemberContext } from '../member-context.ts';
import { callHook } from '../member-context.ts';
import type { AcceptedStream, StandingStream } from '../streams/standing.ts';
import type { Answer, Answerer, AnswerLine } from './query.ts';
import { readQuery } from './query.ts';

/** The client that sent a query. */
export interface Asker {
  /** Its IP address in canonical form. */
  readonly host: string;
  /** Whether its request was encrypted with a cluster key. */
  readonly isSealed: boolean;
}

/**
 * Answers operator queries.
 *
 * The client must have a cluster key or, if there are no keys, connect over loopback. A sidecar or
 * proxy on this machine makes every client look like that, so only a key keeps others out. An answer is
 * written one chunk per turn of the event loop and respects backpressure.
 */
export class QueryServer {
  readonly #context: MemberContext;
  readonly #answer: Answerer;
  /** For each open stream, the function that ends it, and whether its query was accepted. */
  readonly #open = new Map<() => void, boolean>();

  constructor(context: MemberContext, answer: Answerer) {
    this.#context = context;
    this.#answer = answer;
  }

  /** Accepts or rejects a query. */
  accept(greeting: Uint8Array, stream: StandingStream, asker: Asker): AcceptedStream {
    const over = new AbortController();
    const refusal = this.#refusalOf(asker);
    const query = refusal === null ? readQuery(greeting) : null;
    const ask = () => query && this.#answer(query, over.signal);
    const answer = callHook(this.#context, 'answer', ask, null);
    this.#context.counters.add(answer === null ? 'questions.refused' : 'questions.answered');
    const reply = answer === null ? { refused: refusal ?? UNKNOWN } : {};
    return { answer: utf8(JSON.stringify(reply)), handlers: this.#serve(stream, answer, over) };
  }

  /** Aborts all answers in progress. */
  stop(): void {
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

  /** Each record from the client is a keepalive, and the first one starts the answer. */
  #serve(stream: StandingStream, answer: ReturnType<Answerer>, over: AbortController) {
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
    const onRecord = (): void => {
      if (answer === null) return;
      silence.cancel();
      silence = clock.schedule(SILENCE_MS, stop);
      writing ??= write(answer).catch(stop);
    };
    let silence = clock.schedule(answer === null ? REFUSED_MS : SILENCE_MS, stop);
    this.#open.set(stop, answer !== null);
    return { onRecord, onDrain: () => drained?.(), onClose: stop };
  }
}

/** Encodes an answer. Its last line says that it ended or failed. */
async function* piecesOf(promised: Answer | Promise<Answer>): AsyncGenerator<Uint8Array, void> {
  try {
    const answer = await promised;
    let text = '';
    for await (const line of answer) {
      text += lineOf(line);
      if (Symbol.iterator in answer && text.length < PIECE_LENGTH) continue;
      yield utf8(text);
      text = '';
    }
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
const RECORD_BYTES = 65_536;
/** Idle timeout. Clients send a keepalive every 10 s. */
const SILENCE_MS = 30_000;
/** Time for a rejected client to read the reason. */
const REFUSED_MS = 2_000;
