import type { JoinNote } from '../../../codec/index.ts';
import {
  encodeCompoundMessage,
  encodeJoinNote,
  GOSSIP_TYPE,
  JOIN_NOTE,
  wrapGossip,
} from '../../../codec/index.ts';
import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { distanceMs } from '../../replica/peers/distance.ts';
import { attachmentMessage } from '../spread/gossip/cluster-gossip.ts';

/*
 * A joiner may not have heard yet that a node is on its network, or keeps the entries. So it asks the other nodes by
 * packet. The question carries its own attachment, and the answer that of the node, if it has one. A leaver adds some
 * members, because it may just have handed its entries to one of them. If the network has few, any node adds those that
 * hold its lasting entries, because the joiner may have missed that news, and they may be silent by now.
 *
 * Only an answer counts. A node that gives none is asked again, and then dialled (`join-sync.ts`).
 */

type Context = Uses<'attachments' | 'clock' | 'joinPackets' | 'life' | 'localName' | 'membership'>;

/** The wait for an answer on a local network. */
const ANSWER_MS = 75;
const TRIES = 2;
const MAX_NAMED = 3;

interface Poll {
  /** The Lamport time of the join. */
  readonly time: number;
  readonly unanswered: Set<string>;
  readonly done: (unanswered: readonly string[]) => void;
  timer?: Timer;
}

/** Asks other nodes whether they are on a network, and answers their questions. */
export class PresencePolls {
  readonly #state: Context;
  readonly #onAsked: (network: string) => void;
  readonly #polls = new Map<string, Poll>();

  /** @param onAsked - called before a question about a network is answered */
  constructor(state: Context, onAsked: (network: string) => void) {
    this.#state = state;
    this.#onAsked = onAsked;
  }

  /** @param done - called when all nodes have answered or the time is up, and never from within this call */
  ask(network: string, nodes: readonly string[], done: Poll['done']): void {
    const earlier = this.#polls.get(network);
    if (earlier !== undefined) this.#end(network, earlier);
    const time = this.#state.attachments.own(network)?.joinTime ?? 0;
    const poll: Poll = { time, unanswered: new Set(nodes), done };
    this.#polls.set(network, poll);
    this.#round(network, poll, 1);
  }

  /** Handles a note that came in a packet, after the attachments in front of it. @returns whether it was one of a poll */
  packetArrived({ network, node, note, time }: JoinNote): boolean {
    if (note === JOIN_NOTE.presenceQuestion) this.#answer(network, node, time);
    else if (note === JOIN_NOTE.presenceAnswer) {
      const poll = this.#polls.get(network);
      if (poll?.time === time && poll.unanswered.delete(node) && poll.unanswered.size === 0)
        this.#end(network, poll);
    } else return false;
    return true;
  }

  #round(network: string, poll: Poll, count: number): void {
    const { clock, life, localName: node } = this.#state;
    const nodes = [...poll.unanswered];
    const note = { network, node, note: JOIN_NOTE.presenceQuestion, time: poll.time };
    this.#send(nodes, [node], note);
    const waitMs = ANSWER_MS + Math.max(...nodes.map((it) => distanceMs(this.#state, it)));
    poll.timer = life.after(waitMs, () => {
      // After a stall of this process, the answers may be waiting in the socket.
      clock.afterPendingInput(() => {
        if (this.#polls.get(network) !== poll || life.isClosed) return;
        if (count < TRIES) this.#round(network, poll, count + 1);
        else this.#end(network, poll);
      });
    });
  }

  #end(network: string, poll: Poll): void {
    poll.timer?.cancel();
    this.#polls.delete(network);
    poll.done([...poll.unanswered]);
  }

  #answer(network: string, asker: string, time: JoinNote['time']): void {
    const { attachments, localName: node } = this.#state;
    this.#onAsked(network);
    const members =
      attachments.own(network) && !attachments.joined(network) ? attachments.holders(network) : [];
    const holders = (
      attachments.holderCount(network) > MAX_NAMED ? [] : [...attachments.peers()]
    ).filter((it) => attachments.peer(it, network)?.holdsLasting === true);
    const named = [...new Set([...members, ...holders])]
      .filter((it) => it !== asker)
      .slice(0, MAX_NAMED);
    this.#send([asker], [...named, node], { network, node, note: JOIN_NOTE.presenceAnswer, time });
  }

  /** Sends a note in one packet with the attachments of some nodes, so that neither arrives without the other. */
  #send(to: readonly string[], about: readonly string[], note: JoinNote): void {
    const parts = about.flatMap((it) => attachmentMessage(this.#state, it, note.network) ?? []);
    const last = wrapGossip(GOSSIP_TYPE.joinNote, encodeJoinNote(note));
    const { joinPackets, membership } = this.#state;
    const compound = (): Uint8Array => encodeCompoundMessage([...parts, last]);
    while (parts.length > 1 && compound().length > membership.sender.packetRoomBytes) parts.shift();
    joinPackets.send(to, parts.length === 0 ? last : compound());
  }
}
