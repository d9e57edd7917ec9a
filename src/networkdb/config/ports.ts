import type { MemberSender, StandingDialler, WarningCode } from '../../memberlist/index.ts';
import type { Address, LogFields } from '../../runtime/index.ts';

/*
 * The tables' interface to the membership layer, which reconnects to lost nodes and reports their
 * return. Only `networkdb.ts` wires in the real implementation. Tests use a small fake.
 */

/** A cluster node as the membership reports it. */
export interface ClusterNode {
  readonly name: string;
  readonly address: Address;
  readonly metadata: Uint8Array;
  /** Whether the node left on purpose. Only meaningful in `nodeGone`. */
  readonly hasLeft: boolean;
  /** Random ID chosen when its process started. Missing or empty if unknown. */
  readonly startId?: Uint8Array;
}

/** Calls from the tables to the membership layer. */
export interface Membership {
  readonly localName: string;
  /** Whether a node is suspected of failure and can still refute it. */
  isSuspect(node: string): boolean;
  /** Sends packets directly to members. */
  readonly sender: MemberSender;
  /** Sends one message over a stream. `done` reports whether it was fully written. */
  sendStream(
    node: string | Address,
    message: Uint8Array,
    done: (error: Error | null) => void,
  ): void;
  /** Size of the largest message that a stream accepts. */
  readonly maxStreamMessageBytes: number;
  /** Opens a persistent stream to a node. @returns a function that cancels a pending attempt */
  openStream(node: string, greeting: Uint8Array, dialler: StandingDialler): () => void;
  /** Signals new broadcasts, so that gossip runs within 5 ms instead of at the next tick. */
  nudge(): void;
  /** Counts, logs and emits a warning. */
  warn(code: WarningCode, message: string, fields: LogFields): void;
}
