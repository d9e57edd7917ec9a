import type { Uses } from '../../replica/context.ts';
import { isReady } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import { hasEntryBefore, oldestDate, OldFiles } from '../readiness/old-files.ts';
import type { Agenda } from './agenda.ts';

/*
 * A network may start empty while the hosts with its tables files are down. Their entries merge when they return. If
 * those files are old (`readiness/old-files.ts`), the holders that get the entries share that doubt: a member is
 * joining again, and a keeper is old.
 */

type Context = Uses<'attachments' | 'clock' | 'localName' | 'nodes' | 'replica' | 'store'>;

/** Watches the ready copies for entries that are older than all of theirs. */
export class EmptyStarts {
  readonly #state: Context;
  readonly #agenda: Agenda;
  /** The copies beside a holder that has started from a file. */
  readonly #besideFile = new WeakSet<OwnAttachment>();

  constructor(state: Context, agenda: Agenda) {
    this.#state = state;
    this.#agenda = agenda;
  }

  holderChanged(own: OwnAttachment, holder: string): void {
    if (this.#state.attachments.peer(holder, own.network)?.savedCopy === undefined) return;
    this.#besideFile.add(own);
    this.stored(own);
  }

  /** Call this when a live lasting entry has been stored. */
  stored(own: OwnAttachment): void {
    if (isReady(own.copy) && this.#besideFile.has(own)) this.#agenda.soon(own.network);
  }

  /** Whether a ready copy has entries that are older than it has said. */
  isOvertaken({ copy, network, oldestAt = 0 }: OwnAttachment): boolean {
    return isReady(copy) && oldestDate(this.#state, network) < oldestAt;
  }

  /** @returns `doubt` if the copy must no longer be ready, and `news` if its attachment has changed */
  review(own: OwnAttachment): 'doubt' | 'news' | null {
    const { attachments, replica } = this.#state;
    const { network } = own;
    const others = (): readonly string[] => otherHolders(this.#state, network);
    const hasFile = (it: string): boolean => attachments.peer(it, network)?.savedCopy !== undefined;
    if (this.#besideFile.has(own) && !others().some(hasFile)) this.#besideFile.delete(own);
    if (!this.isOvertaken(own)) return null;
    // A file's tombstones may arrive before its live entries.
    if (this.#besideFile.has(own) && !hasEntryBefore(this.#state, network, own.oldestAt))
      return null;
    // The files are judged as a join would judge them.
    const copy = { name: 'joining', worth: 'current', mark: undefined, origin: {} } as const;
    const files = new OldFiles(this.#state, { ...own, copy });
    files.noteHolders();
    const isVouchedFor = others().some(
      (it) => attachments.isReady(network, it) && files.trusts(it),
    );
    const isOld = files.oldness !== undefined && hasEntryBefore(this.#state, network, own.oldestAt);
    own.oldestAt = oldestDate(this.#state, network);
    if (!isOld || isVouchedFor) return 'news';
    replica.fileMarks.setDoubt(network, 'old');
    return 'doubt';
  }
}
