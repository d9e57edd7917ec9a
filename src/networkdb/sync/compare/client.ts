import type { ComparedSpace, Comparison } from '../../../codec/index.ts';
import { encodeComparison, GOSSIP_TYPE, wrapGossip } from '../../../codec/index.ts';
import type { TableState } from '../../engine/table-state.ts';

/** An answer uses the request's transport, because the path may be dropping all packets. */
export type Route = 'packets' | 'stream';

/** A request that awaits its answer. */
export interface Request {
  /** Sends it again if it went by packet. */
  resend(): void;
  cancel(): void;
}

type OnAnswer = (answer: Comparison) => void;

/** Encodes a comparison message from this node. Omitted fields are empty. */
export function comparisonBytes(state: TableState, fields: Partial<Comparison>): Uint8Array {
  const empty = { node: state.localName, isAnswer: false, number: 0, settled: 0, spaces: [] };
  return wrapGossip(GOSSIP_TYPE.comparison, encodeComparison({ ...empty, ...fields }));
}

/** Sends a comparison message, by stream if it exceeds a packet. @returns whether it went by packet */
export function sendComparison(
  state: TableState,
  peer: string,
  route: Route,
  fields: Partial<Comparison>,
): boolean {
  const { counters, membership } = state;
  const bytes = comparisonBytes(state, fields);
  counters.add('tables.comparisons.bytes', bytes.length);
  const isPacket = route === 'packets' && bytes.length <= membership.sender.packetRoomBytes;
  if (isPacket) membership.sender.sendToMembers([peer], bytes);
  else membership.sendStream(peer, bytes, () => undefined);
  return isPacket;
}

/** Sends comparison requests and matches the answers to them. */
export class ComparisonClient {
  /** `stream` while acks bring no sums. */
  route: Route = 'packets';
  readonly #state: TableState;
  /** By request number. */
  readonly #pending = new Map<number, { readonly peer: string; readonly onAnswer: OnAnswer }>();
  #number = 0;

  constructor(state: TableState) {
    this.#state = state;
  }

  /** Sends a request. It has no timeout, so the caller must cancel it if no answer comes. */
  ask(peer: string, fields: Pick<Comparison, 'settled' | 'spaces'>, onAnswer: OnAnswer): Request {
    const number = (this.#number = (this.#number + 1) >>> 0);
    this.#pending.set(number, { peer, onAnswer });
    const send = (): boolean =>
      sendComparison(this.#state, peer, this.route, { ...fields, number });
    const isPacket = send();
    return {
      resend: () => {
        if (isPacket && this.#pending.has(number)) send();
      },
      cancel: () => this.#pending.delete(number),
    };
  }

  /** Asks a member whether its sums match ours in some ranges of one network. Transfers no entries. */
  verify(
    peer: string,
    spaces: readonly ComparedSpace[],
    done: (isMatch: boolean) => void,
  ): Request {
    return this.ask(peer, { settled: 0, spaces }, (answer) => done(answer.spaces.length === 0));
  }

  /** Invites a peer to compare with us, because we probably hold entries that it lacks. */
  invite(peer: string): void {
    sendComparison(this.#state, peer, this.route, {});
  }

  /** Handles an answer. Ignores one that no request awaits. */
  answered(answer: Comparison): void {
    const pending = this.#pending.get(answer.number);
    if (pending?.peer !== answer.node) return;
    this.#pending.delete(answer.number);
    pending.onAnswer(answer);
  }
}
