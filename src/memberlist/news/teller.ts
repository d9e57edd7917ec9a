import type { NewsMessage } from '../../codec/index.ts';
import { encodeNews, MAX_NEWS_ITEMS } from '../../codec/index.ts';
import type { Timer, TokenBucket } from '../../runtime/index.ts';
import { atEndOfTurn, formatAddress, utf8Length } from '../../runtime/index.ts';
import type { Outcome, Piece } from '../delegates/news.ts';
import type { Uses } from '../member-context.ts';
import { spreadsPromptly } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import type { PacketSender } from '../packets/packet-sender.ts';
import type { Rider } from '../packets/riders.ts';
import { deputyRank, namesSum, QUIET_SHARE, RECENT_MS, REVIEW_SHARE } from './rules.ts';

/*
 * One member tells all others a piece of news, and they do not gossip it. That costs each member a packet and an ack,
 * where gossip costs about ten packets. Both share other packets if they can (`packets/riders.ts`).
 *
 *   teller          members        deputies
 *   news ──────────▶ ─────────────▶           a few of the members are deputies
 *        ◀───── ack ◀──────────────
 *   news ──────────▶                          again, if only a few acks are missing
 *   closing ──────────────────────▶           when all have acknowledged, or the time is up
 *                    ◀──── the messages       to the members that the note names; without a note, to all
 *
 * What a deputy passes on is plain gossip to its receiver. The teller's list may lack members, so news counts as told
 * only where the receiver lists the same names. Any other receiver gossips it. The teller gossips it too unless all
 * have acknowledged and agreed, and sends it to each member that it lists in the next moments.
 *
 * Gossip remains the only road in a small cluster, where it is as cheap; in a burst of news, where it shares packets;
 * and beside a member that does not read news.
 */

type Context = Uses<'config' | 'counters' | 'delegates' | 'local' | 'ports' | 'table'> & {
  readonly gossip: { readonly budget: TokenBucket };
  readonly nameConflicts: { readonly holder: unknown };
  readonly prober: { readonly roundTripMs: number };
  readonly sender: PacketSender;
};

/** The pieces that share a message. */
interface Telling extends Rider {
  readonly id: number;
  readonly pieces: Piece[];
  readonly missing: Set<string>;
  deputies: readonly MemberRecord[];
  /** Null while pieces can be added. */
  encoded: Uint8Array | null;
  acknowledgedAt: number;
  isDisputed: boolean;
  isClosed: boolean;
  /** When it is sent, or closed. */
  timer: Timer | null;
  readonly startedAt: number;
}

/** From this many members on, gossip repeats each message twice as often (`retransmitLimit`). */
const MIN_MEMBERS = 10;
const DEPUTIES = 4;
/** News is sent again this often, if at most so many members have not acknowledged it. */
const RESENDS = 2;
const MAX_RESENT = 8;
/** The most tellings of this node within `RECENT_MS`. */
const MAX_TELLINGS = 16;
/** More pieces than this in a second, told or gossiped by anybody, are a burst. */
const BURST_PIECES = 32;
/** Node reads this many packets in a turn. If it sent more, the acks could overflow the socket's buffer. */
const TURN_PACKETS = 32;
/** The most bytes of a message of news besides its teller's name and its pieces, and those in front of each piece. */
const HEADER_BYTES = 24;
const PIECE_BYTES = 3;

/** Tells news to all members, and holds back the gossip of news that another member is about to tell. */
export class NewsTeller {
  readonly #context: Context;
  /** Oldest first. */
  #recent: Telling[] = [];
  readonly #undecided = new Map<string, Outcome>();
  readonly #holds = new Map<string, Timer>();
  #secondEndsAt = -Infinity;
  #piecesInSecond = 0;

  constructor(context: Context) {
    this.#context = context;
    context.table.onListed = (record) => this.#listed(record);
  }

  /** @returns false if the caller must gossip the piece */
  tell(piece: Piece): boolean {
    const { local, ports } = this.#context;
    this.cancel(piece.key);
    const recent = this.#recentTellings();
    if (!this.#fit([piece]) || !this.#isTellingBetter()) return false;
    const last = recent.at(-1);
    const isOpen = last?.encoded === null && this.#fit([...last.pieces, piece]);
    if (!isOpen && recent.length >= MAX_TELLINGS) return false;
    const telling = isOpen ? last : this.#begin();
    telling.pieces.push(piece);
    this.#undecided.set(piece.key, piece);
    const { subject = local, waitMs } = piece;
    if (subject.state === 'dead') this.#address(telling, subject);
    const send = (): void => this.#send(telling);
    if (waitMs !== undefined) telling.timer ??= ports.clock.schedule(waitMs, send);
    else {
      telling.timer?.cancel();
      telling.timer = atEndOfTurn(ports.clock, send);
    }
    return true;
  }

  /**
   * Puts off gossip, because another member is expected to tell the news. A further call does not lengthen the wait.
   *
   * @returns false if the caller must gossip now
   */
  hold(key: string, waitMs: number, gossip: () => void): boolean {
    if (!this.#holds.has(key)) {
      this.cancel(key);
      if (!this.#isTellingBetter()) return false;
      const end = (): void => {
        const outcome = this.#undecided.get(key);
        this.cancel(key);
        outcome?.gossip();
      };
      this.#holds.set(key, this.#context.ports.clock.schedule(waitMs, end));
      this.count();
    }
    this.#undecided.set(key, { gossip });
    return true;
  }

  /** Whether a member has acknowledged the piece with this key, which was told a moment ago. */
  hasHeard(member: string, key: string): boolean {
    return this.#tellingOf(key)?.missing.has(member) === false;
  }

  isHeld(key: string): boolean {
    return this.#holds.has(key);
  }

  /** Makes sure that the news with this key is not gossiped. */
  cancel(key: string): void {
    const outcome = this.#undecided.get(key);
    this.#undecided.delete(key);
    this.#holds.get(key)?.cancel();
    this.#holds.delete(key);
    outcome?.done?.();
  }

  /** Counts a piece of news from any member towards a burst. */
  count(): void {
    const now = this.#context.ports.clock.now();
    if (now >= this.#secondEndsAt) [this.#secondEndsAt, this.#piecesInSecond] = [now + 1_000, 0];
    this.#piecesInSecond += 1;
  }

  acknowledged({ from, ids, kind }: NewsMessage): void {
    for (const telling of this.#recent.filter(({ id }) => ids.includes(id))) {
      if (!telling.missing.delete(from)) continue;
      telling.acknowledgedAt = this.#context.ports.clock.now();
      // A node that has just started has no other sign that many members start with it.
      if (kind === 'differingAck') this.count();
      telling.isDisputed ||= kind === 'differingAck';
      if (telling.missing.size === 0) this.#close(telling);
    }
  }

  stop(): void {
    for (const { timer } of this.#recent.splice(0)) timer?.cancel();
    for (const key of [...this.#holds.keys()]) this.cancel(key);
    for (const { done } of this.#undecided.values()) done?.();
    this.#undecided.clear();
  }

  #tellingOf(key: string): Telling | undefined {
    return this.#recent.findLast(({ pieces }) => pieces.some((it) => it.key === key));
  }

  #isTellingBetter(): boolean {
    const { config, delegates, gossip, nameConflicts, ports, table } = this.#context;
    const { readiness } = delegates;
    if (readiness === undefined || !spreadsPromptly(config) || nameConflicts.holder !== null)
      return false;
    const isBurst = this.#piecesInSecond > BURST_PIECES && ports.clock.now() < this.#secondEndsAt;
    if (isBurst || !gossip.budget.hasCredit() || table.memberCount() < MIN_MEMBERS) return false;
    return table.peers().every(({ metadata }) => readiness.isCurrent(metadata));
  }

  #fit(pieces: readonly Piece[]): boolean {
    const { local, sender } = this.#context;
    const bytes = pieces.reduce((sum, { message }) => sum + PIECE_BYTES + message.length, 0);
    const roomBytes = sender.maxBroadcastBytes - HEADER_BYTES - utf8Length(local.name);
    return pieces.length <= MAX_NEWS_ITEMS && bytes <= roomBytes;
  }

  #recentTellings(): readonly Telling[] {
    if (this.#recent.length === 0) return this.#recent;
    const since = this.#context.ports.clock.now() - RECENT_MS;
    return (this.#recent = this.#recent.filter((it) => !it.isClosed || it.startedAt > since));
  }

  #begin(): Telling {
    const { counters, ports, sender, table } = this.#context;
    const telling: Telling = {
      id: ports.random.uint32(),
      pieces: [],
      to: new Map(),
      missing: new Set(),
      deputies: [],
      encoded: null,
      acknowledgedAt: -Infinity,
      isDisputed: false,
      isClosed: false,
      timer: null,
      startedAt: ports.clock.now(),
      message: () => (telling.encoded ??= this.#encode(telling)),
    };
    for (const record of table.peers()) this.#address(telling, record);
    this.#recent.push(telling);
    sender.riders.add(telling);
    counters.add('news.told');
    return telling;
  }

  #address({ missing, to }: Telling, { address, name }: MemberRecord): void {
    to.set(formatAddress(address), address);
    missing.add(name);
  }

  #encode(telling: Telling): Uint8Array {
    const { gossip, local, table } = this.#context;
    const { id, missing, pieces } = telling;
    for (const { message } of pieces) gossip.budget.spend(message.length * missing.size);
    const subjects = pieces.flatMap(({ subject }) => subject?.name ?? []);
    const ranked = table
      .peers()
      .map((record) => ({ record, rank: deputyRank(record.name, id) }))
      .sort((a, b) => a.rank - b.rank)
      .slice(0, DEPUTIES);
    telling.deputies = ranked.map(({ record }) => record);
    return encodeNews({
      kind: 'news',
      from: local.name,
      ids: [id],
      namesSum: namesSum(table, [local.name, ...subjects]),
      deputyRank: ranked.at(-1)?.rank ?? 0,
      messages: pieces.map(({ message }) => message),
    });
  }

  /**
   * Sends to the members that no other packet has taken the news to. The deputies come first.
   *
   * @param left - how many those were a turn ago. While other packets take the news along, it needs none of its own
   */
  #send(telling: Telling, left = Infinity): void {
    const { config, ports, prober, sender } = this.#context;
    if (telling.encoded === null) {
      telling.message();
      sender.sendRiders(telling.deputies.map(({ address }) => address));
    }
    const turn = [];
    for (const address of telling.to.values()) if (turn.push(address) === TURN_PACKETS) break;
    if (telling.to.size === left) sender.sendRiders(turn);
    const { size } = telling.to;
    const waitMs = REVIEW_SHARE * config.probe.timeoutMs + 2 * prober.roundTripMs;
    if (size > 0) telling.timer = ports.clock.afterPendingInput(() => this.#send(telling, size));
    else this.#awaitAcks(telling, waitMs, RESENDS);
  }

  /** A busy host takes long to handle a hundred packets, and copies for many late members would only add to that. */
  #awaitAcks(telling: Telling, waitMs: number, resends: number): void {
    const { config, ports, sender, table } = this.#context;
    const [{ clock }, { timeoutMs }] = [ports, config.probe];
    const review = (): void => {
      const awaited = table.peers().filter(({ name }) => telling.missing.has(name));
      const isComing = clock.now() - telling.acknowledgedAt < QUIET_SHARE * timeoutMs;
      const isBusy = isComing || 2 * awaited.length > table.memberCount();
      const leftMs = telling.startedAt + timeoutMs - clock.now();
      if (leftMs < 1 || (resends <= 0 && !isBusy)) return this.#close(telling);
      const to = awaited.map(({ address }) => address);
      if (resends > 0 && to.length <= MAX_RESENT) sender.sendParts(to, [telling.message()]);
      this.#awaitAcks(telling, Math.min(REVIEW_SHARE * timeoutMs, leftMs), resends - 1);
    };
    telling.timer = clock.schedule(waitMs, () => (telling.timer = clock.afterPendingInput(review)));
  }

  #close(telling: Telling): void {
    if (telling.isClosed) return;
    const { counters, sender } = this.#context;
    const missing = [...telling.missing];
    telling.isClosed = true;
    telling.timer?.cancel();
    sender.riders.delete(telling);
    this.#dismissDeputies(telling, missing);
    const isKnown = missing.length === 0 && !telling.isDisputed;
    if (!isKnown) counters.add('news.gossiped');
    for (const piece of telling.pieces) {
      if (this.#undecided.get(piece.key) !== piece) continue;
      this.#undecided.delete(piece.key);
      if (isKnown) piece.done?.();
      else piece.gossip();
    }
  }

  /** If a note cannot name all missing members, one deputy that has the news gets none, and so sends it to all. */
  #dismissDeputies({ deputies, id }: Telling, missing: readonly string[]): void {
    const { local, sender } = this.#context;
    const closing = { kind: 'closing', from: local.name, ids: [id] } as const;
    const note = encodeNews({ ...closing, missing });
    const fits = missing.length <= MAX_NEWS_ITEMS && note.length <= sender.maxBroadcastBytes;
    const kept = fits ? null : deputies.find(({ name }) => !missing.includes(name));
    if (kept === undefined) return;
    const to = deputies.filter((it) => it !== kept).map(({ address }) => address);
    sender.sendParts(to, [fits ? note : encodeNews(closing)]);
  }

  /** A member that was not listed when the news left may have fetched its state just before. */
  #listed(record: MemberRecord): void {
    if (record.isLocal) return;
    for (const telling of this.#recentTellings()) {
      // An accusation of the member itself is over, and may be about its predecessor.
      const pieces = telling.pieces.filter(({ subject }) => subject !== record);
      const messages = pieces.map(({ message }) => message);
      if (telling.encoded === null) this.#address(telling, record);
      else if (messages.length > 0) this.#context.sender.sendParts([record.address], messages);
    }
  }
}
