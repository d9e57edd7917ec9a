import type { SavedCopy } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import { wasReady } from '../../replica/copy-state.ts';

/* Writes and reads the marks of `replica/file-marks.ts`. A mark is written behind the entries that have changed it. */

type Context = Uses<'attachments' | 'replica'>;

export type OldMark = readonly [network: string, mark: SavedCopy];

/** Keeps the file's marks in step with `replica.fileMarks`. */
export class OldMarks {
  readonly #state: Context;
  readonly #changed: () => readonly string[];
  /** The networks whose mark in the file may be out of date. */
  readonly #due = new Set<string>();
  readonly #inFile = new Map<string, SavedCopy>();

  constructor(state: Context) {
    this.#state = state;
    this.#changed = state.replica.fileMarks.changes.reader();
  }

  /** The marks that an append must write. */
  get changes(): OldMark[] {
    const { fileMarks } = this.#state.replica;
    const changes: OldMark[] = [];
    for (const network of this.#changed()) this.#due.add(network);
    for (const network of this.#due)
      if (fileMarks.of(network) === (this.#inFile.get(network) ?? 0)) this.#due.delete(network);
      else changes.push([network, fileMarks.of(network)]);
    return changes;
  }

  /** The marks that a new file must have. */
  get all(): OldMark[] {
    const { fileMarks } = this.#state.replica;
    return Array.from(fileMarks.networks(), (it) => [it, fileMarks.of(it)]);
  }

  /** Takes the marks of a file that has been read, except where this node knows better because it is ready. */
  read(marks: ReadonlyMap<string, SavedCopy>): void {
    const { attachments, replica } = this.#state;
    for (const network of replica.fileMarks.networks().union(marks))
      if (!wasReady(attachments.copyOf(network)))
        replica.fileMarks.setDoubt(network, marks.get(network) ?? 0);
    this.rewritten([...marks]);
  }

  appended(marks: readonly OldMark[]): void {
    for (const [network, mark] of marks) {
      if (mark === 0) this.#inFile.delete(network);
      else this.#inFile.set(network, mark);
      this.#due.add(network);
    }
  }

  rewritten(marks: readonly OldMark[]): void {
    this.#inFile.clear();
    this.appended(marks);
    for (const network of this.#state.replica.fileMarks.networks()) this.#due.add(network);
  }
}
