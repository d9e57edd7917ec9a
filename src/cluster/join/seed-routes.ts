import type { Transport } from '../../runtime/index.ts';
import { isLocalScope } from '../../runtime/index.ts';
import { AllowedNetworks, isOnBridge, isV6 } from '../../memberlist/index.ts';

/** A seed, and the address of this machine from which the system reaches it. */
export interface SeedRoute {
  readonly seed: string;
  readonly source: string;
}

/** The seeds of one cluster usually share a route, so it is enough to check this many. */
const MAX_SEEDS = 16;

/**
 * Finds out whether this machine reaches its seeds only from another network than that of the advertised address: over the
 * other address family, or through another interface such as a tunnel. Members there probably cannot dial that address.
 *
 * If none of the machine's interfaces has the advertised address, nothing is checked, because traffic is presumably
 * forwarded from that address to this machine.
 *
 * @param found - called only if the advertised address looks wrong, with a route whose `source` is the address to
 * advertise instead
 */
export function findBetterHost(
  transport: Transport,
  advertised: string,
  seeds: readonly string[],
  found: (route: SeedRoute) => void,
): void {
  if (transport.sourceHost === undefined) return;
  const interfaces = transport.interfaceAddresses();
  const interfaceOf = (host: string) => interfaces.find((it) => it.host === host);
  const own = interfaceOf(advertised);
  if (own === undefined && !isLocalScope(advertised)) return;
  const network = new AllowedNetworks(own ? [`${own.host}/${own.prefixBits}`] : []);
  const isFine = (source: string): boolean => {
    const via = interfaceOf(source);
    // Containers on a bridge reach every address of their host, except loopback.
    const isBridged = via !== undefined && isOnBridge(via) && !isLocalScope(advertised);
    return network.allows(source) || (isBridged && isV6(source) === isV6(advertised));
  };
  const remote = seeds.filter((host) => !isLocalScope(host));
  // The route to one of this machine's own addresses says little, so such a seed is checked only if there is no other.
  const others = remote.filter((host) => interfaceOf(host) === undefined);
  const isOtherFamily = (host: string): number => Number(isV6(host) !== isV6(advertised));
  const asked = (others.length > 0 ? others : remote)
    .sort((a, b) => isOtherFamily(a) - isOtherFamily(b))
    .slice(0, MAX_SEEDS);
  const ask = ([seed, ...rest]: readonly string[], best: SeedRoute | null): void => {
    if (seed === undefined) return best === null ? undefined : found(best);
    transport.sourceHost?.(seed, (source) => {
      if (source === null || isLocalScope(source)) ask(rest, best);
      else if (!isFine(source)) ask(rest, best ?? { seed, source });
    });
  };
  ask(asked, null);
}
