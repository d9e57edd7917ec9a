import type { Channel, Network } from '../networkdb/index.ts';
import { json } from '../networkdb/index.ts';
import type { ErrorCode, Logger, Timer } from '../runtime/index.ts';
import { utf8Length } from '../runtime/index.ts';

/*
 * The leader answers agents' requests. Other gateways relay them through a channel, which keeps one
 * connection per member.
 */

/** `{"body":…}` or `{"error":code}`, serialized once and relayed as text. */
export type Answer = string;

/** Dependencies of {@link RequestRouter}. */
export interface RequestParts {
  readonly network: Network;
  /** Name of the current leader, if there is one. */
  readonly leader: () => string | undefined;
  readonly handle: (id: string, body: unknown) => unknown;
}

interface Pending {
  /** Undefined until the request is dispatched. */
  leader: string | undefined;
  timer: Timer | null;
  readonly resolve: (answer: Answer) => void;
}

type RelayMessage =
  | { readonly ask: number; readonly id: string; readonly body?: unknown }
  | { readonly answer: number; readonly text: Answer };

/** Routes requests to the leader and answers back. */
export class RequestRouter {
  readonly #parts: RequestParts;
  readonly #logger: Logger;
  readonly #channel: Channel<RelayMessage>;
  readonly #pending = new Map<number, Pending>();
  #count: number;

  constructor(parts: RequestParts, signal: AbortSignal) {
    this.#parts = parts;
    this.#logger = parts.network.node.logger;
    // The leader may still answer requests from before a restart. Their numbers must not match new ones.
    this.#count = parts.network.node.random.uint32() * 2 ** 20;
    this.#channel = parts.network.channel('requests', json(readRelayMessage));
    void this.#listen(signal);
  }

  /** Passes a request to the leader after `delayMs`. Never rejects. */
  async ask(id: string, body: unknown, delayMs: number): Promise<Answer> {
    if (this.#pending.size >= MAX_PENDING) return UNKNOWN;
    this.#count += 1;
    const request = { ask: this.#count, id, body };
    return new Promise((resolve) => {
      const pending: Pending = { leader: undefined, timer: null, resolve };
      this.#pending.set(request.ask, pending);
      const dispatch = (): void => {
        this.#dispatch(request, pending).catch(() => {
          this.#end(request.ask, LOST);
        });
      };
      if (delayMs === 0) dispatch();
      else pending.timer = this.#parts.network.node.clock.schedule(delayMs, dispatch);
    });
  }

  /** Fails the requests whose leader is gone. */
  sweep(): void {
    if (this.#pending.size === 0) return;
    const { network } = this.#parts;
    const alive = new Set([network.node.name, ...network.peers()]);
    for (const [number, { leader }] of this.#pending) {
      if (leader !== undefined && !alive.has(leader)) this.#end(number, LOST);
    }
  }

  /** Fails all pending requests. */
  stop(): void {
    for (const number of this.#pending.keys()) this.#end(number, LOST);
  }

  async #dispatch(
    request: Extract<RelayMessage, { ask: number }>,
    pending: Pending,
  ): Promise<void> {
    const { name: localName, clock } = this.#parts.network.node;
    const { ask, id, body } = request;
    pending.leader = this.#leader();
    if (pending.leader === undefined) {
      this.#end(ask, UNKNOWN);
      return;
    }
    pending.timer = clock.schedule(TIMEOUT_MS, () => {
      this.#end(ask, LOST);
    });
    if (pending.leader === localName) this.#end(ask, await this.#handle(id, body));
    else await this.#channel.send(pending.leader, request);
  }

  /** Returns undefined unless the leader is a live gateway. */
  #leader(): string | undefined {
    try {
      const { network } = this.#parts;
      const name = this.#parts.leader() ?? '';
      return name === network.node.name || network.peers().includes(name) ? name : undefined;
    } catch (error) {
      this.#logger.error({ error }, 'gateway: leader threw');
      return undefined;
    }
  }

  /** The handler's errors may contain secrets, so the agent receives only a code. */
  async #handle(id: string, body: unknown): Promise<Answer> {
    try {
      const answer = JSON.stringify({ body: (await this.#parts.handle(id, body)) ?? null });
      if (answer === '{}') throw new TypeError('the answer cannot be serialized as JSON');
      if (utf8Length(answer) > MAX_ANSWER_BYTES) throw new RangeError('the answer exceeds 256 KiB');
      return answer;
    } catch (error) {
      this.#logger.error({ agent: id, error }, 'gateway: onRequest threw');
      return FAILED;
    }
  }

  async #listen(signal: AbortSignal): Promise<void> {
    try {
      for await (const { from, message } of this.#channel.watch({ signal })) {
        if ('answer' in message) {
          // Only the member that was asked can answer.
          const isAsked = this.#pending.get(message.answer)?.leader === from;
          if (isAsked) this.#end(message.answer, message.text);
        } else void this.#answer(from, message);
      }
    } catch (error) {
      if (!signal.aborted) this.#logger.error({ error }, 'gateway: stopped relaying requests');
    }
  }

  async #answer(from: string, ask: Extract<RelayMessage, { ask: number }>): Promise<void> {
    const isLeader = this.#leader() === this.#parts.network.node.name;
    const answer = isLeader ? await this.#handle(ask.id, ask.body) : UNKNOWN;
    try {
      await this.#channel.send(from, { answer: ask.ask, text: answer });
    } catch (error) {
      this.#logger.debug({ member: from, error }, 'gateway: an answer did not reach its gateway');
    }
  }

  #end(number: number, answer: Answer): void {
    const pending = this.#pending.get(number);
    if (pending === undefined) return;
    this.#pending.delete(number);
    pending.timer?.cancel();
    pending.resolve(answer);
  }
}

function readRelayMessage(value: unknown): RelayMessage {
  const { ask, id, answer, text } = value as Record<string, unknown>;
  const isAsk = Number.isSafeInteger(ask) && typeof id === 'string' && answer === undefined;
  if (isAsk || (Number.isSafeInteger(answer) && typeof text === 'string')) {
    return value as RelayMessage;
  }
  throw new TypeError('invalid relay message');
}

/** Builds an answer that carries an error code. */
export function errorAnswer(code: ErrorCode): Answer {
  return JSON.stringify({ error: code });
}

const FAILED = errorAnswer('ERR_REQUEST_FAILED');
const LOST = errorAnswer('ERR_REQUEST_LOST');
const UNKNOWN = errorAnswer('ERR_LEADER_UNKNOWN');
const TIMEOUT_MS = 30_000;
const MAX_ANSWER_BYTES = 262_144;
const MAX_PENDING = 16_384;
