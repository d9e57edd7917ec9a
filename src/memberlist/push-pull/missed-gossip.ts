import type { Uses } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import type { PushPull } from './push-pull.ts';

/*
 * Gossip ends after a few rounds, so a member that loses its packets for a moment can miss a drain, new tags or a
 * death. The next periodic push/pull may be half a minute away, and until then keys have two owners, or none.
 *
 * So each ack carries a short checksum of what a push/pull compares. News that is still spreading makes one ack differ.
 * If two in a row differ while our own checksum stays the same, we compare at once with the sender of the second.
 */

type Context = Uses<'delegates' | 'local' | 'table'> & {
  readonly pushPull: Pick<PushPull, 'compareWith'>;
};

/** Notices in the acks to probes that this node has missed gossip. */
export class MissedGossip {
  readonly #context: Context;
  readonly #recordsSum: Uint8Array;
  /** Each half of the checksum is followed by itself, so that constant changes of one do not hide the other. */
  readonly #ofRecords = new Differences();
  readonly #ofState = new Differences();

  constructor(context: Context) {
    this.#context = context;
    this.#recordsSum = new Uint8Array(context.table.recordsSum.buffer);
  }

  /** 16 bits for the member records, and 16 for the state of the tables' layer. Both sums are at hand. */
  get sum(): number {
    const { delegates } = this.#context;
    const state = delegates.readiness && delegates.user?.stateSum?.();
    return folded(this.#recordsSum) * 0x1_0000 + folded(state ?? []);
  }

  /** Handles the checksum in a member's ack. */
  heard(member: MemberRecord, theirs: number): void {
    if (this.#context.local.state === 'left') return;
    const ours = this.sum;
    const lacksRecords = this.#ofRecords.note(ours >>> 16, theirs >>> 16);
    const lacksState = this.#ofState.note(ours & 0xffff, theirs & 0xffff);
    if (lacksRecords || lacksState) this.#context.pushPull.compareWith(member);
  }
}

/** Counts the acks in a row that differ from an unchanged checksum. */
class Differences {
  #ours = -1;
  #count = 0;

  /** @returns whether to compare: at the 2nd, 4th, 8th and so on, because some differences cannot be mended */
  note(ours: number, theirs: number): boolean {
    if (ours !== this.#ours) [this.#ours, this.#count] = [ours, 0];
    this.#count = ours === theirs ? 0 : this.#count + 1;
    return this.#count > 1 && Number.isInteger(Math.log2(this.#count));
  }
}

function folded(bytes: ArrayLike<number>): number {
  let sum = 0;
  for (let at = 0; at < bytes.length; at += 1) sum = (257 * sum + (bytes[at] as number)) % 65_521;
  return sum;
}
