import { isV6 } from '../../memberlist/index.ts';
import type { BootstrapBlocker } from './blockers.ts';

/*
 * Rules for seeds whose IP version differs from this node's. On a dual-stack network, DNS lists each machine twice, and
 * often only one version gets through. The unused address is called a twin. DNS does not say which addresses belong
 * together, so a silent twin looks just like a machine that has no other address, and that may hold the tables.
 */

/** What is known of the addresses of one seed. */
export interface Listing {
  /** The host that this node advertises. */
  readonly ownHost: string;
  readonly hosts: readonly string[];
  /** The addresses of all seeds. */
  readonly allHosts: readonly string[];
  /** The hosts that members advertise, including those that have failed or left. */
  readonly memberHosts: readonly string[];
  /** Whether an address belongs to this machine. */
  readonly isOurs: (host: string) => boolean;
}

/**
 * Whether a seed lacks the machines' IPv4 addresses. A node that listens on IPv4 alone then cannot believe a closed port
 * at an IPv6 address: its replicas listen as it does, so one may be running on that machine.
 */
export function hasOnlyIpv6(listing: Listing): boolean {
  const aliases = listsUsTwice(listing) ? listing.allHosts : listing.hosts;
  return aliases.every((it) => isV6(it) || listing.isOurs(it));
}

/**
 * Drops the blockers of a seed's twins, and leaves `mayBeTwin` set where the evidence is weaker.
 *
 * Addresses may be twins if the name has equally many of both versions, and no member uses the other version. That is
 * not enough to start with empty tables, because two new IPv4 replicas beside two unreachable IPv6 ones look the same.
 * So a blocker is dropped only if DNS also lists this very machine twice, and each machine has answered over our version.
 */
export function withoutTwins(
  blockers: BootstrapBlocker[],
  listing: Listing & { readonly hasAnswered: (host: string) => boolean },
): BootstrapBlocker[] {
  const { hasAnswered, hosts, memberHosts, ownHost } = listing;
  const hasOurVersion = (host: string): boolean => isV6(host) === isV6(ownHost);
  const machines = hosts.filter(hasOurVersion);
  if (2 * machines.length !== hosts.length || !memberHosts.every(hasOurVersion))
    return blockers.map((it) => (it.kind === 'silentHost' ? { ...it, mayBeTwin: false } : it));
  const areTwins = listsUsTwice(listing) && machines.every(hasAnswered);
  return areTwins ? blockers.filter((it) => it.kind !== 'silentHost' || !it.mayBeTwin) : blockers;
}

/** Whether the seeds list this machine under both IP versions. We then assume that they list the others so too. */
function listsUsTwice({ allHosts, isOurs, ownHost }: Listing): boolean {
  return (
    allHosts.includes(ownHost) && allHosts.some((it) => isV6(it) !== isV6(ownHost) && isOurs(it))
  );
}
