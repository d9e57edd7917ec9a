/** What sets the cluster of a run apart. */
export interface Traits {
  readonly hasFiles: boolean;
  /** Whether only the first process is a member at the start, so that a keeper has the second copy. */
  readonly hasKeepers: boolean;
  /** Whether the second process has room for only a few entries. */
  readonly hasFullMember: boolean;
  readonly hasWrongClocks: boolean;
  readonly evictsTombstones: boolean;
  /** Whether the run goes on until the records have ended. That takes longer than all the rest. */
  readonly outlastsRecords: boolean;
}
