import { sleep, utf8 } from '../runtime/index.ts';
import { COMPARE } from './grpc/api.ts';
import type { StoreParts } from './follow.ts';
import { follow, isAborted, isRefused, retryMs } from './follow.ts';
import { Lease } from './lease.ts';

/** A period during which this process is the leader. */
export interface Term {
  /**
   * The fencing token, which increases with each term. Send it with every write and have the receiver
   * reject older tokens, because a paused process may not know yet that it has lost leadership.
   */
  readonly revision: bigint;
  /** Aborts when the term ends, before another candidate can be elected. */
  readonly signal: AbortSignal;
}

/** Campaigns until aborted, and yields each term that it wins. */
export async function* lead(
  parts: StoreParts,
  { office, as, ttlMs }: { readonly office: string; readonly as: string; readonly ttlMs: number },
  signal: AbortSignal,
): AsyncGenerator<Term, void, undefined> {
  const key = `${parts.prefix}leader/${office}`;
  for (let tries = 0; !signal.aborted; tries += 1) {
    let lease: Lease | null = null;
    const term = new AbortController();
    const end = (): void => {
      term.abort(signal.reason);
    };
    try {
      await vacancy(parts, key, signal);
      lease = await Lease.grant(parts, ttlMs, signal);
      const revision = await take(parts, { key, as, lease }, signal);
      if (revision === null) continue;
      tries = 0;
      signal.addEventListener('abort', end, { once: true });
      const kept = keep(parts, { lease, ttlMs, key, revision }, term);
      try {
        yield { revision, signal: term.signal };
      } finally {
        term.abort(new Error('the leader resigned'));
        await kept;
      }
    } catch (error) {
      if (isAborted(signal)) return;
      if (isRefused(error)) throw error;
      parts.onProblem(error);
      await sleep(parts.clock, retryMs(parts.random, tries), signal).catch(() => undefined);
    } finally {
      signal.removeEventListener('abort', end);
      await lease?.revoke();
    }
  }
}

/** Waits until there is no leader. */
async function vacancy(parts: StoreParts, key: string, signal: AbortSignal): Promise<void> {
  for await (const held of follow(parts, key, signal)) if (!held.has('')) return;
  signal.throwIfAborted();
}

/** Takes the office if it is still free. @returns the revision, or null if another candidate won */
async function take(
  { rpc }: StoreParts,
  { key, as, lease }: { readonly key: string; readonly as: string; readonly lease: Lease },
  signal: AbortSignal,
): Promise<bigint | null> {
  const at = utf8(key);
  const isFree = { key: at, target: COMPARE.createRevision, createRevision: 0n };
  const put = { key: at, value: utf8(as), lease: lease.id };
  const { succeeded, header } = await rpc.call(
    'txn',
    { compare: [isFree], success: [{ put }] },
    signal,
  );
  return succeeded ? (header?.revision ?? 0n) : null;
}

/** Renews the lease, and ends the term before the lease can expire. */
async function keep(
  { rpc, clock, onProblem }: StoreParts,
  o: {
    readonly lease: Lease;
    readonly ttlMs: number;
    readonly key: string;
    readonly revision: bigint;
  },
  term: AbortController,
): Promise<void> {
  const { signal } = term;
  const { lease, ttlMs, key, revision } = o;
  // Deleting the key frees the office but leaves the lease alive, so check the key too.
  const isOurs = { key: utf8(key), target: COMPARE.createRevision, createRevision: revision };
  let timer = clock.schedule(0, () => undefined);
  const arm = (): void => {
    timer.cancel();
    timer = clock.schedule(lease.expiresAt - ttlMs * MARGIN - clock.now(), () => {
      term.abort(new Error('the lease could not be renewed in time'));
    });
  };
  arm();
  while (!signal.aborted) {
    try {
      await sleep(clock, ttlMs / 5, signal);
      const isAlive = await lease.renew(signal);
      const { succeeded } = await rpc.call('txn', { compare: [isOurs] }, signal);
      if (isAlive && succeeded) arm();
      else term.abort(new Error(isAlive ? 'the key was deleted' : 'the lease has expired'));
    } catch (error) {
      if (!isAborted(signal)) onProblem(error);
    }
  }
  timer.cancel();
}

/** Fraction of the TTL reserved for the leader to stop its work. */
const MARGIN = 0.2;
