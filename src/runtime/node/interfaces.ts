import { networkInterfaces } from 'node:os';

import { canonicalHost } from '../network/address.ts';
import type { InterfaceAddress } from '../network/transport.ts';
import { defaultRouteInterfaces } from './default-route.ts';
import { isVirtualNetwork } from './virtual-networks.ts';

/** Returns the addresses of all active interfaces, or an empty list if the system denies access. */
export function interfaceAddresses(): readonly InterfaceAddress[] {
  const found: InterfaceAddress[] = [];
  const defaults = defaultRouteInterfaces();
  for (const [name, addresses] of Object.entries(interfacesOrNone())) {
    const hasDefaultRoute = defaults.has(name);
    const isVirtual = isVirtualNetwork(name);
    for (const { address, cidr, internal } of addresses ?? []) {
      const host = canonicalHost(address);
      if (host === null) continue;
      const fullLength = host.includes(':') ? 128 : 32;
      const prefixBits = cidr === null ? fullLength : Number(cidr.slice(cidr.indexOf('/') + 1));
      found.push({ host, name, prefixBits, isInternal: internal, hasDefaultRoute, isVirtual });
    }
  }
  return found;
}

function interfacesOrNone(): ReturnType<typeof networkInterfaces> {
  try {
    return networkInterfaces();
  } catch {
    return {}; // refused in some sandboxes; the caller then asks for an address to advertise
  }
}
