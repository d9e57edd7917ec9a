import type { Comparison } from '../../../codec/index.ts';
import {
  encodeComparison,
  encodeCompoundMessage,
  GOSSIP_TYPE,
  wrapGossip,
} from '../../../codec/index.ts';
import type { Address } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { distanceMs } from '../../replica/peers/distance.ts';

type Context = Uses<'counters' | 'localName' | 'membership'>;

/**
 * How a comparison message travels. An answer goes the same way as its request, because the path may be dropping all
 * packets.
 */
export type Route = 'packets' | 'stream';

/**
 * A request to compare checksums. It may go to several peers, and may be repeated. It has no timeout, so the caller
 * must cancel it.
 */
export interface Request {
  /**
   * Sends the request to a peer. With `settled`, the peer sends the entries up to that Lamport time that our lists
   * lack. Without it, the request is a check: the peer only compares the checksums, and an answer without keyspaces
   * means that they match.
   *
   * @returns whether it went by packet
   */
  send(peer: string, keyspaces: Comparison['keyspaces'], settled?: number): boolean;
  /**
   * Sends some table events and a check in one message, so that the peer compares the checksums after it has applied
   * the events.
   *
   * @param done - called when the message has been sent, or has failed
   */
  sendBehind(
    peer: string,
    events: readonly Uint8Array[],
    keyspaces: Comparison['keyspaces'],
    done?: () => void,
  ): void;
  /** Like `sendBehind`, for a message that fits a packet. The peers share its encoding and its seal. */
  sendToAll(
    peers: readonly string[],
    events: readonly Uint8Array[],
    keyspaces: Comparison['keyspaces'],
  ): void;
  /**
   * Asks for the version vectors of each keyspace whose checksum matches. The peer answers only if at least one
   * checksum matches.
   */
  askForVectors(peer: string, keyspaces: Comparison['keyspaces']): void;
  cancel(): void;
}

type OnAnswer = (answer: Comparison) => void;

/** Encodes a comparison message from this node. Omitted fields are empty. */
export function comparisonBytes(state: Context, fields: Partial<Comparison>): Uint8Array {
  const empty = { node: state.localName, isAnswer: false, number: 0, settled: 0, keyspaces: [] };
  return wrapGossip(GOSSIP_TYPE.comparison, encodeComparison({ ...empty, ...fields }));
}

/** The fields with which a request names itself and this process. */
export function requestHead(
  { localName, membership }: Context,
  number: number,
): Pick<Comparison, 'number' | 'process'> {
  return { number, process: membership.identity.processOf(localName) };
}

/** The fields with which an answer names its request, the process that asked, and this one. */
export function answerHead(state: Context, request: Comparison): Partial<Comparison> {
  return { ...requestHead(state, request.number), isAnswer: true, asker: request.process ?? 0 };
}

/** The table events that precede a comparison in the same message, and the callbacks for sending that message. */
export interface Piggyback {
  readonly events: readonly Uint8Array[];
  /** Called when the message has been sent, or has failed. */
  readonly done: (error: Error | null, route: Route) => void;
  /** Sends the message if it needs a stream. By default it gets a connection of its own at once. */
  readonly sendStream?: (bytes: Uint8Array, done: (error: Error | null) => void) => void;
}

export const NO_PIGGYBACK: Piggyback = { events: [], done: () => undefined };

/** Sends a comparison message, by stream if it exceeds a packet. @returns whether it went by packet */
export function sendComparison(
  state: Context,
  peer: string | Address,
  route: Route,
  fields: Partial<Comparison>,
  { events, done, sendStream }: Piggyback = NO_PIGGYBACK,
): boolean {
  const { counters, membership } = state;
  const bytes = behind(events, comparisonBytes(state, fields));
  counters.add('tables.comparisons.bytes', bytes.length);
  const fitsPacket = bytes.length <= membership.sender.packetRoomBytes;
  const isPacket = route === 'packets' && fitsPacket && typeof peer === 'string';
  if (isPacket) {
    membership.sender.sendToMembers([peer], bytes);
    done(null, 'packets');
  } else if (sendStream !== undefined) sendStream(bytes, (error) => done(error, 'stream'));
  else membership.sendStream(peer, bytes, (error) => done(error, 'stream'));
  return isPacket;
}

function behind(events: readonly Uint8Array[], comparison: Uint8Array): Uint8Array {
  return events.length === 0 ? comparison : encodeCompoundMessage([...events, comparison]);
}

/** Sends comparison requests and matches the answers to them. */
export class ComparisonClient {
  /**
   * How requests travel. It is `stream` while no probe acks with checksums arrive, because packets may then be blocked.
   */
  route: Route = 'packets';
  readonly #state: Context;
  /** The open requests, by number. */
  readonly #pending = new Map<
    number,
    { readonly asked: Set<string>; readonly onAnswer: OnAnswer }
  >();
  /** It starts at random, for the answers that name no process: see {@link answered}. */
  #number: number;

  constructor(state: Context & Uses<'random'>) {
    this.#state = state;
    this.#number = state.random.uint32();
  }

  /** Creates a request, and sends nothing yet. @param routeTo - chooses the route to each peer, in place of `route` */
  open(onAnswer: OnAnswer, routeTo?: (peer: string) => Route): Request {
    const number = (this.#number = (this.#number + 1) >>> 0);
    const asked = new Set<string>();
    this.#pending.set(number, { asked, onAnswer });
    const ask = (peer: string, fields: Partial<Comparison>, piggyback?: Piggyback): boolean => {
      asked.add(peer);
      const request = { ...requestHead(this.#state, number), ...fields };
      return sendComparison(this.#state, peer, routeTo?.(peer) ?? this.route, request, piggyback);
    };
    return {
      send: (peer, keyspaces, settled = 0) => ask(peer, { settled, keyspaces }),
      sendBehind: (peer, events, keyspaces, done = () => undefined) =>
        void ask(peer, { keyspaces }, { events, done }),
      sendToAll: (peers, events, keyspaces) => {
        const state = this.#state;
        const bytes = behind(
          events,
          comparisonBytes(state, { ...requestHead(state, number), keyspaces }),
        );
        for (const peer of peers) asked.add(peer);
        state.counters.add('tables.comparisons.bytes', peers.length * bytes.length);
        state.membership.sender.sendToMembers(peers, bytes);
      },
      askForVectors: (peer, keyspaces) => void ask(peer, { keyspaces, wantsMemory: true }),
      cancel: () => this.#pending.delete(number),
    };
  }

  /** How long to wait for a peer's answer in a packet, if `localMs` is enough on a local network. */
  answerMs(peer: string, localMs: number): number {
    return localMs + distanceMs(this.#state, peer);
  }

  /**
   * Asks a peer to start a repair with us, because we probably hold entries that it lacks.
   *
   * @param settled - given only when this node is about to leave: the Lamport time up to which the peer should fetch
   * our entries
   */
  invite(peer: string, settled = 0): void {
    sendComparison(this.#state, peer, this.route, { settled });
  }

  /**
   * Handles an answer. A packet can outlive its sender and its addressee, and a successor can have their name. So the
   * answer counts only if this process has asked, the request is open, and the process that answers is the one that we
   * list. Members on the memberlist wire name no processes.
   */
  answered(answer: Comparison): void {
    const { localName, membership } = this.#state;
    const isListed = (member: string, process: number | undefined): boolean =>
      process === undefined || process === membership.identity.processOf(member);
    if (!isListed(localName, answer.asker) || !isListed(answer.node, answer.process)) return;
    const pending = this.#pending.get(answer.number);
    if (pending?.asked.has(answer.node) === true) pending.onAnswer(answer);
  }
}
