import ipaddr from 'ipaddr.js';

import type { Rule } from '../../runtime/index.ts';

/**
 * The CIDR blocks from which members are accepted.
 *
 * Alive claims about or from addresses outside these blocks are ignored. An IPv4 address
 * never lies in an IPv6 block, nor the other way round; mapped addresses count as IPv4.
 *
 * @remarks memberlist CIDRsAllowed. Go treats an empty list as "allow all"; we reject it as invalid.
 */
export class AllowedNetworks {
  readonly #blocks: readonly ReturnType<typeof ipaddr.parseCIDR>[] | null;

  /** @param blocks - validated CIDR blocks such as `10.0.0.0/8`; null allows all addresses */
  constructor(blocks: readonly string[] | null) {
    this.#blocks = blocks?.map((text) => ipaddr.parseCIDR(text.trim())) ?? null;
  }

  /** Whether a canonical host may be a member or send alive claims. */
  allows(host: string): boolean {
    if (this.#blocks === null) return true;
    const address = ipaddr.process(host);
    return this.#blocks.some(
      ([base, bits]) => base.kind() === address.kind() && address.match(base, bits),
    );
  }
}

/** Whether a value is a string in CIDR notation. */
export function isAddressBlock(text: unknown): text is string {
  return typeof text === 'string' && ipaddr.isValidCIDR(text.trim());
}

export const allowedNetworksRule: Rule<readonly string[] | null> = (given, path, validator) => {
  if (given === undefined) return null;
  const holds = Array.isArray(given) && given.length > 0 && given.every(isAddressBlock);
  validator.check(holds, path, given, 'a non-empty list of address blocks such as 10.0.0.0/8');
  return holds ? Object.freeze(given.slice()) : null;
};
