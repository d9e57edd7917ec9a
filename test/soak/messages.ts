/** A command from the parent. */
export type Order =
  | {
      readonly kind: 'start';
      readonly name: string;
      readonly port: number;
      readonly seeds: readonly string[];
      readonly keys: readonly string[];
    }
  | { readonly kind: 'key'; readonly step: 'add' | 'use' | 'remove'; readonly key: string }
  | { readonly kind: 'rest' }
  | { readonly kind: 'sample' }
  | { readonly kind: 'leave' };

/** A snapshot of a member's state. */
export interface Sample {
  readonly members: readonly string[];
  /** Digest of all visible entries. */
  readonly table: string;
  /** Digest of the table rebuilt from watch events. */
  readonly watched: string;
  readonly entries: number;
  /** Heap size after garbage collection, and resident set size. */
  readonly heapBytes: number;
  readonly rssBytes: number;
}

/** A message to the parent. */
export type Told =
  | { readonly kind: 'started'; readonly port: number }
  | { readonly kind: 'fail'; readonly member: string }
  | ({ readonly kind: 'sample' } & Sample);
