import type { Receipt, Space, WritesKind } from '../../../codec/index.ts';
import { encodeWritesItem, LANE, laneId } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { Links } from '../../links/links.ts';
import type { LaneKind, LaneOwner, OnReceipt } from './table-lane.ts';
import { TableLane } from './table-lane.ts';
import type { Write } from '../../replica/write.ts';

/*
 * What this node sends to one member on one network: a lane per table, so that no table waits for another.
 *
 * A receipt for every lane proves that the member holds all our writes, unless one has bypassed the lanes.
 * That is a gap: the write is older than the outbox, went another way, found no room, or was lost or refused.
 * An audit (`audit.ts`) closes the gaps before it, and stays valid until the next one.
 */

type Context = ConstructorParameters<typeof TableLane>[0] & Uses<'limits' | 'warn'>;

/** What an outbox needs from the node. */
export interface OutboxOwner {
  readonly links: Links;
  /** A number that no recent item has had. */
  nextNumber(): number;
  /** Has a lane's writes sent soon, or after `delayMs`. */
  schedule(outbox: Outbox, lane: TableLane, delayMs?: number): void;
}

/** How a confirmation ended: the member holds the writes, is leaving, or may lack some and can be asked again. */
export type Verdict = 'holds' | 'leaving' | 'unknown';

/** An audit that is running, with those who wait for it, or one that has succeeded. */
export type AuditState = ((verdict: Verdict) => void)[] | 'passed';

/** A member that has not applied a write after this long is reported. */
const BEHIND_MS = 5_000;

/** The lanes to one member on one network. */
export class Outbox implements LaneOwner {
  readonly member: string;
  readonly network: string;
  readonly lanes: Map<string, TableLane> = new Map();
  /** The audits since the last gap, by table. The empty name stands for all tables. */
  readonly audits: Map<string, AuditState> = new Map();
  /** When small writes last began to wait for the link to open. */
  dialledAt: number = -Infinity;
  /** The `fullSize` of the member's latest receipt. */
  fullSize: number = 0;
  readonly #state: Context;
  readonly #owner: OutboxOwner;
  readonly #awaited = new Map<number, OnReceipt>();

  constructor(state: Context, owner: OutboxOwner, member: string, network: string) {
    this.#state = state;
    this.#owner = owner;
    this.member = member;
    this.network = network;
  }

  /** Queues a write. @param name - of its lane, from {@link laneName} */
  add(name: string, write: Write, isRelayed: boolean): void {
    let lane = this.lanes.get(name);
    if (lane === undefined) {
      const kind = { space: write.space, table: write.table, isRelayed };
      lane = new TableLane(this.#state, this, laneId(LANE.writes, this.network, name), kind);
      this.lanes.set(name, lane);
    }
    if (lane.queue.add(write)) return this.#owner.schedule(this, lane);
    this.#state.counters.add('tables.oversize.dropped');
    this.#state.limits.reached('maxQueuedEvents', { network: this.network });
    this.noteGap();
  }

  noteGap(): void {
    if (this.audits.size > 0) this.audits.clear();
  }

  /** Gives up all receipts, because the link has failed or is bypassed. */
  breakOff(): void {
    this.noteGap();
    const awaited = [...this.#awaited.values()];
    this.#awaited.clear();
    for (const onReceipt of awaited) onReceipt(null);
    for (const lane of this.lanes.values()) lane.dropMarks();
  }

  /** Sends a mark behind the writes in a lane, at once. */
  mark(lane: TableLane, onReceipt: OnReceipt): void {
    lane.mark(onReceipt);
    this.#owner.links.wake(this.member, lane.id, lane);
  }

  /** Sends an item that wants a receipt. @param topic - items on one topic share a lane */
  ask(topic: string, kind: WritesKind, body: Uint8Array, onReceipt: OnReceipt): void {
    const item = encodeWritesItem({ kind, number: this.expect(onReceipt), body });
    this.#owner.links.send(this.member, laneId(LANE.writes, this.network, `?${topic}`), item);
  }

  expect(onReceipt: OnReceipt): number {
    const number = this.#owner.nextNumber();
    this.#awaited.set(number, onReceipt);
    return number;
  }

  pause(lane: TableLane): void {
    this.#owner.schedule(this, lane, this.#state.pacer.msUntilCredit());
  }

  received(receipt: Receipt): void {
    this.fullSize = receipt.fullSize;
    if (receipt.number === 0) return this.noteGap();
    const onReceipt = this.#awaited.get(receipt.number);
    this.#awaited.delete(receipt.number);
    onReceipt?.(receipt);
  }

  /** Runs periodically: frees idle lanes, marks the others, and reports a member that falls behind. */
  watch(): void {
    const { clock, warn } = this.#state;
    const now = clock.now();
    for (const [name, lane] of this.lanes) {
      if (lane.isStreaming) continue;
      if (lane.watchedSince !== null) {
        const behindMs = now - lane.watchedSince;
        if (behindMs < BEHIND_MS) continue;
        const { network, member } = this;
        warn.memberBehind({ node: member, network, table: lane.kind.table, behindMs });
      } else if (lane.isIdle) this.lanes.delete(name);
      else if (this.#owner.links.isUsable(this.member)) {
        lane.watchedSince = now;
        this.mark(lane, () => (lane.watchedSince = null));
      } else if (lane.queue.length === 0) {
        this.lanes.delete(name);
        this.noteGap();
      }
    }
  }
}

/** The name of the lane for some writes. Its first character is never that of a topic. */
export function laneName({ space, table, isRelayed }: LaneKind, spaces: readonly Space[]): string {
  return `${isRelayed ? 'r' : 'd'}${spaces.indexOf(space)}:${table}`;
}
