import type { Links } from '../../links/links.ts';
import type { Uses } from '../../replica/context.ts';
import { distanceMs } from '../../replica/peers/distance.ts';
import type { NodeRecord } from '../../replica/peers/nodes.ts';
import type { BulkSync } from '../sync/bulk-sync.ts';

/*
 * Tells a member that is slow from one that is silent, for those who wait for a second copy. A member is silent from the
 * time that it has sent nothing on its link and answered no ping for half a second, until it does so again. Pings are
 * needed because a lossy path holds up a stream for seconds.
 *
 * One that stutters would cost half a second at each stall. So after two silences within a minute, one tick is enough.
 */

type Context = Uses<'clock' | 'life' | 'membership' | 'nodes'>;

interface Parts {
  readonly bulkSync: Pick<BulkSync, 'isMoving'>;
  readonly links: Links;
}

/** How long a keeper may be silent on a local network. */
export const KEEPER_MS = 500;
/** How long a silence is held against a member. */
export const PROBATION_MS = 60_000;
/** Silence is counted in ticks, so that a stall of this process is not blamed on the member. */
const TICK_MS = 50;
/** The tick at which a ping goes by stream too, for a path without UDP. */
const STREAM_TICK = 5;
/** How long a ping may take, and how often a silent member gets one. */
const PING_MS = 1_000;
/** A member gets this many times the delay of our own uplink on top, because that delay varies. */
const UPLINK_DELAYS = 3;

/** Called at each tick. @returns whether it still waits for the member */
type Waiter = () => boolean;

interface Watch {
  readonly waiters: Set<Waiter>;
  /** When the member was last known to be there, or the wait began. */
  since: number;
  ticks: number;
  answeredAt: number;
  isSilent: boolean;
  /** Identifies the chain of ticks that is running. */
  run: object | null;
  /** The times of the last two silences that have cost their full time. */
  silences: readonly [number, number];
}

/** Watches the members that this node waits for. All networks share the pings. */
export class Silences {
  readonly #state: Context;
  readonly #parts: Parts;
  readonly #watches = new WeakMap<NodeRecord, Watch>();

  constructor(state: Context, parts: Parts) {
    this.#state = state;
    this.#parts = parts;
  }

  isSilent(member: string): boolean {
    const record = this.#state.nodes.get(member);
    const watch = record && this.#watches.get(record);
    if (record === undefined || watch?.isSilent !== true) return false;
    if (!this.#isHeard(member, watch)) return true;
    this.#begin(record, watch);
    return false;
  }

  /** Call this when a member has joined the cluster, or has returned. */
  arrived(member: string): void {
    const record = this.#state.nodes.get(member);
    const watch = record && this.#watches.get(record);
    if (watch !== undefined) watch.answeredAt = this.#state.clock.now();
  }

  /** Pings a member for as long as `waiter` asks for it. */
  watch(member: string, waiter: Waiter): void {
    const record = this.#state.nodes.get(member);
    if (record === undefined) return;
    const watch = this.#watches.getOrInsertComputed(record, () => ({
      waiters: new Set(),
      since: 0,
      ticks: 0,
      answeredAt: -Infinity,
      isSilent: false,
      run: null,
      silences: [-Infinity, -Infinity],
    }));
    watch.waiters.add(waiter);
    if (watch.run === null) this.#begin(record, watch);
  }

  #begin(record: NodeRecord, watch: Watch): void {
    const { clock, life } = this.#state;
    const run = {};
    Object.assign(watch, { since: clock.now(), ticks: 0, isSilent: false, run });
    const tick = (): void => {
      if (watch.run !== run || life.isClosed) return;
      this.#judge(record, watch);
      for (const waiter of [...watch.waiters]) if (!waiter()) watch.waiters.delete(waiter);
      if (watch.run !== run) return;
      // A silent member is followed for a while without a waiter, so that the next flush knows whether it is back.
      const isFollowed = watch.isSilent && clock.now() - watch.since < PROBATION_MS;
      if (watch.waiters.size > 0 || isFollowed) return wait();
      watch.run = null;
      watch.isSilent = false;
    };
    // After a stall of this process, an answer may be waiting in the socket.
    const wait = (): void =>
      void life.after(watch.isSilent ? PING_MS : TICK_MS, () => clock.afterPendingInput(tick));
    if (this.#stutters(watch)) this.#ping(record, watch);
    wait();
  }

  #judge(record: NodeRecord, watch: Watch): void {
    const { bulkSync, links } = this.#parts;
    const { name } = record;
    const now = this.#state.clock.now();
    // Pings wait behind a chunk of a copy.
    const isBehindChunk = !watch.isSilent && bulkSync.isMoving(name, watch.since);
    if (isBehindChunk || this.#isHeard(name, watch))
      Object.assign(watch, { since: now, ticks: 0, isSilent: false });
    else watch.ticks += 1;
    const stutters = this.#stutters(watch);
    if (watch.isSilent || stutters || watch.ticks % 2 === 1) this.#ping(record, watch);
    const allowedMs =
      (stutters ? TICK_MS : KEEPER_MS) +
      distanceMs(this.#state, name) +
      UPLINK_DELAYS * links.uplinkDelayMs(watch.since);
    if (watch.isSilent || watch.ticks * TICK_MS < allowedMs) return;
    watch.isSilent = true;
    if (!stutters) watch.silences = [watch.silences[1], now];
  }

  #stutters({ silences }: Watch): boolean {
    return this.#state.clock.now() - silences[0] < PROBATION_MS;
  }

  #isHeard(member: string, { answeredAt, since }: Watch): boolean {
    return Math.max(answeredAt, this.#parts.links.heardAt(member)) > since;
  }

  #ping(record: NodeRecord, watch: Watch): void {
    const { clock, membership } = this.#state;
    if (record.state !== 'active') return;
    const byStream = !watch.isSilent && watch.ticks === STREAM_TICK;
    membership.pings.answers(record, { timeoutMs: PING_MS, byStream }, (hasAnswered) => {
      if (hasAnswered) watch.answeredAt = clock.now();
    });
  }
}
