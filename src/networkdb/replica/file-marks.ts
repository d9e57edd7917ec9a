import type { SavedCopy } from '../../codec/index.ts';
import { ChangeLog } from '../store/change-log.ts';

/*
 * A tables file says of each network whether another file may have later entries. A crash leaves no time for that, so
 * a running node keeps the number of the other files in its own (`copies/keepers/other-files.ts`). A stop turns that into
 * `old` if one of them goes on, and into 0 if none does. The next start reads the mark as a doubt
 * (`copies/readiness/old-files.ts`), which ends when the node is ready.
 */

/** The mark of this name counts the other files that save networks which this one lacks. No network has that name. */
export const OTHER_NETWORKS = '';

/** What this node's tables file must say of each network. */
export class FileMarks {
  readonly changes: ChangeLog<string> = new ChangeLog();
  onChange: (() => void) | null = null;
  /** Neither map has a 0. */
  readonly #doubts = new Map<string, SavedCopy>();
  readonly #otherFiles = new Map<string, SavedCopy>();

  of(network: string): SavedCopy {
    return this.#doubts.get(network) ?? this.#otherFiles.get(network) ?? 0;
  }

  /** The networks whose mark is not 0. */
  networks(): Set<string> {
    return new Set([...this.#doubts.keys(), ...this.#otherFiles.keys()]);
  }

  /** Set while the entries here may be older than another file's. */
  doubtOf(network: string): SavedCopy | undefined {
    return this.#doubts.get(network);
  }

  setDoubt(network: string, mark: SavedCopy): void {
    this.#set(this.#doubts, network, mark);
  }

  setOtherFiles(network: string, count: number): void {
    this.#set(this.#otherFiles, network, count);
  }

  #set(marks: Map<string, SavedCopy>, network: string, mark: SavedCopy): void {
    const before = this.of(network);
    if (mark === 0) marks.delete(network);
    else marks.set(network, mark);
    if (this.of(network) === before) return;
    this.changes.note(network);
    this.onChange?.();
  }
}
