/** Resource usage of a server process. */
export interface Figures {
  readonly rss: number;
  /** Bytes in use, in the heap and outside of it, after a collection. */
  readonly heap: number;
  /** CPU time so far, before the collection and after it. */
  readonly cpuMs: { readonly before: number; readonly after: number };
  /** The most processor time between two turns of the event loop, since the command `timeTurns`. */
  readonly longestTurnMs: number;
  /** Agents that it reported down. */
  readonly downs: number;
}

/** A message to a server process. */
export type ServerCommand =
  | { readonly kind: 'figures' }
  | { readonly kind: 'timeTurns' }
  /** Makes `count` changes at once, of which the last has `value`. */
  | {
      readonly kind: 'change';
      readonly value: number;
      readonly count?: number;
      readonly bytes?: number;
    };

/** A message from a server process. */
export type ServerReply =
  | { readonly kind: 'started'; readonly url: string; readonly member: string }
  | { readonly kind: 'figures'; readonly figures: Figures };
