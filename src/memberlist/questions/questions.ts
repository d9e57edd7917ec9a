import type { Clock, Timer } from '../../runtime/index.ts';
import { utf8 } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import { callHook } from '../member-context.ts';
import type { AcceptedStream, StandingHandlers, StandingStream } from '../streams/standing.ts';
import type { Answer, Answerer, AnswerLine } from './question.ts';
import { readQuestion } from './question.ts';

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
 * The client must have a cluster key or, if there are no keys, connect over loopback. An answer is
 * written one chunk per turn of the event loop and respects backpressure.
 */
export class Questions {
  readonly #context: MemberContext;
  readonly #answer: Answerer;
  readonly #open = new Set<AnswerWriter>();

  constructor(context: MemberContext, answer: Answerer) {
    this.#context = context;
    this.#answer = answer;
  }

  /** Accepts or rejects a query. */
  accept(greeting: Uint8Array, stream: StandingStream, asker: Asker): AcceptedStream {
    const { counters, ports } = this.#context;
    const over = new AbortController();
    const refusal = this.#refusalOf(asker);
    const question = refusal === null ? readQuestion(greeting) : null;
    const answer =
      question === null
        ? null
        : callHook(this.#context, 'answer', () => this.#answer(question, over.signal), null);
    const writer = new AnswerWriter(ports.clock, stream, answer, over);
    this.#open.add(writer);
    over.signal.addEventListener('abort', () => this.#open.delete(writer));
    counters.add(answer === null ? 'questions.refused' : 'questions.answered');
    const reply = answer === null ? { refused: refusal ?? UNKNOWN } : {};
    return { answer: utf8(JSON.stringify(reply)), handlers: writer };
  }

  /** Aborts all answers in progress. */
  stop(): void {
    for (const writer of [...this.#open]) writer.stop();
  }

  #refusalOf({ host, isSealed }: Asker): string | null {
    if (!isSealed) {
      if (this.#context.keyring.isEnabled) return 'only those with a key of the cluster may ask';
      const isHere = host === '::1' || host.startsWith('127.');
      if (!isHere) return 'the cluster has no key, so only processes of the same machine may ask';
    }
    const answered = [...this.#open].filter(({ isRefused }) => !isRefused);
    return answered.length < MAX_OPEN_QUESTIONS ? null : 'too many questions are being answered';
  }
}

/** An answer in progress. */
class AnswerWriter implements StandingHandlers {
  readonly #clock: Clock;
  readonly #stream: StandingStream;
  readonly #over: AbortController;
  /** The answer to send once the client acknowledges the initial reply. */
  #answer: ReturnType<Answerer>;
  /** Whether the query was rejected, so that the client gets only a short time to read the reason. */
  readonly isRefused: boolean;
  #silence: Timer;
  #drained: (() => void) | null = null;

  constructor(
    clock: Clock,
    stream: StandingStream,
    answer: ReturnType<Answerer>,
    over: AbortController,
  ) {
    this.#clock = clock;
    this.#stream = stream;
    this.#over = over;
    this.#answer = answer;
    this.isRefused = answer === null;
    this.#silence = this.#awaitKeepalive();
  }

  /** Handles a keepalive from the client. The first one starts the answer. */
  onRecord(): void {
    if (this.isRefused) return;
    this.#silence.cancel();
    this.#silence = this.#awaitKeepalive();
    const answer = this.#answer;
    this.#answer = null;
    if (answer === null) return;
    this.#writeAll(answer).catch((error: unknown) => {
      const failed = error instanceof Error ? error.message : String(error);
      return this.#write(lineOf({ failed }));
    });
  }

  onDrain(): void {
    this.#drained?.();
  }

  onClose(): void {
    this.#silence.cancel();
    this.#over.abort();
    this.#drained?.();
  }

  stop(): void {
    this.#stream.close();
    this.onClose();
  }

  async #writeAll(promised: Answer | Promise<Answer>): Promise<void> {
    const answer = await promised;
    const isReady = Symbol.iterator in answer;
    let text = '';
    for await (const line of answer) {
      if (this.#over.signal.aborted) return;
      text += lineOf(line);
      if (isReady && text.length < PIECE_LENGTH) continue;
      await this.#write(text);
      text = '';
    }
    await this.#write(text + lineOf({ end: true }));
  }

  async #write(text: string): Promise<void> {
    const bytes = utf8(text);
    for (let at = 0; at < bytes.length; at += RECORD_BYTES) {
      if (this.#over.signal.aborted) return;
      const hasRoom = this.#stream.write([bytes.subarray(at, at + RECORD_BYTES)]);
      await new Promise<void>((resolve) => {
        if (hasRoom) this.#clock.afterPendingInput(resolve);
        else this.#drained = resolve;
      });
    }
  }

  #awaitKeepalive(): Timer {
    return this.#clock.schedule(this.isRefused ? REFUSED_MS : SILENCE_MS, () => {
      this.stop();
    });
  }
}

function lineOf(line: AnswerLine): string {
  return `${JSON.stringify(line)}\n`;
}

const UNKNOWN = 'this member does not know the question';
/** Maximum concurrent answers. */
const MAX_OPEN_QUESTIONS = 16;
/** Characters to batch before sending: a few hundred lines. */
const PIECE_LENGTH = 32_768;
const RECORD_BYTES = 65_536;
/** Idle timeout. Clients send a keepalive every 10 s. */
const SILENCE_MS = 30_000;
const REFUSED_MS = 2_000;
