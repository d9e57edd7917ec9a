import type { JoinTarget } from './join-targets.ts';
import type { Clock } from '../../runtime/index.ts';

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
