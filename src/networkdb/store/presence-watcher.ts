import type { Address } from '../../runtime/index.ts';

/** An attachment as reported to a watcher. */
export interface ObservedAttachment {
  /** Lamport time of the newest join or leave. */
  readonly time: number;
  readonly isLeaving: boolean;
}

/** A node as reported to a watcher. */
export interface ObservedNode {
  readonly name: string;
  readonly address: Address;
  readonly state: 'active' | 'failed' | 'left';
  /** Lamport time of the newest node event about it; null before the first. */
  readonly time: number | null;
}

/**
 * Observes this node and its peers joining and leaving networks and the cluster. It is called right after
 * each change, before any consequences. Only simulations use it. It must not throw or modify its arguments.
 */
export interface PresenceWatcher {
  /** This node announced that it is, or is not, on a network. */
  announced(network: string, attachment: ObservedAttachment): void;
  /** This node announced that it is leaving the cluster. */
  leaving(time: number): void;
  /** A peer's attachment changed, or was removed (null). */
  attachment(node: string, network: string, attachment: ObservedAttachment | null): void;
  /** A node record changed or was removed. */
  node(record: ObservedNode, what: 'changed' | 'forgotten'): void;
}
