import type { JoinTarget } from './join-targets.ts';
import type { Clock } from '../../runtime/index.ts';
import { sharedState } from '../../runtime/index.ts';

/** The local node, as seen by a seed source. */
export interface Seeker {
  readonly name: string;
  /** The node's advertised address. It can change while the node runs. */
  readonly host: string;
  readonly port: number;
  /**
   * Waits on the node's clock before the source polls again. While the node has no peers, the wait is
   * capped at 1 s at first and then backs off.
   *
   * @throws the signal's reason once the source must end
   */
  pause(ms: number): Promise<void>;
  /** Reports a non-fatal problem as `WARN_SEEDS`. Each message is reported at most once a minute. */
  warn(message: string, fields?: Readonly<Record<string, unknown>>): void;
  /** The node's clock. @internal */
  readonly clock?: Clock;
}

/**
 * A seed source. It yields its full address list whenever the list may have changed, until the signal aborts.
 *
 * Usually an async generator. Lists only suggest targets: a member missing from a list stays a member.
 * If the signal aborts because the node leaves or closes, its reason has `fields.isNodeStopped`.
 */
export type Seeds = (node: Seeker, signal: AbortSignal) => AsyncIterable<readonly JoinTarget[]>;

/**
 * What a seed source knows about how complete one of its lists is. A list that has no such record counts as complete
 * and current.
 */
export interface ListOrigin {
  /** Why the list may lack seeds, such as a source that has not answered. */
  readonly missing?: string | undefined;
  /** Whether the list was looked up, and so is no fixed list of machines. */
  readonly isDiscovered?: boolean;
  /** The seeds of a long list that are asked only if the others lead to no ready member. */
  readonly spare?: readonly JoinTarget[];
  /**
   * Set if the list comes from a registry in which members enter themselves. It returns the reason why running members
   * may be missing from the registry right now, or undefined if there is no such doubt.
   */
  readonly unregistered?: () => string | undefined;
  /** The parts of the list that come from DNS SRV answers, each with the name that was looked up. */
  readonly services?: readonly { readonly name: string; readonly targets: readonly JoinTarget[] }[];
}

/** The origins are keyed by the list object, so that they survive when a user's generator passes a list on. */
const origins = sharedState(
  'seed origins 1',
  () => new WeakMap<readonly JoinTarget[], ListOrigin>(),
);

/** Returns a copy of a list that carries its origin. */
export function withOrigin(list: readonly JoinTarget[], origin: ListOrigin): readonly JoinTarget[] {
  const copy = [...list];
  origins.set(copy, origin);
  return copy;
}

export function originOf(list: readonly JoinTarget[]): ListOrigin {
  return origins.get(list) ?? {};
}
