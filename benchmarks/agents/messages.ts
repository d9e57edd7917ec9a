/** Resource usage of a server process. */
export interface Figures {
  readonly rss: number;
  /** Bytes in use, in the heap and outside of it, after a collection. */
  readonly heap: number;
  /** CPU time so far, before the collection and after it. */
  readonly cpuMs: { readonly before: number; readonly after: number };
  /** Agents that it reported down. */
  readonly downs: number;
}

/** A message to a server process. */
export type ServerCommand =
  { readonly kind: 'figures' } | { readonly kind: 'change'; readonly value: number };

/** A message from a server process. */
export type ServerReply =
  | { readonly kind: 'started'; readonly url: string; readonly member: string }
  | { readonly kind: 'figures'; readonly figures: Figures };
