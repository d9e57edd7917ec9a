import { JOIN_NOTE, LANE, laneId } from '../../../codec/index.ts';
import type { Timer } from '../../../runtime/index.ts';
import type { Links } from '../../links/links.ts';
import { tellsOfJoining } from '../../older/index.ts';
import type { Uses } from '../../replica/context.ts';
import { othersOn } from '../repair/peers.ts';
import type { Confirmations } from './confirmations.ts';

/*
 * A member that is still inside `joinNetwork()` serves nobody, and can confirm nothing until its copy has
 * arrived. So a flush does not wait for it. In return it waits for the flusher before its call resolves:
 *
 *   flusher                                  joiner
 *   flushes                ── ask ──────▶
 *   stops waiting for it   ◀─ joining ───    remembers the flusher
 *                          ◀─ closing ───    its sync has ended
 *   confirms its writes, waits for the joiner again, and confirms those made meanwhile
 *                          ── caught up ▶    `joinNetwork()` resolves
 *
 * The first confirmation may need a long audit, so flushes still go on without the joiner then.
 */

type Context = Uses<'attachments' | 'clock' | 'life' | 'localName' | 'nodes' | 'options' | 'warn'>;

/** What a flusher knows of a member. */
interface Known {
  stage: 'asked' | 'joining' | 'joined';
  askedAt: number;
  isCatchingUp: boolean;
}

/** This node's own join. */
interface Join {
  /** The members whose flushes do not wait for this node. */
  readonly flushers: Set<string>;
  /** Set once the sync has ended. Ends the join if no flusher is left. */
  proceed: (() => void) | null;
}

/** A question without a final answer is repeated after this long. */
const REPEAT_MS = 1_000;

/** A node that has flushed within this time will probably do so again. */
const RECENT_MS = 60_000;

/** Both sides of the agreement between flushes and joins. */
export class Joiners {
  readonly #state: Context;
  readonly #links: Links;
  readonly #confirmations: Confirmations;
  /** By network, then by member. */
  readonly #known = new Map<string, Map<string, Known>>();
  /** By network: when the latest flush began. */
  readonly #flushedAt = new Map<string, number>();
  /** By network. */
  readonly #joins = new Map<string, Join>();

  constructor(state: Context, links: Links, confirmations: Confirmations) {
    this.#state = state;
    this.#links = links;
    this.#confirmations = confirmations;
    links.handle(LANE.joins, {
      receive: (from, { network }, [note]) => this.#receive(from, network, note),
      reset: (member) => {
        for (const members of this.#known.values()) members.delete(member);
      },
    });
  }

  /** Whether a member has promised to fetch our writes before its join ends. */
  isJoining(network: string, member: string): boolean {
    return this.#known.get(network)?.get(member)?.stage === 'joining';
  }

  /** Asks the members that may still be joining. Call this when a flush begins. */
  ask(network: string): void {
    const { attachments, clock } = this.#state;
    const members = this.#membersOf(network);
    this.#flushedAt.set(network, clock.now());
    for (const member of members.keys()) {
      if (!attachments.isParticipant(network, member)) members.delete(member);
    }
    for (const member of othersOn(this.#state, network)) this.#ask(network, member);
  }

  /** A member has joined a network anew, or has returned. A node that flushes often asks it before the next time. */
  participantAdded(network: string, member: string): void {
    this.#known.get(network)?.delete(member);
    const idleMs = this.#state.clock.now() - (this.#flushedAt.get(network) ?? -Infinity);
    if (idleMs < RECENT_MS) this.#ask(network, member);
  }

  leaveNetwork(network: string): void {
    this.#known.delete(network);
    this.#flushedAt.delete(network);
    this.release(network);
  }

  /** Ends the joins that wait for flushers. */
  stop(): void {
    for (const network of [...this.#joins.keys()]) this.release(network);
  }

  /** Has flushes wait for this node again, because its `joinNetwork()` has ended before the sync. */
  release(network: string): void {
    const join = this.#joins.get(network);
    if (join === undefined) return;
    this.#joins.delete(network);
    if (!this.#state.life.isClosed)
      for (const member of join.flushers) this.#send(member, network, JOIN_NOTE.joined);
    join.flushers.clear();
    join.proceed?.();
  }

  /**
   * Begins this node's join of a network.
   *
   * @returns the function to call when its sync has ended. That calls `done` once the flushers' writes are here
   */
  begin(network: string): (done: () => void) => void {
    const join: Join = { flushers: new Set(), proceed: null };
    this.#joins.set(network, join);
    return (done) => this.#close(network, join, done);
  }

  #ask(network: string, member: string): void {
    const now = this.#state.clock.now();
    const members = this.#membersOf(network);
    const known = members.get(member) ?? unknown();
    if (known.stage === 'joined' || known.isCatchingUp || now - known.askedAt < REPEAT_MS) return;
    if (!tellsOfJoining(this.#state, member) || !this.#links.isUsable(member)) return;
    members.set(member, known);
    known.askedAt = now;
    this.#send(member, network, JOIN_NOTE.ask);
  }

  #membersOf(network: string): Map<string, Known> {
    const members = this.#known.get(network) ?? new Map<string, Known>();
    this.#known.set(network, members);
    return members;
  }

  #close(network: string, join: Join, done: () => void): void {
    const { attachments, clock, life, options, warn } = this.#state;
    const { flushers } = join;
    const endsAt = clock.now() + options.bulkSyncTimeoutMs;
    let timer: Timer | null = null;
    const proceed = (): void => {
      if (flushers.size > 0) return;
      timer?.cancel();
      join.proceed = null;
      if (this.#joins.get(network) === join) this.#joins.delete(network);
      done();
    };
    const round = (): void => {
      for (const member of flushers) {
        if (!attachments.isParticipant(network, member)) flushers.delete(member);
      }
      if (flushers.size > 0 && clock.now() >= endsAt) {
        warn.joinedWithoutTables(network, [...flushers]);
        flushers.clear();
      }
      for (const member of flushers) this.#send(member, network, JOIN_NOTE.closing);
      if (flushers.size > 0) timer = life.after(REPEAT_MS, round);
      proceed();
    };
    join.proceed = proceed;
    round();
  }

  #receive(from: string, network: string, note: number | undefined): void {
    const { attachments, life } = this.#state;
    if (life.isClosed || attachments.joined(network) === undefined) return;
    const join = this.#joins.get(network);
    const known = this.#known.get(network)?.get(from);
    if (note === JOIN_NOTE.ask) {
      const isSyncing = join?.proceed === null;
      if (isSyncing) join.flushers.add(from);
      this.#send(from, network, isSyncing ? JOIN_NOTE.joining : JOIN_NOTE.joined);
    } else if (note === JOIN_NOTE.caughtUp) {
      if (join?.proceed && join.flushers.delete(from)) join.proceed();
    } else if (note === JOIN_NOTE.closing) this.#catchUp(network, from);
    else if (known !== undefined && (note === JOIN_NOTE.joining || note === JOIN_NOTE.joined)) {
      known.stage = note === JOIN_NOTE.joining ? 'joining' : 'joined';
      this.#confirmations.reconsider(network);
    }
  }

  #catchUp(network: string, member: string): void {
    if (!this.#state.attachments.isParticipant(network, member)) return;
    const members = this.#membersOf(network);
    const known = members.get(member) ?? unknown();
    if (known.isCatchingUp) return;
    members.set(member, known);
    known.isCatchingUp = true;
    this.#confirm(network, member, () => {
      known.stage = 'joined';
      this.#confirm(network, member, (isHeld) => {
        known.isCatchingUp = false;
        if (isHeld) this.#send(member, network, JOIN_NOTE.caughtUp);
      });
    });
  }

  /** Waits until a member holds our writes so far, or is gone, or has had the time of a sync. */
  #confirm(network: string, member: string, done: (isHeld: boolean) => void): void {
    const { attachments, clock, options } = this.#state;
    const endsAt = clock.now() + options.bulkSyncTimeoutMs;
    const confirmation = this.#confirmations.create({
      network,
      scope: {},
      members: () => [member],
      onProgress: () => {
        const isHeld = confirmation.verdicts.has(member);
        if (!isHeld && attachments.isParticipant(network, member) && clock.now() < endsAt) return;
        confirmation.stop();
        done(isHeld);
      },
      onLeft: () => undefined,
    });
    confirmation.start();
  }

  #send(member: string, network: string, note: number): void {
    this.#links.send(member, laneId(LANE.joins, network), [Uint8Array.of(note)]);
  }
}

function unknown(): Known {
  return { stage: 'asked', askedAt: -Infinity, isCatchingUp: false };
}
