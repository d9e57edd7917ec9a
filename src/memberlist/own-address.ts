import type { Address, InterfaceAddress, Timer } from '../runtime/index.ts';
import { hostToBytes, isLocalScope, isPrivateHost } from '../runtime/index.ts';
import { chooseAdvertiseHost, isOnBridge, isWildcard, rivalsOf } from './config/choose-address.ts';
import type { Uses } from './member-context.ts';
import { isMember } from './members/member.ts';

type Interfaces = readonly InterfaceAddress[];

interface Context extends Uses<'config' | 'keyring' | 'local' | 'ports' | 'warn'> {
  readonly claims: { announceNewStart(): void };
}

/**
 * The advertised address. It is chosen at startup, and again if the machine loses it.
 *
 * A machine's address changes when it wakes up on another network or gets a new lease. Peers then send
 * probes and acks to a dead address. So the address is checked whenever a direct probe times out, and
 * before each reconnect, since a long-isolated node has no one to probe. A healthy cluster never checks.
 *
 * Where the system names no default route, as on macOS and Windows, the address that is left may be a bridge that no
 * other machine reaches. After a move to such an address, the node checks every few seconds what a new start would
 * choose, and so returns to Wi-Fi when Wi-Fi does.
 *
 * Peers see the node as a new process at the new address. As after a restart, they ping the old address
 * and move the name when it does not answer. This works with members of every version.
 *
 * A configured or explicitly bound address cannot change, so a warning asks the operator to restart. There is no
 * warning if the machine never had the address, because traffic to that address must then be forwarded to the machine.
 */
export class OwnAddress {
  readonly #context: Context;
  #warning: Timer | null = null;
  /** Looks for a better address periodically, after a move to an address without a default route. */
  #recheck: Timer | null = null;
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
      this.#warnIfGuessed(interfaces);
      this.#warnIfExposed();
    });
  }

  stop(): void {
    this.#warning?.cancel();
    this.#recheck?.cancel();
  }

  /**
   * Checks that the machine still has the advertised address, and moves to another if it does not. If an earlier move
   * chose an address without a default route, this also looks for a better one.
   */
  review(): void {
    const { local, ports } = this.#context;
    if (this.#bound === null || this.#found === null || !isMember(local)) return;
    const { host: former } = local.address;
    const interfaces = ports.transport.interfaceAddresses();
    const hosts = interfaces.map(({ host }) => host);
    if (hosts.length === 0 || (hosts.includes(former) && this.#recheck === null)) return;
    if (this.#isFixed) return this.#context.warn.addressLost(former, hosts);
    const host = chooseAdvertiseHost(this.#bound, interfaces);
    const next = interfaces.find((each) => each.host === host);
    // While switching networks, a machine has only loopback and perhaps a container bridge.
    const isRoutable = next?.hasDefaultRoute === true || this.#found.hasDefaultRoute !== true;
    const isReal = next !== undefined && !isLocalScope(host) && !isOnBridge(next);
    if (isReal && isRoutable && host !== former) this.#move(former, host, interfaces);
  }

  /** Returns a member's current address. A member at one of our old addresses shares this machine and moved too. */
  currentAddress({ host, port }: Address): Address {
    return { host: this.#formerHosts.has(host) ? this.#context.local.address.host : host, port };
  }

  #move(former: string, host: string, interfaces: Interfaces): void {
    this.#formerHosts.add(former).delete(host);
    this.#take(host, interfaces);
    this.#recheck?.cancel();
    this.#recheck = null;
    if (this.#found?.hasDefaultRoute !== true) this.#recheckLater();
    this.#context.claims.announceNewStart();
    this.#warnIfExposed();
    this.#context.warn.addressChanged(former, host);
    this.#warnIfGuessed(interfaces);
  }

  #recheckLater(): void {
    this.#recheck = this.#context.ports.clock.schedule(RECHECK_MS, () => {
      this.#recheckLater();
      this.review();
    });
  }

  #warnIfGuessed(interfaces: Interfaces): void {
    const { host } = this.#context.local.address;
    const rivals = this.#isFixed ? [] : rivalsOf(host, interfaces);
    if (rivals.length > 0) this.#context.warn.addressGuessed(host, rivals);
  }

  /**
   * Warns if encryption is not enforced: every hour on a public address, once on a private one. `verifyIncoming`
   * and `verifyOutgoing` are easily left off after a migration, and the keys then make the cluster look secure.
   */
  #warnIfExposed(): void {
    this.#warning?.cancel();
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

const RECHECK_MS = 5_000;
const HOUR_MS = 3_600_000;
