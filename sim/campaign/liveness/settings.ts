import type { CutMode } from '../../../src/simulator/index.ts';

/* What a liveness run adds to the settings. `plan.ts` draws it from a seed. */

/** An event loop that is blocked for `forMs` out of each `everyMs`. If the two are equal, every turn takes that long. */
export interface Stalls {
  readonly forMs: number;
  readonly everyMs: number;
}

/** A fault of one member that never ends. */
export type Sickness =
  | { readonly kind: 'frozen' | 'vanished' }
  | { readonly kind: 'killed'; readonly addressGoesAfterMs: number }
  | {
      readonly kind: 'resetting proxy';
      /** How long the proxy is down in each restart. In between, it resets one new connection in five. */
      readonly downMs: number;
      /** How long each turn of the member's event loop takes. It answers every probe in time. */
      readonly turnMs: number;
    }
  | ({ readonly kind: 'stuttering' } & Stalls)
  | {
      readonly kind: 'crash loop';
      readonly upMs: number;
      readonly downMs: number;
      /** What each process takes over from the one before. */
      readonly keeps: 'address' | 'address and name' | 'nothing';
    }
  | {
      readonly kind: 'cut one way';
      readonly direction: 'inbound' | 'outbound';
      readonly mode: CutMode;
      /** Whether only the path to one member of the core is cut, and not those to everybody. */
      readonly isOnePath: boolean;
    };

/** How a liveness run ends. */
export interface Liveness {
  /** How many members are healthy. */
  readonly core: number;
  /** The stalls of each healthy member, if they are busy. */
  readonly busy: Stalls | null;
  /** One for each other member. */
  readonly sick: readonly Sickness[];
  /** Whether those fall sick before the cluster has recovered from the random faults, and not while it is at work. */
  readonly isEarly: boolean;
  /** When the newcomer starts, and when the key is rotated, in probe intervals. */
  readonly joinsAfter: number;
  readonly rotatesAfter: number;
}
