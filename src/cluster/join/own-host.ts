import type { Uses } from '../../memberlist/index.ts';
import type { Address } from '../../runtime/index.ts';
import { isLocalScope } from '../../runtime/index.ts';

type Context = Uses<'local' | 'ports'>;

/** Whether an address is this node's. */
export function isOwnAddress(context: Context, { host, port }: Address): boolean {
  return port === context.local.address.port && isOwnHost(context, host);
}

/**
 * Whether a host is one of this machine's addresses. That includes loopback, to which `/etc/hosts` often maps the
 * machine's name.
 */
export function isOwnHost({ local, ports }: Context, host: string): boolean {
  if (host === local.address.host) return true;
  // If this node advertises a loopback address, such as 127.0.0.2, any other loopback address belongs to another
  // member.
  if (isLocalScope(local.address.host)) return false;
  return isLocalScope(host) || ports.transport.interfaceAddresses().some((it) => it.host === host);
}

export function isOnThisMachine(context: Context, host: string): boolean {
  return isLocalScope(host) || isOwnHost(context, host);
}

/** Members that each bind one address of a machine are hosts of their own. A laptop's `localhost` is none. */
export function isOtherHost(context: Context & Uses<'config'>, host: string): boolean {
  const { config, local } = context;
  if (config.bindAddress !== local.address.host) return !isOnThisMachine(context, host);
  return ![local.address.host, '127.0.0.1', '::1'].includes(host);
}
