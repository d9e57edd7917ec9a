import type { SavedCopy } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import { markOf, wasReady } from '../../replica/copy-state.ts';
import type { Attachment, OwnAttachment } from '../../replica/peers/attachments.ts';
import { APART, apart } from '../../replica/peers/machines.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import { startOfClocks } from '../../store/clocks.ts';
import { dateOfTime } from '../../store/table-clock.ts';
import { lastingGroups } from '../lasting.ts';

/*
 * A network must not start silently from tables files that may lack another file's later writes. Each holder says in
 * its attachment what its file's mark was (`replica/file-marks.ts`), so a member without a file shares the doubt of the
 * one that it has copied. The doubt ends when the files that ended last are here: one that ended alone, or two that
 * each ended beside at most one other, and so on.
 *
 * A ready holder ends it too. But a network may have started empty while the files' hosts were down, and such a copy
 * knows nothing of them. So each holder says how far back its entries go, and does not count if a live entry from before
 * that has outlasted the merge.
 */

type Context = Uses<'attachments' | 'localName' | 'nodes' | 'replica' | 'store'>;

/** `surely`: the files' members stopped while others went on. `maybe`: one of them crashed beside others. */
export type Oldness = 'surely' | 'maybe';

/** What remains open if a network starts from such files. */
export const OLD_FILE: Readonly<Record<Oldness, string>> = {
  surely:
    'its copy is from the tables file of a member that stopped before others, so it may lack their later writes and deletes',
  maybe:
    'its copy is from the tables file of a member that ended while others had files too, so it may lack their later writes and deletes',
};

/** The date of this node's oldest lasting entry of a network, or now. */
export function oldestDate(state: Uses<'clock' | 'store'>, network: string): number {
  return lastingGroups(state, network).reduce(
    (date, { entries: [oldest] }) => Math.min(date, dateOfTime(oldest?.time ?? Infinity)),
    startOfClocks(state.clock),
  );
}

/** Whether this node has a live lasting entry from before a date. */
export function hasEntryBefore(state: Uses<'store'>, network: string, date?: number): boolean {
  if (date === undefined) return false;
  return lastingGroups(state, network).some(({ entries }) => {
    for (const { isLive, time } of entries)
      if (dateOfTime(time) >= date || isLive) return dateOfTime(time) < date;
    return false;
  });
}

/** Call this when a copy is about to be ready. */
export function endDoubt(state: Uses<'clock' | 'replica' | 'store'>, own: OwnAttachment): void {
  state.replica.fileMarks.setDoubt(own.network, 0);
  own.oldestAt = Math.min(own.oldestAt ?? Infinity, oldestDate(state, own.network));
}

/** The tables files that one wait to become ready has met. */
export class OldFiles {
  readonly #state: Context;
  readonly #own: OwnAttachment;
  #met: Oldness | 'last' | undefined;
  #hasMetMark = false;

  constructor(state: Context, own: OwnAttachment) {
    this.#state = state;
    this.#own = own;
  }

  /** Set if files have the network, but not those that ended last. */
  get oldness(): Oldness | undefined {
    return wasReady(this.#own.copy) || this.#met === 'last' ? undefined : this.#met;
  }

  /** Whether the tables of a holder that is ready make this node ready. */
  trusts(holder: string): boolean {
    const { copy, network } = this.#own;
    if (!this.#hasMetMark || wasReady(copy)) return true;
    const { oldestAt } = this.#state.attachments.peer(holder, network) ?? {};
    return !hasEntryBefore(this.#state, network, oldestAt);
  }

  /** Call this whenever the holders may have changed. */
  noteHolders(): void {
    this.#doubtIfOvertaken();
    if (this.#met === 'last') return;
    const marks = this.#marks();
    this.#hasMetMark ||= marks.some((it) => it !== 0);
    const counts = marks.filter((it) => it !== 'old').sort((a, b) => a - b);
    if (counts.some((others, met) => others <= met)) this.#met = 'last';
    else if (counts.length > 0) this.#met = 'maybe';
    else if (marks.length > 0) this.#met ??= 'surely';
  }

  /** This node's own file is none of the last if a marked one has brought entries from before its start. */
  #doubtIfOvertaken(): void {
    const { attachments, replica } = this.#state;
    const own = this.#own;
    const { copy, network, oldestAt } = own;
    if (typeof markOf(copy) !== 'number' || !hasEntryBefore(this.#state, network, oldestAt)) return;
    const isMarked = (it: string): boolean => (attachments.peer(it, network)?.savedCopy ?? 0) !== 0;
    if (!otherHolders(this.#state, network).some(isMarked)) return;
    attachments.changeCopy(own, { name: 'doubted' });
    replica.fileMarks.setDoubt(network, 'old');
    this.#met = undefined;
  }

  /** One for each file. Processes that say that they share a file have that of another process on their machine. */
  #marks(): SavedCopy[] {
    const { attachments, localName, replica } = this.#state;
    const { copy, network } = this.#own;
    const keepers = Array.from(attachments.handingOver(network), ([name]) => name);
    const markOfHolder = (name: string, peer: Attachment | undefined): SavedCopy | undefined => {
      if (name === localName) return replica.fileMarks.doubtOf(network) ?? markOf(copy);
      if (
        typeof peer?.savedCopy === 'number' &&
        hasEntryBefore(this.#state, network, peer.oldestAt)
      )
        return undefined;
      return peer?.savedCopy;
    };
    const names = new Set([localName, ...otherHolders(this.#state, network), ...keepers]);
    const files = [...names].flatMap((name) => {
      const peer = attachments.peer(name, network);
      const mark = markOfHolder(name, peer);
      const isShared = (name === localName ? replica.file : peer?.file) === 'shared' && mark !== 0;
      return mark === undefined ? [] : { mark, isShared, name };
    });
    const counted = files.filter(({ isShared }) => !isShared);
    for (const file of files)
      if (counted.every(({ name }) => apart(this.#state, name, file.name) === APART.machine))
        counted.push(file);
    return counted.map(({ mark }) => mark);
  }
}
