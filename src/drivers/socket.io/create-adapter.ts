import type { Adapter } from 'socket.io-adapter';

import type { Network } from '../../networkdb/index.ts';
import { checkFields, checkNetwork, sharedState, StateError } from '../../runtime/index.ts';
import type { Namespace } from './adapter.ts';
import { NamespaceAdapter } from './adapter.ts';
import { Servers } from './servers.ts';

/** How to connect servers. */
export interface SocketIoAdapterOptions {
  /**
   * Servers with the same name are connected. Two servers on one node need different names. The adapter
   * also uses it as a table name and a channel name in the network.
   *
   * @defaultValue 'socket.io'
   */
  readonly name?: string | undefined;
  /**
   * Which servers are sent a message for rooms: all, or only those that have one of the rooms. With
   * `'watchers'`, other servers are sure to know of a room only once `socket.join()` has resolved.
   *
   * @defaultValue 'all'
   */
  readonly route?: 'all' | 'watchers' | undefined;
}

/** Each node's servers by name, used to reject duplicates. */
const known = sharedState(
  'socket.io servers 1',
  () => new WeakMap<Network, Map<string, Servers>>(),
);

/**
 * Connects the socket.io servers on a network, so that each can reach all clients. Use it as
 * `io.adapter(createAdapter(network))`.
 *
 * `io.close()` ends it. Close the server before its node.
 *
 * @returns a function that socket.io calls for each namespace. It throws ConfigError `ERR_CONFIG_INVALID` if the server has
 * `connectionStateRecovery`, and StateError `ERR_ARGUMENT_INVALID` if its node has another server of the same name
 * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_NAME_INVALID`
 */
export function createAdapter(
  network: Network,
  options: SocketIoAdapterOptions = {},
): (namespace: unknown) => Adapter {
  checkNetwork('createAdapter', network);
  checkFields('createAdapter', options, ['name', 'route']);
  const { name = 'socket.io', route = 'all' } = options;
  const ofNode = known.get(network) ?? new Map<string, Servers>();
  const former = ofNode.get(name);
  if (former?.isOpen === true && former.route !== route) {
    const text = `this node's socket.io server named '${name}' has the route '${former.route}'`;
    throw new StateError('ERR_ARGUMENT_INVALID', text, { name, route });
  }
  const servers = former?.route === route ? former : new Servers(network, name, route);
  known.set(network, ofNode.set(name, servers));
  // socket.io calls this with `new`, so it cannot be an arrow function.
  return function (namespace: unknown): Adapter {
    return new NamespaceAdapter(namespace as Namespace, servers, network.node.clock);
  };
}
