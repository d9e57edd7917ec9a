import type { Address, InterfaceAddress } from '../../runtime/index.ts';
import { hostToBytes } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import { isMember } from '../members/member.ts';
import type { AdvertiseChoice } from './advertise.ts';
import { chooseAdvertiseHost } from './advertise.ts';

/**
 * The advertised address. It is chosen at startup, and again if the machine loses it.
 *
 * A machine's address changes when it wakes up on another network or gets a new lease. Peers then send
 * probes and acks to a dead address. So the address is checked whenever a direct probe times out, and
 * whenever a reconnect fails, since a long-isolated node has no one to probe. A healthy cluster never checks.
 *
 * Peers see the node as a new process at the new address. As after a restart, they ping the old address
 * and move the name when it does not answer. This works with members of every version.
 *
 * A configured or explicitly bound address cannot change, so a warning asks the operator to restart.
 * There is no warning if the machine never had the address, which means that traffic is forwarded from it.
 */
export class OwnAddress {
  readonly #core: MemberContext;
  readonly #announce: () => void;
  #bound: Address | null = null;
  /** The interface that has the advertised address, or null if none does. */
  #found: InterfaceAddress | null = null;
  /** Addresses that this node advertised earlier. */
  readonly #formerHosts = new Set<string>();

  /** @param announce - gossips the local record */
  constructor(core: MemberContext, announce: () => void) {
    this.#core = core;
    this.#announce = announce;
  }

  /** Makes the initial choice, right after the sockets are bound. */
  choose(bound: Address): AdvertiseChoice {
    const { config, ports } = this.#core;
    const interfaces = ports.transport.interfaceAddresses();
    this.#bound = bound;
    const choice = chooseAdvertiseHost(bound, config.advertiseAddress, interfaces);
    this.#take(choice.host, interfaces);
    return choice;
  }

  /** Checks that the machine still has the address. */
  review(): void {
    const { local, ports } = this.#core;
    if (this.#bound === null || this.#found === null || !isMember(local)) return;
    const { host: former } = local.address;
    const interfaces = ports.transport.interfaceAddresses();
    if (interfaces.length === 0 || interfaces.some(({ host }) => host === former)) return;
    if (this.#isFixed) return this.#askForRestart(former, interfaces);
    const { host, doubt } = chooseAdvertiseHost(this.#bound, null, interfaces);
    const next = interfaces.find((each) => each.host === host);
    // While switching networks, a machine has only loopback and perhaps a container bridge.
    const isRoutable = next?.hasDefaultRoute === true || this.#found.hasDefaultRoute !== true;
    if (doubt !== 'loopback' && isRoutable) this.#move(former, host, interfaces);
  }

  /** Returns a member's current address. A member at one of our old addresses shares this machine and moved too. */
  today({ host, port }: Address): Address {
    return { host: this.#formerHosts.has(host) ? this.#core.local.address.host : host, port };
  }

  #move(former: string, host: string, interfaces: readonly InterfaceAddress[]): void {
    const { events, local, ports } = this.#core;
    const startId = new Uint8Array(local.startId.length);
    ports.entropy.fill(startId);
    local.amend({ startId });
    this.#formerHosts.add(former).delete(host);
    this.#take(host, interfaces);
    this.#announce();
    const text = `this machine's address changed from ${former} to ${host}; announcing the new address`;
    events.warn('WARN_ADDRESS_CHANGED', text, { former, host });
  }

  #askForRestart(former: string, interfaces: readonly InterfaceAddress[]): void {
    const { events, reminders } = this.#core;
    if (!reminders.isDue('address')) return;
    const hosts = interfaces.map(({ host }) => host);
    const text =
      `this machine no longer has the address ${former}, which this node advertises: restart it ` +
      `with bindAddress or advertiseAddress set to one that the machine has (${hosts.join(', ')})`;
    events.warn('WARN_ADDRESS_CHANGED', text, { former, interfaces: hosts });
  }

  get #isFixed(): boolean {
    const isWildcard = this.#bound?.host === '0.0.0.0' || this.#bound?.host === '::';
    return !isWildcard || this.#core.config.advertiseAddress !== null;
  }

  #take(host: string, interfaces: readonly InterfaceAddress[]): void {
    const { config, local } = this.#core;
    const port = config.advertisePort ?? this.#bound?.port ?? local.address.port;
    this.#found = interfaces.find((each) => each.host === host) ?? null;
    local.amend({ addressBytes: hostToBytes(host), address: { host, port } });
  }
}
