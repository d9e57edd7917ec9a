import type { WireTime } from '../../../../src/codec/index.ts';
import {
  decodeGossip,
  decodeJoinNote,
  encodeJoinItem,
  JOIN_NOTE,
  LANE,
  laneId,
} from '../../../../src/codec/index.ts';
import type { Links } from '../../../../src/networkdb/links/links.ts';
import type { Task } from '../../../../src/networkdb/replication/flush/confirmations.ts';
import { FlusherSide } from '../../../../src/networkdb/replication/flush/join-barrier/flusher.ts';
import { IdleMember } from './idle-member.ts';

type Note = keyof typeof JOIN_NOTE;

const nameOf = (note: number | undefined): string | undefined =>
  Object.entries(JOIN_NOTE).find(([, value]) => value === note)?.[0];

/** One member's side of the agreement between flushes and joins. The test plays the peers, links and confirmations. */
export class ScriptedJoins extends IdleMember {
  readonly joinBarrier: FlusherSide;
  /** The members to which no link can be opened. */
  readonly unlinked: Set<string> = new Set();
  /** The running confirmations, each with its outcomes. */
  readonly confirming: Map<Task, Map<string, 'holds'>> = new Map();
  /** Called when running flushes are to decide again whether they are done. */
  onReconsider: () => void = () => undefined;
  #lane!: Parameters<Links['handle']>[1];
  readonly #sent: string[] = [];

  /** @param peers - members that are on the network from the start */
  constructor(...peers: string[]) {
    super();
    for (const name of peers) this.add(name);
    const { state } = this.engine;
    const sendToMembers = (members: readonly string[], message: Uint8Array): void => {
      const { note } = decodeJoinNote(decodeGossip(message).data);
      for (const member of members) this.#sent.push(`${nameOf(note)} to ${member} by packet`);
    };
    Object.assign(state.membership.sender, { sendToMembers });
    const links = {
      handle: (_kind: number, lane: Parameters<Links['handle']>[1]) => (this.#lane = lane),
      isUsable: (member: string) => !this.unlinked.has(member),
      send: (member: string, _lane: unknown, [item]: Uint8Array[]) =>
        this.#sent.push(`${nameOf(item?.[0])} to ${member} by link`),
    };
    const confirmations = {
      avoidsDials: () => false,
      reconsider: () => this.onReconsider(),
      create: (task: Task) => {
        const outcomes = new Map<string, 'holds'>();
        const start = (): unknown => this.confirming.set(task, outcomes);
        const stop = (): unknown => this.confirming.delete(task);
        return { outcomes, start, stop, hasExpiredAt: () => false };
      },
    };
    this.joinBarrier = new FlusherSide(state, links as never, confirmations as never);
    state.replica.onHolder = (network, name) => this.joinBarrier.holderAdded(network, name);
  }

  /** The notes that were sent since the last call. */
  sent(): string[] {
    return this.#sent.splice(0);
  }

  byLink(from: string, note: Note, network = 'prod', time?: number): void {
    const item = encodeJoinItem(JOIN_NOTE[note], time);
    this.#lane.receive(from, laneId(LANE.joins, network), item, null);
  }

  byPacket(node: string, note: Note, time: WireTime = 1, network = 'prod'): void {
    this.joinBarrier.packetArrived({ network, node, note: JOIN_NOTE[note], time });
  }

  resetLink(member: string): void {
    this.#lane.reset?.(member, false);
  }

  /** Gives each running confirmation a round, in which `holder` confirms the writes. */
  round(holder?: string): void {
    for (const [task, outcomes] of [...this.confirming]) {
      if (holder !== undefined && task.members().includes(holder)) outcomes.set(holder, 'holds');
      task.onProgress();
    }
  }
}
