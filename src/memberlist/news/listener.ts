import type { NewsMessage } from '../../codec/index.ts';
import { crc32, encodeNews, MAX_NEWS_ITEMS, MESSAGE_TYPE } from '../../codec/index.ts';
import type { Address, Timer } from '../../runtime/index.ts';
import { formatAddress } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import { isMember } from '../members/member.ts';
import type { PacketSender } from '../packets/packet-sender.ts';
import type { Claim } from './rules.ts';
import {
  ACK_SHARE,
  COPIES,
  COPY_SHARE,
  DEPUTY_SHARE,
  deputyRank,
  namesSum,
  RECENT_MS,
} from './rules.ts';
import type { NewsTeller } from './teller.ts';

type Context = Uses<
  'allowedNetworks' | 'config' | 'counters' | 'listening' | 'local' | 'ports' | 'table' | 'wire'
> & {
  readonly claims: { toldToAll(claim: Claim): void };
  readonly sender: PacketSender;
  readonly teller: NewsTeller;
};

type Received = Required<NewsMessage>;

/** An ack that waits for a packet to its teller. */
interface Ack {
  readonly ids: number[];
  readonly timer: Timer;
  kind: 'ack' | 'differingAck';
}

/** Beyond these, news is gossiped, and other deputies must do. */
const MAX_REMEMBERED = 1_024;
const MAX_DUTIES = 64;

/** The side of the members and deputies in `teller.ts`. */
export class NewsListener {
  readonly #context: Context;
  /** When each piece was told to all, oldest first. */
  readonly #toldAt = new Map<string | number, number>();
  readonly #acks = new Map<MemberRecord, Ack>();
  /** By id: the news for which this node is a deputy, until it has sent its last copy. */
  readonly #duties = new Map<number, { readonly news: Received; readonly timer: Timer }>();

  constructor(context: Context) {
    this.#context = context;
  }

  /** @param handle - handles a message as if it had come alone */
  receive(news: Received, from: Address, handle: (message: Uint8Array) => void): void {
    const { allowedNetworks, table, teller } = this.#context;
    if (!allowedNetworks.allows(from.host)) return news.messages.forEach(handle);
    const [id = 0] = news.ids;
    if (news.kind === 'news') return this.#hear(news, id, handle);
    if (news.kind !== 'closing') return teller.acknowledged(news);
    const told = this.#duties.get(id)?.news;
    const missing = news.missing.flatMap((name) => table.get(name) ?? []);
    if (told?.from === news.from) this.#passOn(told, id, missing, COPIES);
  }

  /** Whether another member has just told this claim or user message to all, so that it needs no gossip. */
  wasTold(piece: Claim | Uint8Array): boolean {
    this.#forgetOld();
    return this.#toldAt.size > 0 && this.#toldAt.has(topicOf(piece));
  }

  stop(): void {
    for (const { timer } of [...this.#acks.values(), ...this.#duties.values()]) timer.cancel();
  }

  #hear(news: Received, id: number, handle: (message: Uint8Array) => void): void {
    const { claims, config, listening, local, ports, table, teller, wire } = this.#context;
    const pieces = news.messages.map((message) =>
      message[0] === MESSAGE_TYPE.user
        ? message.subarray(1)
        : (wire.decodePacketMessage(message) as Claim),
    );
    const told = pieces.filter((piece) => 'node' in piece);
    const isAgreed = news.namesSum === namesSum(table, [news.from, ...told.map((it) => it.node)]);
    teller.count();
    this.#forgetOld();
    if (isAgreed && this.#toldAt.size < MAX_REMEMBERED) {
      for (const topic of pieces.map(topicOf)) {
        this.#toldAt.delete(topic);
        this.#toldAt.set(topic, ports.clock.now());
      }
    }
    for (const message of news.messages) handle(message);
    if (isAgreed) for (const claim of told) claims.toldToAll(claim);
    const record = table.get(news.from);
    if (record === undefined || record.isLocal) return;
    this.#acknowledge(record, id, isAgreed);
    const isDeputy = deputyRank(local.name, id) <= news.deputyRank;
    if (!isDeputy || this.#duties.has(id) || this.#duties.size >= MAX_DUTIES) return;
    const waitMs = DEPUTY_SHARE * config.probe.timeoutMs;
    const timer = listening.schedule(waitMs, () => this.#passOn(news, id, table.peers(), 1));
    this.#duties.set(id, { news, timer });
  }

  #forgetOld(): void {
    for (const [topic, at] of this.#toldAt) {
      if (at > this.#context.ports.clock.now() - RECENT_MS) return;
      this.#toldAt.delete(topic);
    }
  }

  #acknowledge(teller: MemberRecord, id: number, isAgreed: boolean): void {
    const ack = this.#acks.get(teller) ?? this.#newAck(teller);
    if (ack.ids.length < MAX_NEWS_ITEMS) ack.ids.push(id);
    if (!isAgreed) ack.kind = 'differingAck';
    // No other packet will go to a member that has left, and its stop waits for the ack.
    if (teller.state === 'left') this.#context.sender.sendRiders([teller.address]);
  }

  #newAck(teller: MemberRecord): Ack {
    const { config, local, ports, sender } = this.#context;
    const { address } = teller;
    const waitMs = ACK_SHARE * config.probe.timeoutMs;
    const timer = ports.clock.schedule(waitMs, () => sender.sendRiders([address]));
    const ack: Ack = { ids: [], timer, kind: 'ack' };
    this.#acks.set(teller, ack);
    sender.riders.add({
      to: new Map([[formatAddress(address), address]]),
      message: () => {
        timer.cancel();
        this.#acks.delete(teller);
        return encodeNews({ kind: ack.kind, from: local.name, ids: ack.ids });
      },
    });
    return ack;
  }

  /** Does a deputy's duty, and ends it. */
  #passOn(news: Received, id: number, members: readonly MemberRecord[], copies: number): void {
    const { config, counters, listening, sender } = this.#context;
    this.#duties.get(id)?.timer.cancel();
    this.#duties.delete(id);
    const to = members.filter(({ isLocal }) => !isLocal).map(({ address }) => address);
    if (news.messages.length === 0 || to.length === 0) return;
    counters.add('news.passedOn', to.length);
    sender.sendParts(to, news.messages);
    if (copies === 1) return;
    const again = (): void => this.#passOn(news, id, members.filter(isMember), copies - 1);
    const timer = listening.schedule(COPY_SHARE * config.probe.timeoutMs, again);
    this.#duties.set(id, { news, timer });
  }
}

/** Several members declare the same death, but each accuser of a suspect counts. */
function topicOf(piece: Claim | Uint8Array): string | number {
  if (!('node' in piece)) return crc32(piece);
  const { incarnation, node, type } = piece;
  if (type === 'alive') return `${type} ${incarnation} ${piece.startId.join()} ${node}`;
  const by = type === 'suspect' || piece.from === node ? piece.from : '';
  return JSON.stringify([type, incarnation, node, by]);
}
