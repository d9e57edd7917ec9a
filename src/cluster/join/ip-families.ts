import { isV6 } from '../../memberlist/index.ts';
import type { BootstrapBlocker } from '../../memberlist/index.ts';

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
 * Judges an IPv6 address whose port is closed, for a node that listens on IPv4 alone. Its replicas do so too, so one
 * may be running on that machine. There is no blocker if the seeds also have the machines' IPv4 addresses.
 */
export function closedFamilyBlocker(host: string, listing: Listing): BootstrapBlocker | null {
  const aliases = listsUsTwice(listing) ? listing.allHosts : listing.hosts;
  if (aliases.some((it) => !isV6(it) && !listing.isOurs(it))) return null;
  const text = `the seed ${host} has only an IPv6 address, where a replica that listens on IPv4 alone, as this one does, cannot answer`;
  const cure = "set NETWORKDB_ADVERTISE to each replica's IPv6 address";
  return { kind: 'silent', text, cure, isFutile: true };
}

const FAMILY_CURE =
  'if the replicas have addresses of both IP versions, let both through, or use a name that lists only the version that they advertise';

/** The blocker for an address of the other IP version that has not answered. */
export function silentFamilyBlocker(host: string): BootstrapBlocker {
  const [theirs, ours] = isV6(host) ? ['IPv6', 'IPv4'] : ['IPv4', 'IPv6'];
  const text = `the seed ${host} has not answered over ${theirs}, whereas this member advertises an ${ours} address`;
  return { kind: 'silent', text, cure: FAMILY_CURE, host, isMute: true, mayBeTwin: true };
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
    return blockers.map((it) => ({ ...it, mayBeTwin: false }));
  const areTwins = listsUsTwice(listing) && machines.every(hasAnswered);
  return areTwins ? blockers.filter(({ mayBeTwin }) => mayBeTwin !== true) : blockers;
}

/** Whether the seeds list this machine under both IP versions. We then assume that they list the others so too. */
function listsUsTwice({ allHosts, isOurs, ownHost }: Listing): boolean {
  return (
    allHosts.includes(ownHost) && allHosts.some((it) => isV6(it) !== isV6(ownHost) && isOurs(it))
  );
}
