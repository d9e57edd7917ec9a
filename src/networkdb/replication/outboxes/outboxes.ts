import { decodeReceipt, LANE } from '../../../codec/index.ts';
import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { Links } from '../../links/links.ts';
import type { EntryPlace } from '../../store/entry.ts';
import { networkOf, spacesOf } from '../../store/spaces.ts';
import type { OutboxOwner } from './outbox.ts';
import { laneName, Outbox } from './outbox.ts';
import type { TableLane } from './table-lane.ts';
import type { OnUndeliverable } from '../without-links/one-way-streams.ts';
import { OneWayStreams } from '../without-links/one-way-streams.ts';
import type { Write } from '../../replica/write.ts';
import { currentWrite } from '../../replica/write.ts';

/*
 * Sends the writes that do not travel in packets, each member at its own pace: over a link if there is one
 * to be had, otherwise over one-way streams. `gossip/gossip.ts` chooses the members.
 *
 * The latest local writes that went in packets are remembered by key. A flush puts them into the lanes,
 * so that it needs no audit.
 */

type Context = ConstructorParameters<typeof Outbox>[0] &
  ConstructorParameters<typeof OneWayStreams>[0] &
  Uses<'life' | 'localName'>;

/**
 * Writes that follow each other closely are collected for this long, because waking a member costs more than
 * applying ten writes. The first write after a pause does not wait, and neither does a flush.
 */
const COLLECT_MS = 15;

const WATCH_MS = 1_000;

/** How long small writes wait for a link to open, and how long until they do so again if it did not. */
const OPENING_MS = 500;
const REDIAL_MS = 60_000;

/** More writes wait until the dial ends. It is probably slow from overload, which packets would make worse. */
const MAX_HANDED_BACK = 250;

/** Maximum number of gossiped writes that are remembered per network. */
const MAX_GOSSIPED = 256;

/** The outboxes of a node. */
export class Outboxes implements OutboxOwner {
  readonly links: Links;
  readonly #state: Context;
  readonly #streams: OneWayStreams;
  /** By network, then by member. */
  readonly #outboxes = new Map<string, Map<string, Outbox>>();
  /** By network. */
  readonly #gossiped = new Map<string, EntryPlace[]>();
  /** The lanes with new writes. */
  readonly #due = new Map<TableLane, Outbox>();
  /** The outboxes that have lanes. */
  readonly #busy = new Set<Outbox>();
  #sendTimer: Timer | null = null;
  #watchTimer: Timer | null = null;
  #sentAt = -Infinity;
  #number = 0;
  /** Most writes go to the same table as the one before. */
  #lastLane = { space: '', table: '', isRelayed: false, network: '', name: '' };

  constructor(state: Context, links: Links, onUndeliverable: OnUndeliverable) {
    this.#state = state;
    this.links = links;
    this.#streams = new OneWayStreams(state, links, onUndeliverable);
    links.handle(LANE.confirmations, {
      receive: (from, { network }, item) => this.find(network, from)?.received(decodeReceipt(item)),
      reset: (member) => this.linkFailed(member),
    });
  }

  /** The number of queued writes, counting each recipient, and the length of the longest queue. */
  get sizes(): { readonly total: number; readonly longest: number } {
    let [total, longest] = [0, 0];
    for (const { lanes } of this.#busy) {
      for (const { queue } of lanes.values()) {
        total += queue.length;
        longest = Math.max(longest, queue.length);
      }
    }
    return { total, longest };
  }

  /** Queues a write for some members. @param isRelayed - whether they pass it on */
  send(members: readonly string[], write: Write, isRelayed: boolean): void {
    const { space, table } = write;
    let lane = this.#lastLane;
    if (lane.space !== space || lane.table !== table || lane.isRelayed !== isRelayed) {
      const network = networkOf(space);
      const name = laneName({ space, table, isRelayed }, spacesOf(network));
      this.#lastLane = lane = { space, table, isRelayed, network, name };
    }
    for (const member of members) this.of(lane.network, member).add(lane.name, write, isRelayed);
  }

  /**
   * Whether small writes should go into the lanes of these members. A link gets a moment to open. If it does
   * not, what was queued for it goes in packets, and so do later writes. A suspect is not worth that cost.
   */
  canCarry(network: string, members: readonly string[]): boolean {
    const { clock, life, membership } = this.#state;
    for (const member of members) {
      if (this.links.isOpen(member) || membership.isSuspect(member)) continue;
      if (!this.links.isUsable(member)) return false;
      const outbox = this.of(network, member);
      const waitedMs = clock.now() - outbox.dialledAt;
      if (waitedMs < OPENING_MS) continue;
      if (waitedMs < REDIAL_MS) return false;
      outbox.dialledAt = clock.now();
      life.after(OPENING_MS, () => {
        const queued = [...outbox.lanes.values()].reduce((sum, { queue }) => sum + queue.length, 0);
        if (this.links.isOpen(member) || queued > MAX_HANDED_BACK) outbox.dialledAt = -Infinity;
        else this.#streams.abandonSmall(outbox);
      });
    }
    return true;
  }

  /** Records a small local write that the members get another way. */
  noteGossiped({ space, table, key }: EntryPlace): void {
    const network = networkOf(space);
    const gossiped = this.#gossiped.get(network) ?? [];
    if (gossiped.length === 0) this.#gossiped.set(network, gossiped);
    if (gossiped.length === MAX_GOSSIPED) this.noteBypassed(network);
    else gossiped.push({ space, table, key });
  }

  /** Records that a local write is not in every member's lanes, and will not be put there. */
  noteBypassed(network: string): void {
    this.#gossiped.delete(network);
    for (const outbox of this.#outboxes.get(network)?.values() ?? []) outbox.noteGap();
  }

  /** Puts the remembered writes into the lanes of some members. The others have a gap. @returns the writes */
  sendGossiped(network: string, members: readonly string[]): readonly Write[] {
    const gossiped = this.#gossiped.get(network);
    if (gossiped === undefined) return [];
    this.#gossiped.delete(network);
    const served = new Set(members);
    for (const [member, outbox] of this.#outboxes.get(network) ?? []) {
      if (!served.has(member)) outbox.noteGap();
    }
    const now = this.#state.clock.now();
    const writes = gossiped.flatMap((address) => currentWrite(this.#state, address, now) ?? []);
    for (const write of writes) this.send(members, write, false);
    return writes;
  }

  /** Returns the outbox for a member, which is created if needed. */
  of(network: string, member: string): Outbox {
    const known = this.find(network, member);
    if (known !== undefined) return known;
    const outbox = new Outbox(this.#state, this, member, network);
    const byMember = this.#outboxes.get(network) ?? new Map<string, Outbox>();
    this.#outboxes.set(network, byMember.set(member, outbox));
    return outbox;
  }

  find(network: string, member: string): Outbox | undefined {
    return this.#outboxes.get(network)?.get(member);
  }

  /** Whether the last attempts to reach a member by link and by stream have both failed. */
  isAvoided(member: string): boolean {
    return this.#streams.isAvoided(member);
  }

  /** Handles a link that has ended, has lost items or cannot be opened. What is still queued is sent anew. */
  linkFailed(member: string, network?: string): void {
    for (const name of network === undefined ? [...this.#outboxes.keys()] : [network]) {
      const outbox = this.find(name, member);
      if (outbox === undefined) continue;
      outbox.breakOff();
      for (const lane of outbox.lanes.values()) {
        // Not at once, because the link is in the middle of ending.
        if (lane.queue.length > 0) this.schedule(outbox, lane, 1);
      }
    }
  }

  /** Forgets what a member was known to hold, because it or this node has joined the network anew. */
  participantAdded(network: string, member: string): void {
    if (member === this.#state.localName) this.noteBypassed(network);
    else this.find(network, member)?.noteGap();
  }

  /** Drops the outboxes for a member that has failed or left. Writes that it should have relayed go another way. */
  memberGone(member: string): void {
    for (const byMember of [...this.#outboxes.values()]) {
      const outbox = byMember.get(member);
      if (outbox !== undefined) this.#drop(outbox);
    }
    this.#streams.memberGone(member);
  }

  closeNetwork(network: string): void {
    this.#gossiped.delete(network);
    for (const outbox of [...(this.#outboxes.get(network)?.values() ?? [])]) this.#drop(outbox);
  }

  stop(): void {
    for (const each of [this.#outboxes, this.#gossiped, this.#due, this.#busy]) each.clear();
    this.#streams.stop();
  }

  nextNumber(): number {
    return (this.#number = (this.#number % 0xffff_ffff) + 1);
  }

  schedule(outbox: Outbox, lane: TableLane, delayMs = 0): void {
    const { clock, life } = this.#state;
    this.#busy.add(outbox);
    this.#watchTimer ??= life.after(WATCH_MS, () => this.#watch());
    if (this.#sendTimer === null) {
      const now = clock.now();
      const waitMs = Math.max(delayMs, this.#sentAt + COLLECT_MS - now);
      // All lanes that get a write at the same moment are woken at once. The link collects their items.
      const isAtOnce = delayMs === 0 && (waitMs === 0 || now - this.#sentAt < SAME_MOMENT_MS);
      if (waitMs === 0) this.#sentAt = now;
      if (isAtOnce) return this.#wake(outbox, lane);
      this.#sendTimer = life.after(waitMs, () => this.#sendDue());
    }
    this.#due.set(lane, outbox);
  }

  #sendDue(): void {
    this.#sendTimer = null;
    this.#sentAt = this.#state.clock.now();
    const due = [...this.#due];
    this.#due.clear();
    for (const [lane, outbox] of due) this.#wake(outbox, lane);
  }

  #wake(outbox: Outbox, lane: TableLane): void {
    if (lane.queue.length === 0) return;
    if (this.links.isUsable(outbox.member)) this.links.wake(outbox.member, lane.id, lane);
    else this.#streams.wake(outbox);
  }

  #watch(): void {
    const { attachments, life } = this.#state;
    for (const outbox of this.#busy) {
      if (attachments.isParticipant(outbox.network, outbox.member)) outbox.watch();
      else this.#drop(outbox);
      if (outbox.lanes.size === 0) this.#busy.delete(outbox);
    }
    this.#watchTimer = this.#busy.size === 0 ? null : life.after(WATCH_MS, () => this.#watch());
  }

  #drop(outbox: Outbox): void {
    const byMember = this.#outboxes.get(outbox.network);
    byMember?.delete(outbox.member);
    if (byMember?.size === 0) this.#outboxes.delete(outbox.network);
    this.#busy.delete(outbox);
    outbox.breakOff();
    this.#streams.abandon(outbox, ({ kind }) => kind.isRelayed);
    for (const { queue } of outbox.lanes.values()) queue.clear();
    outbox.lanes.clear();
  }
}

/** Queuing one write for all its recipients takes less than this. */
const SAME_MOMENT_MS = 0.25;
