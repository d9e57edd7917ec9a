import type { CallMessage, LaneId } from '../../codec/index.ts';
import { NO_BYTES } from '../../codec/index.ts';
import type { Timer } from '../../runtime/index.ts';
import { closedError, StateError, TimeoutError } from '../../runtime/index.ts';
import type { Uses } from '../context.ts';
import { encodeError } from './call-errors.ts';
import type { Post, ServiceLanes } from './callers.ts';

type Context = Uses<'attachments' | 'clock' | 'counters' | 'life'>;

/** What a handler knows about a call besides the request. */
export interface CallContext {
  /** Name of the calling member. */
  readonly from: string;
  /** Aborts when nobody waits for the reply any more: the caller cancelled, timed out or went, or this node closed. */
  readonly signal: AbortSignal;
}

/** A handler with its codecs. */
export interface Server {
  readonly lanes: ServiceLanes;
  /** Decodes a request, or throws. @returns the function that runs the handler and encodes its reply */
  prepare(body: Uint8Array): (call: CallContext) => Promise<Uint8Array | null>;
}

/** A call whose handler runs. Its signal and timer are made on demand, since they cost more than the call. */
class RunningCall implements CallContext {
  readonly from: string;
  readonly #state: Context;
  readonly #deadline: number;
  #controller: AbortController | null = null;
  #timer: Timer | null = null;
  #reason: Error | null = null;
  #isFinished = false;

  constructor(state: Context, from: string, timeoutMs: number) {
    this.from = from;
    this.#state = state;
    this.#deadline = state.clock.now() + timeoutMs;
  }

  get signal(): AbortSignal {
    if (this.#controller !== null) return this.#controller.signal;
    const { clock, life } = this.#state;
    this.#controller = new AbortController();
    if (this.#reason !== null) this.#controller.abort(this.#reason);
    else if (!this.#isFinished) {
      const timedOut = (): void =>
        this.abort(new TimeoutError('ERR_TIMEOUT', 'the caller timed out'));
      this.#timer = life.after(this.#deadline - clock.now(), timedOut);
    }
    return this.#controller.signal;
  }

  abort(reason: Error): void {
    this.#reason ??= reason;
    this.#timer?.cancel();
    this.#controller?.abort(this.#reason);
  }

  finish(): void {
    this.#isFinished = true;
    this.#timer?.cancel();
  }
}

/** The services that this node serves, and their running calls. */
export class Servers {
  readonly #state: Context;
  readonly #post: Post;
  /** By the key of the lane of calls. */
  readonly #servers = new Map<string, Server>();
  /** By caller, then by the number of the call. */
  readonly #running = new Map<string, Map<number, RunningCall>>();
  #runningBytes = 0;

  constructor(state: Context, post: Post) {
    this.#state = state;
    this.#post = post;
  }

  /** @returns the function that stops serving @throws StateError `ERR_ARGUMENT_INVALID` */
  add(server: Server): () => void {
    const { key, name } = server.lanes.calls;
    if (this.#servers.has(key)) {
      const text = `this node already serves ${JSON.stringify(name)}`;
      throw new StateError('ERR_ARGUMENT_INVALID', text, { service: name });
    }
    this.#servers.set(key, server);
    return () => this.#servers.delete(key);
  }

  /** @param replies - makes the lane for the answer, if no server has it */
  request(from: string, lane: LaneId, request: CallMessage, replies: () => LaneId): void {
    const { attachments, counters } = this.#state;
    const server = attachments.joined(lane.network) && this.#servers.get(lane.key);
    const answer = (kind: CallMessage['kind'], body: Uint8Array = NO_BYTES): void => {
      const message = { kind, id: request.id, timeoutMs: 0, body };
      this.#post(from, server?.lanes.replies ?? replies(), message);
    };
    const refuse: typeof answer = (kind, body) => {
      counters.add('services.refused');
      answer(kind, body);
    };
    if (server === undefined) return refuse('unserved');
    if (this.#runningBytes >= MAX_RUNNING_BYTES) return refuse('busy');
    try {
      void this.#run(from, request, server.prepare(request.body), answer);
    } catch (error) {
      refuse('unreadable', encodeError((error as Error).cause ?? error));
    }
  }

  cancel(from: string, id: number): void {
    this.#running.get(from)?.get(id)?.abort(abandoned('the caller cancelled the call'));
  }

  /** Aborts the calls of a member whose process has gone. */
  callerGone(from: string): void {
    for (const call of this.#running.get(from)?.values() ?? []) {
      call.abort(abandoned('the caller has gone'));
    }
  }

  stop(): void {
    this.#servers.clear();
    for (const calls of this.#running.values()) {
      for (const call of calls.values()) call.abort(closedError());
    }
  }

  async #run(
    from: string,
    { id, timeoutMs, body }: CallMessage,
    handle: ReturnType<Server['prepare']>,
    answer: (kind: CallMessage['kind'], body?: Uint8Array) => void,
  ): Promise<void> {
    const { counters } = this.#state;
    const call = new RunningCall(this.#state, from, timeoutMs);
    const calls = this.#running.get(from) ?? new Map<number, RunningCall>();
    this.#running.set(from, calls.set(id, call));
    this.#runningBytes += body.length + CALL_COST_BYTES;
    counters.add('services.served');
    try {
      const reply = await handle(call);
      answer(reply === null ? 'empty' : 'reply', reply ?? NO_BYTES);
    } catch (error) {
      counters.add('services.failed');
      answer('failed', encodeError(error));
    }
    call.finish();
    this.#runningBytes -= body.length + CALL_COST_BYTES;
    calls.delete(id);
    if (calls.size === 0 && this.#running.get(from) === calls) this.#running.delete(from);
  }
}

function abandoned(text: string): StateError {
  return new StateError('ERR_CALL_LOST', text);
}

const CALL_COST_BYTES = 2_048;
/** Allows 32,768 small calls at once. */
const MAX_RUNNING_BYTES = 67_108_864;
