import type { LocalNode, Network } from '../../networkdb/index.ts';
import { sharedState } from '../../runtime/index.ts';
import { Exchange } from './exchange.ts';
import { Windows } from './windows.ts';

/*
 * A member has one voice on a limit's channel, and does not hear itself. So all its limiters of one name and window
 * use the same counts, also those from another copy of this module.
 */

/** What the limiters of one name and window on a node have in common. */
export interface Shared {
  readonly windows: Windows;
  readonly exchange: Exchange;
  /** Sends the last changes. The exchange ends once every user has called this. */
  readonly release: (user: object) => void;
}

const byNode = sharedState(
  'rate limits 1',
  () => new WeakMap<LocalNode, Map<string, Shared & { readonly users: Set<object> }>>(),
);

/**
 * Adds a user to a limit's counts. The first one opens them, and its `maxKeys` holds.
 *
 * @param kind - which of the limit's counts: the hits that decide, or those that a store has refused
 */
export function share(
  user: object,
  network: Network,
  { name, windowMs, maxKeys }: { name: string; windowMs: number; maxKeys: number },
  kind: 'rate-limit' | 'refusals' = 'rate-limit',
): Shared {
  const channel = `${kind}:${windowMs}:${name}`;
  const key = JSON.stringify([network.name, channel]);
  const open = byNode.getOrInsert(network.node, new Map());
  let shared = open.get(key);
  if (shared?.exchange.isOpen !== true) {
    const windows = new Windows(network.node.clock, windowMs, maxKeys);
    const exchange = new Exchange(network, channel, windows);
    const users = new Set<object>();
    const release = (leaver: object): void => {
      if (!users.delete(leaver)) return;
      exchange.sender.sendNow();
      if (users.size > 0) return;
      exchange.end();
      if (open.get(key)?.exchange === exchange) open.delete(key);
    };
    shared = { windows, exchange, users, release };
    open.set(key, shared);
  }
  shared.users.add(user);
  return shared;
}
