import type { Network } from '../../networkdb/index.ts';
import type { Counters, ErrorCode, Logger, Timer } from '../../runtime/index.ts';
import { failureLogger, isThenable, utf8Length } from '../../runtime/index.ts';
import type { Relay } from './relay.ts';

/*
 * The leader answers agents' requests, and each request runs at most once.
 *
 *   delayed ──> held ──> sent to the leader ──> answered, or lost
 *                ↑              │ it did not run: the member no longer leads, or nothing was sent
 *                └──────────────┘
 *
 * A request is held while there is no leader, or the leader is suspect. Held requests leave in the
 * order in which they came.
 */

/** `{"body":…}` or `{"error":code}`, serialized once and relayed as text. */
export type Answer = string;

/** Dependencies of {@link RequestRouter}. */
export interface RequestParts {
  readonly network: Network;
  readonly relay: Pick<Relay, 'call'>;
  readonly counters: Counters;
  /** Name of the current leader, if there is one. */
  readonly leader: () => string | undefined;
  readonly handle: (id: string, body: unknown) => unknown;
}

/** A request of an agent. */
export interface AgentRequest {
  readonly id: string;
  readonly body: unknown;
  /** How long the agent's rate limit delays it. */
  readonly delayMs: number;
  /** False once its connection has ended. The request then no longer starts. */
  readonly isWanted: () => boolean;
}

interface Pending {
  readonly request: AgentRequest;
  readonly order: number;
  readonly resolve: (answer: Answer) => void;
  timer: Timer | null;
}

/** Routes requests to the leader and answers back. */
export class RequestRouter {
  readonly #parts: RequestParts;
  readonly #logger: Logger;
  readonly #pending = new Set<Pending>();
  readonly #held = new Set<Pending>();
  /** Requests of other gateways' agents that run here. */
  readonly #served = new Map<Promise<Answer>, Timer>();
  #count = 0;
  #retryTimer: Timer | null = null;

  constructor(parts: RequestParts) {
    this.#parts = parts;
    this.#logger = failureLogger(parts.network.node.logger, parts.network.node.clock);
  }

  /** Requests without an answer, and how many of them wait for a leader. */
  get counts(): { readonly pendingRequests: number; readonly heldRequests: number } {
    return { pendingRequests: this.#pending.size, heldRequests: this.#held.size };
  }

  /** Passes a request to the leader. Never rejects. */
  ask(request: AgentRequest): Promise<Answer> {
    const { clock } = this.#parts.network.node;
    return new Promise((resolve) => {
      const pending: Pending = { request, order: (this.#count += 1), resolve, timer: null };
      if (this.#pending.add(pending).size > MAX_PENDING) return this.#end(pending, NOT_RUN);
      const start = (): void => {
        pending.timer = clock.schedule(TIMEOUT_MS, () => {
          this.#end(pending, this.#held.has(pending) ? NOT_RUN : LOST);
        });
        this.#dispatch(pending, this.#held.size === 0 ? this.#leader() : undefined);
      };
      if (request.delayMs === 0) start();
      else pending.timer = clock.schedule(request.delayMs, start);
    });
  }

  /** Answers a request that another gateway has relayed. */
  serve(id: string, body: unknown): Promise<Answer> | Answer {
    if (this.#leader() !== this.#parts.network.node.name) return NOT_RUN;
    const answer = this.#handle(id, body);
    const forget = (): void => {
      this.#served.get(answer)?.cancel();
      this.#served.delete(answer);
    };
    // After this time the other gateway no longer waits.
    this.#served.set(answer, this.#parts.network.node.clock.schedule(TIMEOUT_MS, forget));
    void answer.then(forget);
    return answer;
  }

  /** Returns a function that tells whether one of the relayed requests that run now still runs. */
  watchServed(): () => boolean {
    const running = [...this.#served.keys()];
    return () => running.some((answer) => this.#served.has(answer));
  }

  /** Fails all pending requests. */
  stop(): void {
    this.#retryTimer?.cancel();
    for (const timer of this.#served.values()) timer.cancel();
    this.#served.clear();
    for (const pending of this.#pending) this.#end(pending, LOST);
  }

  #dispatch(pending: Pending, leader: string | undefined): void {
    if (!pending.request.isWanted()) this.#end(pending, NOT_RUN);
    else if (leader === undefined) this.#hold(pending);
    else {
      this.#held.delete(pending);
      void this.#run(leader, pending.request).then((answer) => {
        if (answer === NOT_RUN) this.#hold(pending);
        else this.#end(pending, answer);
      });
    }
  }

  #hold(pending: Pending): void {
    if (!this.#pending.has(pending)) return;
    this.#held.add(pending);
    this.#retryTimer ??= this.#parts.network.node.clock.schedule(RETRY_MS, () => {
      this.#retryTimer = null;
      const leader = this.#leader();
      const held = [...this.#held].sort((one, other) => one.order - other.order);
      for (const [at, each] of held.entries()) {
        this.#dispatch(each, at < MAX_RELEASED ? leader : undefined);
      }
    });
  }

  async #run(leader: string, { id, body }: AgentRequest): Promise<Answer> {
    if (leader === this.#parts.network.node.name) return this.#handle(id, body);
    const result = await this.#parts.relay.call(leader, { kind: 'ask', id, body }, TIMEOUT_MS);
    if (result === 'notRun' || result === 'unserved') return NOT_RUN;
    return result === 'lost' ? LOST : result.text;
  }

  /** Returns undefined unless the leader is a gateway that answers its probes. */
  #leader(): string | undefined {
    const { network } = this.#parts;
    try {
      const name = this.#parts.leader() ?? '';
      if (name === network.node.name) return name;
      return network.peers().includes(name) && !network.node.isSuspect(name) ? name : undefined;
    } catch (error) {
      this.#logger.error({ error }, 'gateway: leader threw');
      network.node.warnOfUsage('gateway: leader threw, so requests wait', { error });
      return undefined;
    }
  }

  /** The handler's errors may contain secrets, so the agent receives only a code. */
  async #handle(id: string, body: unknown): Promise<Answer> {
    try {
      const result = this.#parts.handle(id, body);
      // Serialize a synchronous result at once, because the next request may change the same object.
      const answer = JSON.stringify({ body: (isThenable(result) ? await result : result) ?? null });
      if (answer === '{}') throw new TypeError('the answer cannot be serialized as JSON');
      if (utf8Length(answer) > MAX_ANSWER_BYTES) throw new RangeError('the answer exceeds 256 KiB');
      return answer;
    } catch (error) {
      this.#logger.error({ agent: id, error }, 'gateway: onRequest threw');
      return FAILED;
    }
  }

  #end(pending: Pending, answer: Answer): void {
    if (!this.#pending.delete(pending)) return;
    this.#held.delete(pending);
    pending.timer?.cancel();
    this.#parts.counters.add(`requests.${outcomeOf(answer)}`);
    pending.resolve(answer);
  }
}

function outcomeOf(answer: Answer): string {
  if (answer === NOT_RUN) return 'notRun';
  if (answer === LOST) return 'lost';
  return answer === FAILED ? 'failed' : 'answered';
}

/** Builds an answer that carries an error code. */
export function errorAnswer(code: ErrorCode): Answer {
  return JSON.stringify({ error: code });
}

const FAILED = errorAnswer('ERR_REQUEST_FAILED');
const LOST = errorAnswer('ERR_REQUEST_LOST');
const NOT_RUN = errorAnswer('ERR_LEADER_UNKNOWN');
const TIMEOUT_MS = 30_000;
/** `leader` is a plain function, so held requests poll it. */
const RETRY_MS = 50;
/** Held requests that leave per retry, so that a new leader is not flooded. */
const MAX_RELEASED = 1_024;
const MAX_ANSWER_BYTES = 262_144;
const MAX_PENDING = 16_384;
