import type { Address, InterfaceAddress, Timer } from '../runtime/index.ts';
import { hostToBytes, isLinkLocalV6, isLocalScope, isPrivateHost } from '../runtime/index.ts';
import type { Uses } from './member-context.ts';
import { isMember } from './members/member.ts';

type Interfaces = readonly InterfaceAddress[];

interface Context extends Uses<'config' | 'keyring' | 'local' | 'ports' | 'warn'> {
  readonly claims: { announce(metadata: Uint8Array): unknown };
}

/**
 * The advertised address. It is chosen at startup, and again if the machine loses it.
 *
 * A machine's address changes when it wakes up on another network or gets a new lease. Peers then send
 * probes and acks to a dead address. So the address is checked whenever a direct probe times out, and
 * before each reconnect, since a long-isolated node has no one to probe. A healthy cluster never checks.
 *
 * Peers see the node as a new process at the new address. As after a restart, they ping the old address
 * and move the name when it does not answer. This works with members of every version.
 *
 * A configured or explicitly bound address cannot change, so a warning asks the operator to restart.
 * There is no warning if the machine never had the address, which means that traffic is forwarded from it.
 */
export class OwnAddress {
  readonly #context: Context;
  #warning: Timer | null = null;
  #bound: Address | null = null;
  /** The interface that has the advertised address, or null if none does. */
  #found: InterfaceAddress | null = null;
  /** Addresses that this node advertised earlier. */
  readonly #formerHosts = new Set<string>();

  constructor(context: Context) {
    this.#context = context;
  }

  /** Makes the initial choice, right after the sockets are bound. */
  choose(bound: Address): void {
    const { config, ports } = this.#context;
    const interfaces = ports.transport.interfaceAddresses();
    this.#bound = bound;
    const host = config.advertiseAddress ?? chooseAdvertiseHost(bound, interfaces);
    this.#take(host, interfaces);
    // These warnings wait until the caller can attach a listener.
    this.#warning = ports.clock.afterPendingInput(() => {
      if (isLocalScope(host) && !this.#isFixed) this.#context.warn.loopback(host);
      this.#warnIfExposed();
    });
  }

  stop(): void {
    this.#warning?.cancel();
  }

  /** Checks that the machine still has the address. */
  review(): void {
    const { local, ports } = this.#context;
    if (this.#bound === null || this.#found === null || !isMember(local)) return;
    const { host: former } = local.address;
    const interfaces = ports.transport.interfaceAddresses();
    const hosts = interfaces.map(({ host }) => host);
    if (hosts.length === 0 || hosts.includes(former)) return;
    if (this.#isFixed) return this.#context.warn.addressLost(former, hosts);
    const host = chooseAdvertiseHost(this.#bound, interfaces);
    const next = interfaces.find((each) => each.host === host);
    // While switching networks, a machine has only loopback and perhaps a container bridge.
    const isRoutable = next?.hasDefaultRoute === true || this.#found.hasDefaultRoute !== true;
    if (!isLocalScope(host) && isRoutable) this.#move(former, host, interfaces);
  }

  /** Returns a member's current address. A member at one of our old addresses shares this machine and moved too. */
  currentAddress({ host, port }: Address): Address {
    return { host: this.#formerHosts.has(host) ? this.#context.local.address.host : host, port };
  }

  #move(former: string, host: string, interfaces: Interfaces): void {
    const { local, ports } = this.#context;
    const startId = new Uint8Array(local.startId.length);
    ports.entropy.fill(startId);
    local.amend({ startId });
    this.#formerHosts.add(former).delete(host);
    this.#take(host, interfaces);
    this.#context.claims.announce(local.metadata);
    this.#warnIfExposed();
    this.#context.warn.addressChanged(former, host);
  }

  /**
   * Warns if encryption is not enforced: every hour on a public address, once on a private one. `verifyIncoming`
   * and `verifyOutgoing` are easily left off after a migration, and the keys then make the cluster look secure.
   */
  #warnIfExposed(): void {
    this.stop();
    const { config, keyring, local, ports, warn } = this.#context;
    const { host } = local.address;
    const off = (['verifyOutgoing', 'verifyIncoming'] as const).find(
      (name) => !config.encryption[name],
    );
    const missing = keyring.isEnabled ? off : 'keys';
    if (missing === undefined || config.allowUnencrypted) return;
    if (!isLocalScope(host) && !isPrivateHost(host)) {
      this.#warning = ports.clock.schedule(HOUR_MS, () => this.#warnIfExposed());
      warn.unencrypted(host, missing);
    } else if (ports.transport.isSimulated !== true && this.#isOnNetwork) {
      warn.unencryptedInPrivate(host, missing);
    }
  }

  /** Whether the sockets listen beyond loopback, whatever is advertised. */
  get #isOnNetwork(): boolean {
    const host = this.#bound?.host ?? '';
    const bound = isWildcard(host)
      ? this.#context.ports.transport.interfaceAddresses()
      : [{ host }];
    return bound.some((each) => !isLocalScope(each.host));
  }

  get #isFixed(): boolean {
    return !isWildcard(this.#bound?.host) || this.#context.config.advertiseAddress !== null;
  }

  #take(host: string, interfaces: Interfaces): void {
    const { config, local } = this.#context;
    const port = config.advertisePort ?? this.#bound?.port ?? local.address.port;
    this.#found = interfaces.find((each) => each.host === host) ?? null;
    local.amend({ addressBytes: hostToBytes(host), address: { host, port } });
  }
}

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
 * A specific bind address is used as is. For a wildcard, private addresses come
 * first, then other routable ones, then loopback. Ties prefer an interface with a default route (container
 * bridges have none), then IPv4 (IPv6 when bound to `::`), then the larger network. String order
 * decides the rest, so that every start makes the same choice.
 *
 * @remarks memberlist finalAdvertiseAddr, with a fallback instead of a failure on hosts that have no
 * private address
 */
export function chooseAdvertiseHost(bound: Address, interfaces: Interfaces): string {
  if (!isWildcard(bound.host)) return bound.host;
  const prefersV6 = bound.host === '::';
  const rank = (address: InterfaceAddress): number => {
    const scope = isPrivateHost(address.host) ? 0 : isLocalScope(address.host) ? 2 : 1;
    const route = address.hasDefaultRoute === true ? 0 : 1;
    return scope * 4 + route * 2 + (isV6(address.host) === prefersV6 ? 0 : 1);
  };
  const usable = interfaces.filter(({ host }) => {
    return !isV6(host) || (prefersV6 && !isLinkLocalV6(host));
  });
  const [best] = usable.sort(
    (a, b) => rank(a) - rank(b) || a.prefixBits - b.prefixBits || (a.host < b.host ? -1 : 1),
  );
  return best?.host ?? (prefersV6 ? '::1' : '127.0.0.1');
}

/** Whether a bind address stands for all interfaces. */
function isWildcard(host: string | undefined): boolean {
  return host === '0.0.0.0' || host === '::';
}

function isV6(host: string): boolean {
  return host.includes(':');
}

const HOUR_MS = 3_600_000;
