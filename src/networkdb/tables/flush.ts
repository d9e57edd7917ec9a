import type { Timer, WaitOptions } from '../../runtime/index.ts';
import { checkFields, checkWait, StateError, TimeoutError } from '../../runtime/index.ts';
import type { Uses } from '../context.ts';
import type { Vacancies } from '../peers/vacancies.ts';
import { spacesOf } from '../store/spaces.ts';
import type { ComparisonClient } from '../sync/compare/client.ts';
import { summarizeOwners } from '../sync/compare/ranges.ts';
import { compares, othersOn } from '../sync/peers.ts';

/*
 * Waits until peers have this node's writes. Each peer is asked to check the sum of our writes so far,
 * with retries until it matches.
 */

type Context = Uses<
  'attachments' | 'clock' | 'localName' | 'nodes' | 'store' | 'tableClock' | 'waiters'
>;

/** Options of `Network.flush`. */
export interface FlushOptions extends WaitOptions {
  /**
   * How many members must have the writes. `all`: every other member whose version can confirm them.
   * `majority`: more than half of the members, including this one. A number counts only other members.
   *
   * @defaultValue 'all'
   */
  readonly members?: 'all' | 'majority' | number | undefined;
  /**
   * For `members: 'majority'`: the size of the network when all its members are up.
   *
   * @defaultValue the current members, plus each failed one until a new member has replaced it or
   * `tables.reapEntryMs` has passed
   */
  readonly majorityOf?: number | undefined;
  /**
   * Waits only for the writes to the tables with these names, which then pass a backlog in other tables.
   *
   * @defaultValue all tables
   */
  readonly tables?: readonly string[] | undefined;
}

/** The result of `Network.flush`. */
export interface FlushResult {
  /** Names of the other members that have all the writes. */
  readonly holders: readonly string[];
  /** Members that lack some writes, have not answered yet, or run a version that cannot confirm. */
  readonly missing: readonly string[];
  readonly tookMs: number;
}

/** Bounds of the exponential backoff between retries. */
const MIN_BACKOFF_MS = 25;
const MAX_BACKOFF_MS = 1_000;

const TIMEOUT_MS = 30_000;

/**
 * Waits until enough members have all of this node's writes to a network.
 *
 * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_NETWORK_NOT_JOINED`; TimeoutError `ERR_TIMEOUT` with `fields.holders` and
 * `fields.missing`; the signal's reason
 */
export async function flush(
  state: Context,
  client: ComparisonClient,
  vacancies: Vacancies,
  network: string,
  options: FlushOptions = {},
): Promise<FlushResult> {
  checkWait(options);
  checkFields('flush', options, ['members', 'majorityOf', 'tables', 'signal', 'timeoutMs']);
  const { members = 'all', signal, timeoutMs = TIMEOUT_MS } = options;
  if (members !== 'all' && members !== 'majority' && !(Number.isInteger(members) && members > 0)) {
    const text = "members must be 'all', 'majority' or an integer of 1 or more";
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'members', value: members });
  }
  const { attachments, clock, localName, store, waiters } = state;
  attachments.requireJoined(network);
  const startedAt = clock.now();
  const { time } = state.tableClock;
  const confirmed = new Set<string>();
  let timer: Timer | null = null;

  const result = (): FlushResult => {
    const others = othersOn(state, network);
    const holders = others.filter((name) => confirmed.has(name));
    const missing = others.filter((name) => !confirmed.has(name));
    return Object.freeze({ holders, missing, tookMs: clock.now() - startedAt });
  };
  const isEnough = ({ holders, missing }: FlushResult): boolean => {
    if (members === 'all') return !missing.some((name) => compares(state, name));
    if (members !== 'majority') return holders.length >= members;
    return 2 * (holders.length + 1) > (options.majorityOf ?? vacancies.fullSize(network));
  };
  const request = client.open(({ node, spaces }) => {
    if (spaces.length > 0) return;
    confirmed.add(node);
    const now = result();
    if (isEnough(now)) waiter.resolve(now);
  });
  const ask = (backoffMs: number): void => {
    const now = result();
    if (isEnough(now)) return waiter.resolve(now);
    const sums = spacesOf(network).map((space) => summarizeOwners(store, space, [localName], time));
    for (const peer of now.missing)
      if (compares(state, peer))
        request.send(
          peer,
          sums.filter(({ name }) => state.nodes.holds(peer, name)),
        );
    timer = clock.schedule(backoffMs, () => ask(Math.min(2 * backoffMs, MAX_BACKOFF_MS)));
  };
  const limit = clock.schedule(timeoutMs, () => {
    const { holders, missing } = result();
    const text = `writes to ${network} did not reach enough members within ${timeoutMs} ms`;
    waiter.reject(new TimeoutError('ERR_TIMEOUT', text, { timeoutMs, holders, missing }));
  });
  const waiter = waiters.create<FlushResult>(`a flush of ${network}`, { signal }, () => {
    limit.cancel();
    timer?.cancel();
    request.cancel();
  });
  if (waiter.isOpen) ask(MIN_BACKOFF_MS);
  return waiter.promise;
}
