import type { Network, Service, ServiceHandler } from '../../networkdb/index.ts';
import { sharedState } from '../../runtime/index.ts';
import type { Request } from './protocol.ts';

/* A node serves a service only once, but two microservices in one process may handle one pattern. They take turns. */

type Handler = ServiceHandler<Request, string>;

interface Shared {
  readonly handlers: Handler[];
  readonly unused: AbortController;
}

/** By network, then by the name of the service. */
const served = sharedState('nestjs patterns 1', () => new WeakMap<Network, Map<string, Shared>>());

/** Answers the calls of a pattern's service. @returns the function that stops that; call it once */
export function servePattern(
  network: Network,
  service: Service<Request, string>,
  handler: Handler,
): () => void {
  const ofNetwork = served.get(network) ?? new Map<string, Shared>();
  const shared: Shared = ofNetwork.get(service.name) ?? {
    handlers: [],
    unused: new AbortController(),
  };
  const { handlers, unused } = shared;
  if (handlers.length === 0) {
    let turn = 0;
    const next = (): Handler => handlers[turn++ % handlers.length] as Handler;
    service.serve((request, call) => next()(request, call), { signal: unused.signal });
    served.set(network, ofNetwork.set(service.name, shared));
  }
  handlers.push(handler);
  return () => {
    handlers.splice(handlers.indexOf(handler), 1);
    if (handlers.length > 0) return;
    unused.abort();
    ofNetwork.delete(service.name);
  };
}
