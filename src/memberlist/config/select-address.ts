import ipaddr from 'ipaddr.js';

import type { InterfaceAddress } from '../../runtime/index.ts';
import { canonicalHost, ConfigError, isLinkLocalV6 } from '../../runtime/index.ts';
import { AllowedNetworks, isAddressBlock } from './allowed-networks.ts';
import { isV6, isWildcard } from './choose-address.ts';

/*
 * A selector is a subnet or the name of an interface. It stands for this machine's address there, so all replicas can
 * share one value.
 */

/** A setting that holds a selector, as an error names it. */
interface Setting {
  readonly path: string;
  readonly value: unknown;
}

export function isSubnet(text: string): boolean {
  const [, base = ''] = /^([^/[]+)\/\d+$/.exec(text) ?? [];
  return canonicalHost(base) !== null && isAddressBlock(text);
}

/** Whether a text could name an interface, such as `eth0`, `eth0.100`, `eth0:1` or `Ethernet 2`. */
export function isInterfaceName(text: string): boolean {
  return /^\p{L}[^./:]*(\.\d+)*(:\w+)?$/u.test(text);
}

/**
 * Returns the one address that a selector matches, among those that the node will listen on. On an interface with both
 * families, IPv4 is preferred. A floating address counts only if the machine's own does not match.
 *
 * @throws ConfigError with `ERR_CONFIG_INVALID`, which lists the machine's addresses, if none or several match
 */
export function selectHost(
  selector: string,
  bindAddress: string | null,
  interfaces: readonly InterfaceAddress[],
  setting: Setting,
): string {
  const subnet = isSubnet(selector) ? new AllowedNetworks([selector]) : null;
  const matches = interfaces
    .filter(({ host, name }) => subnet?.allows(host) ?? name === selector)
    .filter(({ host }) => !isLinkLocalV6(host));
  const heard = matches.filter(({ host }) => listensOn(bindAddress, host));
  const fixed = heard.filter((it) => !heard.some((own) => floatsBeside(it, own)));
  const distinct = [...new Set(fixed.map(({ host }) => host))];
  const hosts = distinct.every(isV6) ? distinct : distinct.filter((host) => !isV6(host));
  const [only] = hosts;
  if (only !== undefined && hosts.length === 1) return only;
  const none = matches.length === 0 ? 'none matches' : 'bindAddress listens on none that matches';
  const problem = only === undefined ? none : `${hosts.join(' and ')} match`;
  const rule = `an IP address, or a subnet or interface with one address of this machine, but ${problem}; ${listOfAddresses(interfaces)}`;
  throw new ConfigError([{ ...setting, rule }]);
}

/** Lists the addresses that a selector can match, for an error. */
export function listOfAddresses(interfaces: readonly InterfaceAddress[]): string {
  const texts = interfaces
    .filter(({ host }) => !isLinkLocalV6(host))
    .map(({ host, name, prefixBits }) => `${host}/${prefixBits}${name ? ` on ${name}` : ''}`);
  return texts.length === 0
    ? 'the system lists no addresses'
    : `this machine has ${texts.join(', ')}`;
}

/** Returns the selector to suggest for an address: its subnet, or its interface if it is alone there, as in many VPNs. */
export function selectorOf(address: InterfaceAddress): string {
  const { host, name, prefixBits } = address;
  if (!hasSubnet(address)) return name ?? host;
  const family = isV6(host) ? ipaddr.IPv6 : ipaddr.IPv4;
  return `${family.networkAddressFromCIDR(`${host}/${prefixBits}`).toString()}/${prefixBits}`;
}

/**
 * Whether an address looks like one that a failover moves between machines, as keepalived does: it has no subnet, and
 * shares the interface or lies in the subnet of an address that has one. A tunnel's only address does neither.
 */
function floatsBeside(address: InterfaceAddress, own: InterfaceAddress): boolean {
  if (hasSubnet(address) || !hasSubnet(own) || isV6(address.host) !== isV6(own.host)) return false;
  const sharesInterface = own.name !== undefined && own.name === address.name;
  return sharesInterface || new AllowedNetworks([selectorOf(own)]).allows(address.host);
}

function hasSubnet({ host, prefixBits }: InterfaceAddress): boolean {
  return prefixBits < (isV6(host) ? 128 : 32);
}

function listensOn(bindAddress: string | null, host: string): boolean {
  if (bindAddress === null) return true;
  return isWildcard(bindAddress) ? isV6(bindAddress) || !isV6(host) : host === bindAddress;
}
