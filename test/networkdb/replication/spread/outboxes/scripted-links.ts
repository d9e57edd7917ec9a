import type { LaneId, WriteAck, WritesItem } from '../../../../../src/codec/index.ts';
import {
  decodeWriteAck,
  decodeWritesItem,
  encodeWriteAck,
  LANE,
  laneId,
  WRITES_KIND,
} from '../../../../../src/codec/index.ts';
import type { Item, LaneHandler, LaneSource } from '../../../../../src/networkdb/links/lane.ts';
import type { Links } from '../../../../../src/networkdb/links/links.ts';
import { isCurrent } from '../../../../../src/networkdb/replica/peers/kinds.ts';
import type { TableContext } from '../../../../../src/networkdb/replica/context.ts';
import { writesIn } from '../gossip/bare-gossip.ts';

const CHECKSUM_KINDS: number[] = [
  WRITES_KIND.checksumOfAll,
  WRITES_KIND.checksumOfLasting,
  WRITES_KIND.ranges,
];

/** An item of writes that a link has taken. */
export interface Carried extends WritesItem {
  readonly to: string;
  readonly at: number;
  readonly lane: LaneId;
  /** Its table events, each as `key@time`. */
  readonly writes: readonly string[];
}

/**
 * Links without connections. A member takes every item at once, is heard `answerMs` later, and holds all writes, unless a
 * test names it in one of the sets.
 */
export class ScriptedLinks {
  /** Members that cannot be dialled. */
  readonly unreachable: Set<string> = new Set();
  /** Members whose connection is not open yet. */
  readonly unopened: Set<string> = new Set();
  /** Members whose links take nothing from the queues. */
  readonly clogged: Set<string> = new Set();
  /** Members that are never heard. */
  readonly mute: Set<string> = new Set();
  readonly carried: Carried[] = [];
  /** The acknowledgements that this node has sent. */
  readonly acks: WriteAck[] = [];
  /** The number of lanes that this node has paused. */
  heldCount = 0;
  answerMs = 1;
  /** The delay of this node's uplink. */
  uplinkMs = 0;
  /** Returns how a member's acknowledgement for an item differs from the usual one, or null if it sends none. */
  ackFor: (item: Carried) => Partial<WriteAck> | null = () => ({});
  readonly #state: TableContext;
  readonly #handlers = new Map<number, LaneHandler>();
  readonly #heardAt = new Map<string, number>();

  constructor(state: TableContext) {
    this.#state = state;
  }

  get asLinks(): Links {
    return this as unknown as Links;
  }

  handle(kind: number, handler: LaneHandler): void {
    this.#handlers.set(kind, handler);
  }

  handlerOf(kind: number): LaneHandler {
    return this.#handlers.get(kind) as LaneHandler;
  }

  supports(member: string): boolean {
    return isCurrent(this.#state, member);
  }

  isUsable(member: string): boolean {
    return this.supports(member) && !this.unreachable.has(member);
  }

  isOpen(member: string): boolean {
    return this.isUsable(member) && !this.unopened.has(member);
  }

  heardAt(member: string): number {
    return this.#heardAt.get(member) ?? -Infinity;
  }

  queuedBytes(member: string): number {
    return Number(this.mute.has(member));
  }

  memberStallMs(): number {
    return 0;
  }

  stallMs(): number {
    return 0;
  }

  uplinkDelayMs(): number {
    return this.uplinkMs;
  }

  hear(member: string): void {
    this.#heardAt.set(member, this.#state.clock.now());
  }

  /** Ends a member's link, which also forgets when the member was heard. */
  end(member: string): void {
    this.#heardAt.delete(member);
  }

  pause(): () => void {
    this.heldCount += 1;
    return () => void (this.heldCount -= 1);
  }

  wake(member: string, lane: LaneId, source: LaneSource): void {
    this.#state.clock.afterPendingInput(() => {
      if (this.clogged.has(member) || !this.isUsable(member)) return;
      for (let item = source.take(); item !== null; item = source.take())
        this.send(member, lane, item);
    });
  }

  send(to: string, lane: LaneId, parts: Item): void {
    const { clock } = this.#state;
    const bytes = Buffer.concat(parts);
    if (lane.kind === LANE.confirmations) return void this.acks.push(decodeWriteAck(bytes));
    const item = decodeWritesItem(bytes);
    const isChecksum = CHECKSUM_KINDS.includes(item.kind);
    const writes = isChecksum || item.body.length === 0 ? [] : writesIn({ message: item.body });
    const carried = { ...item, to, at: clock.now(), lane, writes };
    this.carried.push(carried);
    clock.schedule(this.answerMs, () => {
      if (this.mute.has(to)) return;
      this.hear(to);
      const ack = item.number === 0 ? null : this.ackFor(carried);
      if (ack !== null) this.answer(to, { number: item.number, ...ack }, lane.network);
    });
  }

  /** Gives this node a member's acknowledgement. */
  answer(from: string, fields: Partial<WriteAck>, network = 'prod'): void {
    const ack = encodeWriteAck({
      number: 0,
      isLeaving: false,
      fullSize: 0,
      lacking: [],
      ...fields,
    });
    this.handlerOf(LANE.confirmations).receive(
      from,
      laneId(LANE.confirmations, network),
      ack,
      null,
    );
  }

  /** Returns the writes that were carried since the last call, each as `member key`. */
  takeWrites(): string[] {
    return this.carried
      .splice(0)
      .flatMap(({ to, writes }) => writes.map((write) => `${to} ${write.split('@')[0]}`));
  }
}
