import type { Address, InterfaceAddress } from '../../runtime/index.ts';
import { isLinkLocalV6, isLocalScope, isPrivateHost } from '../../runtime/index.ts';

type Interfaces = readonly InterfaceAddress[];

/**
 * Chooses the default bind address: all of IPv4, or both families if peers will use IPv6.
 *
 * @param explicitHost - the address to advertise, or null if it has not been chosen yet
 */
export function chooseBindHost(explicitHost: string | null, interfaces: Interfaces): string {
  if (explicitHost !== null) return isV6(explicitHost) ? '::' : '0.0.0.0';
  const routable = interfaces.filter(({ host }) => !isLocalScope(host));
  return routable.length > 0 && routable.every(({ host }) => isV6(host)) ? '::' : '0.0.0.0';
}

/**
 * Chooses the address that this node advertises.
 *
 * A specific bind address is used as is. For a wildcard, private addresses come first, then public ones, then the
 * bridges of containers and virtual machines, then loopback. Ties prefer an interface with a default route, then IPv4
 * (IPv6 when bound to `::`), then an address that does not end in `.1`, which is typical of a virtual network that the
 * host has created, then the larger network. String order decides the rest, so that every start makes the same choice.
 *
 * @remarks memberlist finalAdvertiseAddr, with a fallback instead of a failure on hosts that have no
 * private address
 */
export function chooseAdvertiseHost(bound: Address, interfaces: Interfaces): string {
  if (!isWildcard(bound.host)) return bound.host;
  const prefersV6 = bound.host === '::';
  const ranksOf = (address: InterfaceAddress): number[] => [
    scopeOf(address),
    Number(address.hasDefaultRoute !== true),
    Number(isV6(address.host) !== prefersV6),
    Number(address.hasDefaultRoute !== true && address.host.endsWith('.1')),
    address.prefixBits,
  ];
  const usable = interfaces.filter(({ host }) => {
    return !isV6(host) || (prefersV6 && !isLinkLocalV6(host));
  });
  const [best] = usable.sort((a, b) => {
    const theirs = ranksOf(b);
    const differences = ranksOf(a).map((rank, at) => rank - (theirs[at] ?? 0));
    return differences.find((difference) => difference !== 0) ?? (a.host < b.host ? -1 : 1);
  });
  return best?.host ?? (prefersV6 ? '::1' : '127.0.0.1');
}

/**
 * Returns the other addresses at which peers might reach this machine, for the warning that the advertised address is a
 * guess. The list is empty if an interface is known to have the default route, because the choice is then no guess.
 */
export function rivalsOf(chosen: string, interfaces: Interfaces): Interfaces {
  if (interfaces.some(({ hasDefaultRoute }) => hasDefaultRoute === true)) return [];
  return interfaces
    .filter((address) => scopeOf(address) < SCOPE.bridge)
    .filter(({ host }) => host !== chosen && isV6(host) === isV6(chosen));
}

/** Whether a bind address stands for all interfaces. */
export function isWildcard(host: string | undefined): boolean {
  return host === '0.0.0.0' || host === '::';
}

/** Whether an address is on a bridge that no other machine reaches. */
export function isOnBridge({ isVirtual, hasDefaultRoute }: InterfaceAddress): boolean {
  return isVirtual === true && hasDefaultRoute !== true;
}

function scopeOf(address: InterfaceAddress): number {
  if (isLocalScope(address.host)) return SCOPE.local;
  if (isOnBridge(address)) return SCOPE.bridge;
  return isPrivateHost(address.host) ? SCOPE.private : SCOPE.public;
}

export function isV6(host: string): boolean {
  return host.includes(':');
}

const SCOPE = { private: 0, public: 1, bridge: 2, local: 3 };

/**
 * The address at which a node looks for the other workers on its host. Loopback is the most reliable: an advertised
 * address may not lead back to this host, and Windows takes 2 s to refuse a connection on any other address.
 */
export function workersHost({ bindAddress }: { readonly bindAddress: string | null }): string {
  return bindAddress === null || isWildcard(bindAddress) ? '127.0.0.1' : bindAddress;
}
