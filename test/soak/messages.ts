import type { Stamped } from '../../sim/campaign/history/events.ts';
import type { Act, Draws } from '../../sim/campaign/service/acts.ts';
import type { Workload } from '../../sim/campaign/service/caller.ts';

/** How a member starts. */
export interface Start {
  readonly name: string;
  readonly life: string;
  readonly port: number;
  readonly seeds: readonly string[];
  readonly key: string;
  readonly tablesFile: string;
  readonly workload: Workload;
  readonly draw: number;
}

/** What the soak asks of a member. */
export type Order =
  | ({ readonly kind: 'start' } & Start)
  | { readonly kind: 'act'; readonly act: Act; readonly draws: Draws }
  | { readonly kind: 'read'; readonly why: 'asked' | 'rest' }
  | { readonly kind: 'schedule'; readonly run: string }
  | { readonly kind: 'finalRound' | 'rotate' | 'measure' | 'leave' | 'close' };

/** What a member answers. Sizes are in bytes, the heap's after a garbage collection. */
export interface Answer {
  readonly port?: number;
  readonly heapBytes?: number;
  readonly rssBytes?: number;
}

/** A message to the soak. */
export type Told =
  | { readonly kind: 'event'; readonly event: Stamped }
  | { readonly kind: 'fail'; readonly member: string }
  | ({ readonly kind: 'done'; readonly order: Order['kind'] } & Answer);

export const NETWORK = 'soak';

/** Milliseconds on a clock that all processes of a machine share. */
export function sharedNow(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
