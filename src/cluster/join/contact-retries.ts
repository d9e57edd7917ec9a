import type { Address, GossipError } from '../../runtime/index.ts';
import { formatAddress, randomFraction, TimeoutError } from '../../runtime/index.ts';
import type { PushPullCallback, Uses } from '../../memberlist/index.ts';
import { seedPauseMs } from './seed-pauses.ts';

/*
 * Repeats the contact with one address if its failure says nothing against the seed, so that a `join` does not reject for it:
 *
 * - The seed is busy. When a whole cluster starts at once, its seeds reject all but the first hundred or so nodes.
 * - This process has stalled, so either end may have dropped the stream as too slow, however healthy the seed is. A
 *   stall is no excuse for a seed that has been silent for `ENOUGH_SILENCE_MS` besides. Most programs stall briefly while
 *   they start, and a frozen seed would otherwise cost them a second timeout.
 */

/** What {@link contactWithRetries} uses. */
export type RetriesContext = Uses<'config' | 'counters' | 'loopHealth' | 'ports'>;

/**
 * @param attempt - runs one exchange, and returns a function that cancels it
 * @param done - called with the outcome of the last attempt
 * @returns a function that cancels the contact without calling `done`
 */
export function contactWithRetries(
  { config, counters, loopHealth, ports: { clock, random } }: RetriesContext,
  to: Address,
  attempt: (done: PushPullCallback) => () => void,
  done: PushPullCallback,
): () => void {
  const halfTimeoutMs = config.limits.streamTimeoutMs / 2;
  let retries = 0;
  let cancel: () => void;
  const start = (): void => {
    const [startedAt, stalledBeforeMs] = [clock.now(), loopHealth.stalledMs];
    cancel = attempt((error) => {
      if (error === null) return done(null);
      const tookMs = clock.now() - startedAt;
      if (!isUnanswered(error) || tookMs < halfTimeoutMs) return failed(error);
      // A freeze shows only once an overdue timer runs, and the end of the stream may be read before that.
      const turn = clock.afterPendingInput(() => {
        const stalledMs = loopHealth.stalledMs - stalledBeforeMs;
        const isExcused = stalledMs > 0 && tookMs - stalledMs < ENOUGH_SILENCE_MS;
        failed(isExcused ? stalled(to, stalledMs, error) : error);
      });
      cancel = () => turn.cancel();
    });
  };
  const failed = (error: GossipError): void => {
    if (retries >= retriesAfter(error)) return done(error);
    counters.add('joins.retried');
    const pauseMs = seedPauseMs({ reason: 'busy', tries: retries }, randomFraction(random));
    retries += 1;
    const timer = clock.schedule(pauseMs, start);
    cancel = () => timer.cancel();
  };
  start();
  return () => cancel();
}

/** Whether the seed's host took the connection, and the stream then ended without an answer. */
function isUnanswered({ code, fields }: GossipError): boolean {
  if (code === 'ERR_TIMEOUT') return fields['isConnected'] === true;
  return code === 'ERR_STREAM_CLOSED' || fields['reason'] === 'reset';
}

/** A timeout, because a closed stream would count as a sign that no member runs at the address. */
function stalled(to: Address, stalledMs: number, cause: GossipError): GossipError {
  const address = formatAddress(to);
  const text = `the exchange with ${address} timed out, but this process stalled for ${Math.round(stalledMs)} ms of it: its event loop was blocked, or its machine is overloaded`;
  return new TimeoutError('ERR_TIMEOUT', text, { address, isConnected: true, stalledMs, cause });
}

/**
 * Returns how many times to retry. A peer at its stream limit resets the connection, but so does a Go
 * node with a different label. A reset therefore gets fewer retries than an explicit "busy".
 */
function retriesAfter({ fields }: GossipError): number {
  if (fields['reason'] === 'busy') return MANY_RETRIES;
  return fields['reason'] === 'reset' || 'stalledMs' in fields ? FEW_RETRIES : 0;
}

const ENOUGH_SILENCE_MS = 5_000;
const FEW_RETRIES = 4;
const MANY_RETRIES = 7;
