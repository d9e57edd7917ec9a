import type { LaneId } from '../../../codec/index.ts';
import type { WaitOptions } from '../../../runtime/index.ts';
import { SATISFIED, StateError } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { Attachment } from '../../replica/peers/attachments.ts';
import { assertOpenFor, noServerError } from './call-errors.ts';
import type { EncodedRequest, ServiceLanes } from './callers.ts';
import { DEFAULT_TIMEOUT_MS } from './callers.ts';
import type { PoolContext, PoolParts } from './server-pool.ts';
import { ServerPool } from './server-pool.ts';

/*
 * Runs `callAny()`: asks one member after another, until one does not refuse. Only a refusal proves that the request
 * has not run, so every other outcome ends the call.
 *
 * A request may stay unsent, for example because the member does not answer a dial. After a while, the call then takes
 * the request back and skips that member, if there is another member to ask. The call returns to the skipped member if
 * all others refuse. It waits longer after each skip, because on busy hosts every dial is slow, and a call that kept
 * skipping would reach nobody.
 */

type Context = PoolContext & Uses<'life' | 'networks' | 'waiters'>;

/** Spreads calls over the members that serve. The registry has another balancer, in `add-ons/registry/calls/`. */
export class Balancer {
  readonly #state: Context;
  readonly #parts: PoolParts;
  /**
   * What this node knows about the servers of each service, oldest first. The key is that of the service's `calls`
   * lane. The map spans all networks, because `MAX_POOLS` does.
   */
  readonly #pools = new Map<string, ServerPool>();
  readonly #knownAsReady = new WeakSet<Attachment>();

  constructor(state: Context, parts: PoolParts) {
    this.#state = state;
    this.#parts = parts;
    state.networks.onReaped.add((network) => {
      for (const [key, { lane }] of this.#pools)
        if (lane.network === network) this.#pools.delete(key);
    });
  }

  /**
   * @param request - must not change until the call has ended
   * @param listed - the members that the caller expects to serve, if it knows
   * @param read - decodes a reply, and says whether it reports a failure
   */
  async call<Result extends { readonly failure: Error | undefined }>(
    lanes: ServiceLanes,
    request: EncodedRequest,
    { signal, timeoutMs = DEFAULT_TIMEOUT_MS }: WaitOptions,
    listed: ReadonlySet<string> | undefined,
    read: (member: string, reply: Uint8Array | null) => Result,
  ): Promise<Result> {
    const { attachments, clock, life, membership } = this.#state;
    const pool = this.#poolOf(lanes.calls);
    const deadline = clock.now() + timeoutMs;
    const [asked, skipped] = [new Set<string>(), [] as string[]];
    let refusal: StateError | undefined;
    let first = pool.takeRecheck();
    // This member has said before that it does not serve, and is now due to be asked again. Ping it first: if it is
    // frozen, the request would get no refusal, and so could not be retried elsewhere.
    if (first !== undefined && !(await this.#answersPing(first, timeoutMs / 4, signal)))
      first = undefined;
    for (; ; first = undefined) {
      signal?.throwIfAborted();
      assertOpenFor(lanes.calls.name, this.#state);
      life.assertWritable();
      attachments.requireJoined(lanes.calls.network);
      const member = first ?? pool.next(asked, listed) ?? skipped.shift();
      if (member === undefined) throw refusal ?? noServerError(lanes.calls.name, lanes.label);
      if (!attachments.isMember(lanes.calls.network, member)) continue;
      asked.add(member);
      const ended = pool.asked(member);
      const leftMs = Math.max(0, deadline - clock.now());
      const skips = (): boolean => {
        if (!pool.hasAlternative(asked)) return false;
        skipped.push(member);
        return true;
      };
      const sendTimeoutMs = membership.probeTimeoutMs * SEND_TIMEOUT_GROWTH ** skipped.length;
      const attempt = { leftMs, unsentMs: Math.min(sendTimeoutMs, leftMs / 2), skips };
      try {
        const wait = { signal, timeoutMs };
        const reply = await this.#parts.callers.call(member, lanes, request, wait, attempt);
        pool.learn(member, true);
        const result = read(member, reply);
        ended(result.failure === undefined);
        return result;
      } catch (error) {
        const isUnserved = error instanceof StateError && error.fields['reason'] === 'unserved';
        // An abort counts as a failure of the server, because many callers set their time limit with a signal. The
        // exception is a caller that already has the answer it needs from another call.
        if (!isUnserved) ended(error === SATISFIED);
        signal?.throwIfAborted();
        if (!(error instanceof StateError)) throw error;
        if (error.code === 'ERR_CALL_FAILED') pool.learn(member, true);
        if (error.code !== 'ERR_CALL_REFUSED') throw error;
        if (isUnserved) pool.learn(member, false);
        else if (!skipped.includes(member)) refusal = error;
      }
    }
  }

  /** Call this when a member has announced that it is ready. Later copies of that announcement are ignored. */
  heardOfReady(network: string, member: string, readyMs: number): void {
    const attachment = this.#state.attachments.peer(member, network);
    if (attachment === undefined || this.#knownAsReady.has(attachment)) return;
    this.#knownAsReady.add(attachment);
    for (const pool of this.#pools.values())
      if (pool.lane.network === network) pool.heardOfReady(member, readyMs);
  }

  #answersPing(member: string, withinMs: number, signal?: AbortSignal): Promise<boolean> {
    const { membership, waiters } = this.#state;
    const timeoutMs = Math.min(withinMs, membership.probeTimeoutMs);
    const answered = waiters.create<boolean>('a ping', { signal, timeoutMs });
    // The ping also calls back when it times out. So give it a longer timeout than the waiter, or that call would be
    // taken for an answer.
    membership.pings.roundTrip(member, 2 * timeoutMs + 1, () => answered.resolve(true));
    return answered.promise.catch(() => false);
  }

  #poolOf(lane: LaneId): ServerPool {
    const known = this.#pools.get(lane.key);
    if (known !== undefined) return known;
    const [oldest] = this.#pools.keys();
    if (this.#pools.size === MAX_POOLS) this.#pools.delete(oldest as string);
    const pool = new ServerPool(this.#state, this.#parts, lane);
    this.#pools.set(lane.key, pool);
    return pool;
  }
}

const SEND_TIMEOUT_GROWTH = 4;
/** Beyond this, the oldest pool is dropped. That is harmless: the node only has to learn again who serves. */
const MAX_POOLS = 4_096;
