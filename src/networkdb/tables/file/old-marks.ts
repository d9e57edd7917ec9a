import type { Uses } from '../../replica/context.ts';

/*
 * A member that stops while another goes on saving a network knows that its own file is about to be out of date, and
 * marks the network there as old. The next start reads the mark (`node/readiness/old-files.ts`). It ends when the node
 * is ready, and behind the entries that have made it so.
 */

type Context = Uses<'attachments' | 'replica'>;

/** A network, and whether it is old. */
export type OldMark = readonly [network: string, isOld: boolean];

/** Keeps the file's marks in step with `replica.oldCopies`. */
export class OldMarks {
  readonly #state: Context;
  #inFile = new Set<string>();

  constructor(state: Context) {
    this.#state = state;
  }

  /** The marks that an append must write. */
  get changes(): OldMark[] {
    const { oldCopies } = this.#state.replica;
    if (oldCopies.size === 0 && this.#inFile.size === 0) return [];
    return [...oldCopies.symmetricDifference(this.#inFile)].map((it) => [it, oldCopies.has(it)]);
  }

  /** The marks that a new file must have. */
  get all(): OldMark[] {
    return [...this.#state.replica.oldCopies].map((it) => [it, true]);
  }

  /** Takes the marks of a file that has been read, except where this node knows better because it is ready. */
  read(networks: ReadonlySet<string>): void {
    const { attachments, replica } = this.#state;
    const isReady = (it: string): boolean => attachments.held(it)?.hasBeenReady === true;
    this.#inFile = new Set(networks);
    for (const network of replica.oldCopies)
      if (!isReady(network)) replica.oldCopies.delete(network);
    for (const network of networks) if (!isReady(network)) replica.oldCopies.add(network);
  }

  appended(marks: readonly OldMark[]): void {
    for (const [network, isOld] of marks) this.#inFile[isOld ? 'add' : 'delete'](network);
  }

  rewritten(marks: readonly OldMark[]): void {
    this.#inFile = new Set(marks.map(([network]) => network));
  }
}
