import type { Keyspace, StraightPacket } from '../../../../codec/index.ts';
import {
  decodeGossip,
  decodeStraightPacket,
  deputyMark,
  encodeStraightPacket,
  GOSSIP_TYPE,
  MAX_PACKET_IDS,
  NO_BYTES,
  PACKET_ID_BYTES,
  STRAIGHT_KIND,
  STRAIGHT_OVERHEAD_BYTES,
  wrapGossip,
} from '../../../../codec/index.ts';
import { utf8Length } from '../../../../runtime/index.ts';
import type { Uses } from '../../../replica/context.ts';
import { readySince } from '../../../replica/copy-state.ts';
import type { EntryLocation } from '../../../store/entry.ts';
import { networkOf } from '../../../store/keyspaces.ts';
import type { Audience, Audiences } from '../audience.ts';
import { NEW_MEMBER_MS } from '../audience.ts';
import { Deafness } from './deafness.ts';
import { Digests, WRITER } from './digests.ts';
import { Followers } from './followers.ts';
import type { RecentPacket } from './recent-packets.ts';
import { RecentPackets } from './recent-packets.ts';
import { MAX_REQUESTED, Requests } from './requests.ts';

/*
 * The way of a small, occasional write. Its writer seals one packet, and sends it straight to each holder of the
 * keyspace. Nobody acknowledges it. Each packet names the last few that its sender has seen,
 * and a member that lacks one of them asks for it (`requests.ts`). If no other member writes soon, a deputy sends all a
 * digest, which only names packets (`digests.ts`).
 *
 *   writer          deputy          member
 *   packet 7 ──────▶ ─────────────▶ (lost)
 *          ◀──────── digest: 7 ───▶             after 0.75 gossip intervals, unless another packet has named 7
 *                    ◀───────────── request: 7
 *                    packet 7 ────▶
 *
 * So a write costs each member one packet, or two if it stands alone. The naming comes by another path than the packet,
 * which covers a cut path, a member that the writer has not heard of, and a writer that dies halfway. A member that had
 * to ask is sent that writer's next ones (`followers.ts`). Two cases need links: a writer
 * whose packets nobody names, and a member that no packet reaches (`deafness.ts`).
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'counters'
  | 'life'
  | 'localName'
  | 'membership'
  | 'networks'
  | 'nodes'
  | 'options'
  | 'pacer'
  | 'random'
>;

/** Returns to the router the writes of a packet that nobody has named. */
export type OnUnheard = (writes: readonly EntryLocation[]) => void;

/** The queries with which a flush is about to ask the members for their checksums (`flush/first-polls.ts`). */
export interface Polls {
  readonly keyspaces: readonly Keyspace[];
  /** Whether it waits for all members. It then finds any loss itself, so that no digest is needed. */
  readonly isForAll: boolean;
}

/** How many earlier packets one with writes names: usually, and while packets are being lost. */
const NAMED = 3;
const NAMED_UNDER_LOSS = 8;

/** Under loss, a packet is named so often that only this share of the members misses it all, and at least twice. */
const MISSED_SHARE = 0.000_1;

/** The most namings, as a multiple of `retransmitMult`. At 30 % loss, one member in 4,500 misses them all. */
const NAMINGS_UNDER_LOSS = 1.5;

/** Packets count as being lost for this long after a request. */
const LOSSY_MS = 30_000;

/** A packet is sent on request at most this often for each member, so that no request is answered without end. */
const ANSWERS_PER_MEMBER = 4;

/** Among more peers than this, a member does not name what it had to ask for: too many would, all at once. */
const MAX_CHAIN = 16;

const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

/** 30 bits, which V8 keeps without an allocation. */
const ID_MASK = 0x3fff_ffff;

/** No larger message is kept. Only a stream, or a path with jumbo frames, can bring one. */
const MAX_KEPT_BYTES = 9_000;

/** Sends and receives straight packets. */
export class StraightPackets {
  readonly deafness: Deafness;
  readonly followers: Followers;
  readonly #state: Context;
  readonly #audiences: Audiences;
  readonly #recent: RecentPackets;
  readonly #digests: Digests;
  readonly #requests: Requests;
  readonly #ownMark: number;
  /** The audiences of which nobody has named one of our packets in the end, and none since. */
  readonly #unheard = new WeakSet<Audience>();
  #lossAt = -Infinity;
  /** It starts at random. If two writers use one id at a time, only the mending of those packets suffers. */
  #lastId: number;
  #deputyTurn: number;

  constructor(state: Context, audiences: Audiences, onUnheard: OnUnheard) {
    this.#state = state;
    this.#audiences = audiences;
    this.#lastId = state.random.uint32() & ID_MASK;
    this.#deputyTurn = state.random.uint32() >>> 16;
    this.#ownMark = deputyMark(state.localName);
    this.deafness = new Deafness(state);
    this.followers = new Followers(state, (member, kind, writer) => {
      const from = state.localName;
      this.#post([member], encodeStraightPacket({ kind: STRAIGHT_KIND[kind], from, writer }));
    });
    this.#recent = new RecentPackets(state);
    this.#requests = new Requests(state, audiences, (...request) => this.#request(...request));
    this.#digests = new Digests(state, {
      wantedCount: () => this.#wantedCount(),
      send: (...digest) => this.#sendDigest(...digest),
      unheard: ({ keyspace }, writes) => {
        if (!this.#holds(keyspace)) return;
        this.#unheard.add(audiences.of(keyspace));
        onUnheard(writes);
      },
    });
  }

  /** Whether packets have lately been lost. */
  get isLossy(): boolean {
    return this.#state.clock.now() - this.#lossAt < LOSSY_MS;
  }

  noteLoss(): void {
    this.#lossAt = this.#state.clock.now();
  }

  /** Whether our packets probably get nowhere. */
  isUnheard(audience: Audience): boolean {
    return this.#unheard.has(audience) || this.deafness.isRecent;
  }

  /** The room for writes in one packet. */
  roomBytes(keyspace: Keyspace): number {
    return this.#roomAfterTexts(keyspace) - PACKET_ID_BYTES;
  }

  /** Sends one packet to all. @param locations - the keys of its writes */
  send(
    audience: Audience,
    writes: Uint8Array,
    locations: readonly EntryLocation[],
    polls: Polls | null,
  ): void {
    const { counters, localName, membership } = this.#state;
    const { keyspace, peers } = audience;
    const id = (this.#lastId = (this.#lastId + 1) & ID_MASK);
    const fitting = Math.floor((this.roomBytes(keyspace) - writes.length) / PACKET_ID_BYTES);
    const count = Math.min(fitting, this.isLossy ? NAMED_UNDER_LOSS : NAMED);
    const ids = [id, ...this.#recent.latestIds(keyspace, count)];
    const deputies = polls?.isForAll === true ? [] : this.#chooseDeputies(peers);
    const message = this.#encode(STRAIGHT_KIND.writes, keyspace, ids, deputies, writes);
    // The deputies come first, in case this process ends halfway.
    const members = deputies.concat(peers.filter((name) => !deputies.includes(name)));
    this.#postWrites(members, message, polls !== null);
    counters.add('tables.sent.events', locations.length * peers.length);
    this.#heardNamedBeside({ from: localName, ids, keyspace });
    const body = decodeGossip(message).data;
    const packet = this.#recent.add({ id, keyspace, writer: localName, body }, false);
    // While our packets are unheard, the router puts these writes on links too.
    if (deputies.length === 0 || this.isUnheard(audience)) return;
    const roundTripMs = Math.max(...deputies.map((name) => membership.pings.roundTripMsTo(name)));
    this.#digests.take(packet, WRITER, { roundTripMs, writes: locations });
  }

  /** Handles the body of a message. @returns the writes in it @throws CodecError for invalid input */
  receive(body: Uint8Array): Uint8Array {
    const message = decodeStraightPacket(body);
    const { from, kind } = message;
    if (from === this.#state.localName) return NO_BYTES;
    if (kind === STRAIGHT_KIND.follow) this.followers.add(message.writer, from);
    else if (kind === STRAIGHT_KIND.unfollow) this.followers.remove(message.writer, from);
    else if (!this.#holds(message.keyspace)) return message.writes;
    else if (kind === STRAIGHT_KIND.writes) this.#receiveWrites(message, body);
    else if (kind === STRAIGHT_KIND.digest) this.#receiveDigest(message);
    else if (kind === STRAIGHT_KIND.request) this.#answer(message);
    return message.writes;
  }

  stop(): void {
    this.#digests.stop();
    this.#recent.clear();
  }

  #receiveWrites(message: StraightPacket, body: Uint8Array): void {
    const { from, ids, keyspace } = message;
    const id = ids[0];
    if (id === undefined || body.length > MAX_KEPT_BYTES) return;
    if (this.#recent.get(id) !== undefined) return this.followers.arrived(from, true);
    const source = this.#requests.arrived(keyspace, id);
    const packet = this.#recent.add({ id, keyspace, writer: from, body }, source !== undefined);
    const followers = this.followers.of(from);
    if (followers !== undefined) this.#passOn(packet, followers);
    this.#serveIfDeputy(message, packet, false);
    this.#heardNamedBeside(message);
    if (source === undefined) return this.followers.arrived(from, false);
    if (!this.isLossy) return;
    this.followers.follow(from, source);
    // Members that only this node reaches may lack it too. Among nodes that forget it soon, that could go on for ever.
    if (this.#audiences.of(keyspace).peers.length <= MAX_CHAIN && !this.#recent.isCrowded)
      this.#digests.take(packet, 0);
  }

  #passOn({ body, keyspace }: RecentPacket, followers: readonly string[]): void {
    const { counters, pacer } = this.#state;
    const { peers } = this.#audiences.of(keyspace);
    const members = followers.filter((name) => peers.includes(name));
    if (members.length === 0 || !pacer.hasSpareCredit() || !pacer.hasRoomFor(members)) return;
    counters.add('tables.sent.detours', members.length);
    this.#postWrites(members, wrapGossip(GOSSIP_TYPE.straight, body));
  }

  /** Handles the digest in a packet with writes. */
  #heardNamedBeside({
    from,
    ids,
    keyspace,
  }: Pick<StraightPacket, 'from' | 'ids' | 'keyspace'>): void {
    for (let at = 1; at < ids.length; at += 1) {
      const packet = this.#heardNamed(ids[at] as number, from, keyspace);
      if (packet?.writer === from) this.#digests.namedByWriter(packet);
    }
  }

  #receiveDigest(message: StraightPacket): void {
    for (const id of message.ids) {
      const packet = this.#heardNamed(id, message.from, message.keyspace);
      if (packet?.writer === message.from) this.#serveIfDeputy(message, packet, true);
    }
  }

  #serveIfDeputy(message: StraightPacket, packet: RecentPacket, isOverdue: boolean): void {
    const { deputies, from } = message;
    const isFirst = (deputies & 0xffff) === this.#ownMark;
    if (!isFirst && deputies >>> 16 !== this.#ownMark) return;
    const roundTripMs = this.#state.membership.pings.roundTripMsTo(from);
    // Just after a member has arrived, the writer may not know them all.
    const isUrgent = isOverdue || this.#hasNewMember(packet.keyspace);
    this.#digests.take(packet, isFirst ? 0 : 1, { roundTripMs, isUrgent });
  }

  /** @returns the named packet, if this node has it */
  #heardNamed(id: number, namer: string, keyspace: Keyspace): RecentPacket | undefined {
    const packet = this.#recent.get(id);
    if (packet === undefined) this.#requests.add(keyspace, id, namer);
    else if (packet.writer !== namer) {
      this.#digests.named(packet);
      if (packet.writer === this.#state.localName)
        this.#unheard.delete(this.#audiences.of(keyspace));
    }
    return packet;
  }

  #request(member: string, keyspace: Keyspace, ids: readonly number[]): void {
    if (!this.#holds(keyspace)) return;
    if (!this.#hasNewMember(keyspace)) this.noteLoss();
    this.#state.counters.add('tables.sent.requests');
    this.#post([member], this.#encode(STRAIGHT_KIND.request, keyspace, ids));
  }

  /** Sends the packets that a holder of their keyspace asks for. Others may lack them too, so they are named again. */
  #answer({ from, ids, keyspace }: StraightPacket): void {
    const { counters, pacer } = this.#state;
    const { peers } = this.#audiences.of(keyspace);
    if (!peers.includes(from)) return;
    if (!this.#hasNewMember(keyspace)) this.noteLoss();
    for (const id of new Set(ids.slice(0, MAX_REQUESTED))) {
      const packet = this.#recent.get(id);
      if (packet?.keyspace !== keyspace) continue;
      if (packet.answerCount >= ANSWERS_PER_MEMBER * peers.length) continue;
      if (!pacer.hasSpareCredit() || !pacer.hasRoomFor([from])) return;
      this.#recent.countAnswer(packet);
      counters.add('tables.sent.answers');
      this.#postWrites([from], wrapGossip(GOSSIP_TYPE.straight, packet.body));
      const isOwn = packet.writer === this.#state.localName;
      if (!isOwn && packet.namedCount < this.#wantedCount()) this.#digests.take(packet, 1);
    }
  }

  #sendDigest(
    keyspace: Keyspace,
    due: readonly number[],
    appoints: boolean,
  ): readonly number[] | null {
    const { counters, pacer } = this.#state;
    // Nobody would name our packets to us after a leave, and the leave confirms its writes itself.
    if (!this.#holds(keyspace)) return due;
    const { peers } = this.#audiences.of(keyspace);
    if (!pacer.hasCredit() || !pacer.hasRoomFor(peers)) return null;
    const fitting = Math.floor(this.#roomAfterTexts(keyspace) / PACKET_ID_BYTES);
    const count = Math.min(fitting, MAX_PACKET_IDS);
    // It also names the other recent packets, which spares their deputies a digest.
    const ids = [...new Set([...due, ...this.#recent.latestIds(keyspace, count)])].slice(0, count);
    const deputies = appoints ? this.#chooseDeputies(peers) : [];
    counters.add('tables.sent.digests', peers.length);
    this.#post(peers, this.#encode(STRAIGHT_KIND.digest, keyspace, ids, deputies));
    return ids;
  }

  /**
   * Two members, if possible no suspects. Steps of the golden ratio reach all of a few members sooner than chance would,
   * and scatter among many, whose neighbours by name often share a fate.
   */
  #chooseDeputies(peers: readonly string[]): string[] {
    const turn = (this.#deputyTurn += 2);
    const at = (step: number): number =>
      Math.floor((((turn + step) * GOLDEN_RATIO) % 1) * peers.length);
    const drawn = [...new Set([0, 1, 2, 3].flatMap((step) => peers[at(step)] ?? []))];
    const sound = drawn.filter((name) => !this.#state.membership.isSuspect(name));
    return (sound.length > 0 ? sound : drawn).slice(0, 2);
  }

  #wantedCount(): number {
    if (!this.isLossy) return 1;
    const needed = Math.ceil(Math.log(MISSED_SHARE) / Math.log(this.#recent.lostShare)) - 1;
    const most = Math.ceil(NAMINGS_UNDER_LOSS * this.#state.options.retransmitMult);
    return Math.min(Math.max(2, needed), most);
  }

  /** It may be this node. A new member asks for the packets from before its join, which is no sign of loss. */
  #hasNewMember(keyspace: Keyspace): boolean {
    const { attachments, clock } = this.#state;
    const { grewAt, network } = this.#audiences.of(keyspace);
    const { copy, isSynced = false } = attachments.held(network) ?? {};
    return (
      !isSynced || clock.now() - Math.max(grewAt, readySince(copy) ?? -Infinity) < NEW_MEMBER_MS
    );
  }

  #holds(keyspace: Keyspace): boolean {
    return this.#state.attachments.held(networkOf(keyspace)) !== undefined;
  }

  #roomAfterTexts(keyspace: Keyspace): number {
    const { localName, membership } = this.#state;
    const textBytes = utf8Length(localName) + utf8Length(keyspace);
    return membership.sender.packetRoomBytes - STRAIGHT_OVERHEAD_BYTES - textBytes;
  }

  #encode(
    kind: number,
    keyspace: Keyspace,
    ids: readonly number[],
    appointed: readonly string[] = [],
    writes: Uint8Array = NO_BYTES,
  ): Uint8Array {
    const [first = 0, second = 0] = appointed.map(deputyMark);
    const deputies = first | (second << 16);
    const from = this.#state.localName;
    return encodeStraightPacket({ kind, from, keyspace, ids, deputies, writes });
  }

  #postWrites(members: readonly string[], message: Uint8Array, mayRide = false): void {
    const { counters } = this.#state;
    this.#post(members, message, mayRide);
    counters.add('tables.sent.packets', members.length);
    counters.add('tables.sent.bytes', message.length * members.length);
  }

  #post(members: readonly string[], message: Uint8Array, mayRide = false): void {
    const { membership, pacer } = this.#state;
    membership.sender.sendToMembers(members, message, false, mayRide);
    for (const member of members) pacer.notePacket(member);
    pacer.spend(message.length * members.length);
  }
}
