import type { Timer } from '../../runtime/index.ts';
import type { TableState } from '../engine/table-state.ts';
import type { Sum } from '../store/entries/sums.ts';
import { isSameSum } from '../store/entries/sums.ts';
import { spacesOf } from '../store/names.ts';
import type { ComparisonClient, Request } from './compare/client.ts';
import { compares, othersOn } from './peers.ts';
import { sumOfNetworks, summarizeSpace } from './compare/ranges.ts';

/*
 * Detects that all members of a network hold the same entries. When the local checksum and the member
 * list have not changed for one tick, each member is asked to confirm the checksum. Any change discards
 * the confirmations. The monitor has no timer and sends nothing while the event has no listener.
 */

/** The payload of the `converged` event. */
export interface Converged {
  readonly network: string;
  /** The other members that have confirmed that they hold the same entries as this node. */
  readonly confirmed: readonly string[];
  /** Members that cannot confirm, because they run Go or the first release. */
  readonly unverified: readonly string[];
}

const TICK_MS = 250;

/** Maximum requests per tick, over all networks. */
const REQUESTS_PER_TICK = 32;

/** Upper bound of the exponential backoff for members that do not confirm. */
const MAX_BACKOFF_MS = 4_000;

/** Collects the confirmations for one state of one network. */
interface Poll {
  readonly sum: Sum;
  /** `Attachments` returns the same array until the members change. */
  readonly members: readonly string[];
  readonly result: Converged;
  /** Members that have yet to confirm, each with its latest request. */
  readonly waiting: Map<string, Request | null>;
  /** Members that the current attempt has yet to ask. */
  queue: string[];
  backoffMs: number;
  retryAt: number;
  isReported: boolean;
}

/** Reports each network once per state that all its members share. */
export class ConvergenceMonitor {
  readonly #state: TableState;
  readonly #client: ComparisonClient;
  /** By network, least recently served first. */
  readonly #polls = new Map<string, Poll>();
  #timer: Timer | null = null;

  constructor(state: TableState, client: ComparisonClient) {
    this.#state = state;
    this.#client = client;
  }

  /** Starts monitoring, unless it has started already. */
  start(report: (event: Converged) => void): void {
    this.#timer ??= this.#state.after(TICK_MS, () => {
      this.#timer = null;
      this.start(report);
      this.#tick(report);
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    for (const network of this.#polls.keys()) this.#discard(network);
  }

  #tick(report: (event: Converged) => void): void {
    const { attachments } = this.#state;
    let budget = REQUESTS_PER_TICK;
    for (const [network, poll] of [...this.#polls]) {
      if (!this.#isCurrent(network, poll)) this.#discard(network);
      else if (poll.waiting.size > 0) budget -= this.#ask(network, poll, budget);
      else if (!poll.isReported) {
        poll.isReported = true;
        report(poll.result);
        if (!this.#polls.has(network)) return; // The listener has stopped the monitor.
      }
    }
    for (const network of attachments.joinedNetworks()) {
      if (!this.#polls.has(network)) this.#open(network);
    }
  }

  #isCurrent(network: string, { sum, members }: Poll): boolean {
    const { attachments, store } = this.#state;
    return (
      attachments.joined(network)?.isSynced === true &&
      attachments.participants(network) === members &&
      isSameSum(sum, sumOfNetworks(store, [network]))
    );
  }

  #open(network: string): void {
    const state = this.#state;
    const members = state.attachments.participants(network);
    const others = othersOn(state, network);
    const confirmed = others.filter((name) => compares(state, name));
    const unverified = others.filter((name) => !compares(state, name));
    this.#polls.set(network, {
      sum: sumOfNetworks(state.store, [network]),
      members,
      result: Object.freeze({ network, confirmed, unverified }),
      waiting: new Map(confirmed.map((name) => [name, null])),
      queue: [],
      backoffMs: TICK_MS,
      retryAt: 0,
      isReported: false,
    });
  }

  /** @returns the number of requests sent, at most `budget` */
  #ask(network: string, poll: Poll, budget: number): number {
    const state = this.#state;
    if (poll.queue.length === 0 && state.clock.now() >= poll.retryAt) {
      poll.queue = [...poll.waiting.keys()];
      poll.backoffMs = Math.min(2 * poll.backoffMs, MAX_BACKOFF_MS);
    }
    const peers = poll.queue.splice(0, budget).filter((peer) => poll.waiting.has(peer));
    if (peers.length === 0) return 0;
    const spaces = spacesOf(network).map((space) => summarizeSpace(state.store, space));
    for (const peer of peers) {
      poll.waiting.get(peer)?.cancel();
      const request = this.#client.verify(peer, spaces, (isMatch) => {
        if (isMatch) poll.waiting.delete(peer);
      });
      poll.waiting.set(peer, request);
    }
    poll.retryAt = state.clock.now() + poll.backoffMs;
    this.#polls.delete(network);
    this.#polls.set(network, poll);
    return peers.length;
  }

  #discard(network: string): void {
    for (const request of this.#polls.get(network)?.waiting.values() ?? []) request?.cancel();
    this.#polls.delete(network);
  }
}
