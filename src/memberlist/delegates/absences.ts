import type { Address } from '../../runtime/index.ts';

/** The record of absent members, which the layer above keeps and passes on to each process that joins. */
export interface AbsenceRecord {
  /** The members that this node has seen fail, and that nobody has forgotten. */
  failed(): readonly { readonly name: string; readonly isReplaced?: boolean }[];
  /** The members that had failed before this node came, and that had left its side without a majority. */
  inherited(): readonly InheritedFailure[];
  /** All members that had failed before this node came, unless they are known to have ended. */
  reported(): readonly Pick<InheritedFailure, 'name' | 'address'>[];
  /** The clock time of a member's last answer to a probe. Without a key, that is the only sign of life that is kept. */
  heardAt(member: string): number;
  /** The members that have left or were forgotten, also before this node came. */
  left(): readonly { readonly address: Address }[];
}

/** A failure that this node was told of. It is the same object for as long as the report stays the same. */
export interface InheritedFailure {
  readonly name: string;
  readonly address: Address;
  /** How many members outlived the failure. They were no more than the members that failed together. */
  readonly witnesses: number;
}
