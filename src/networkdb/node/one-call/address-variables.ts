import type { PortRange } from '../../../memberlist/index.ts';
import { hasPort, MAX_PORTS, parseJoinTarget, resolvePorts } from '../../../memberlist/index.ts';
import type { Address } from '../../../runtime/index.ts';
import { canonicalHost, ConfigError, isReachableHost } from '../../../runtime/index.ts';
import { bareVariable, nodeEnvironment } from '../../../runtime/node/index.ts';
import type { NetworkDBOptions } from '../../config.ts';
import { resolveNetworkDBConfig } from '../../config.ts';

/*
 * `NETWORKDB_PORTS` and `NETWORKDB_ADVERTISE`: where a member listens, and where others dial it. A variable is read only
 * if no option replaces it.
 */

const PORTS_VARIABLE = 'NETWORKDB_PORTS';
export const ADVERTISE_VARIABLE = 'NETWORKDB_ADVERTISE';

/**
 * The default ports for the worker processes on one host. The range has room for sixteen workers, and for the sixteen
 * that replace them during a reload.
 */
export const DEFAULT_PORTS: PortRange = { from: 7946, to: 7977 };

/** The value of `NETWORKDB_ADVERTISE`. */
export interface Advertised {
  /** An IP address, or a name for one. */
  readonly host: string;
  readonly port: number | null;
}

/**
 * The ports in `NETWORKDB_PORTS`; null if it is not set.
 *
 * @throws ConfigError with `ERR_CONFIG_INVALID`, which names the variable
 */
export function readPorts(): PortRange | null {
  const text = bareVariable(PORTS_VARIABLE);
  if (text === null) return null;
  const [, first, last = first] = /^(\d+)(?:\s*-\s*(\d+))?$/.exec(text) ?? [];
  const [from, to] = [Number(first), Number(last)];
  if (from >= 1 && from <= to && to <= 65_535 && to - from < MAX_PORTS) return { from, to };
  throw refusal(
    PORTS_VARIABLE,
    `a port from 1 to 65535, or a range of up to ${MAX_PORTS} ports such as 17946-17977`,
  );
}

/**
 * The address in `NETWORKDB_ADVERTISE`; null if it is not set, or if the options have an address.
 *
 * @throws ConfigError with `ERR_CONFIG_INVALID`, which names the variable
 */
export function readAdvertised({ advertiseAddress }: NetworkDBOptions): Advertised | null {
  const text = advertiseAddress === undefined ? bareVariable(ADVERTISE_VARIABLE) : null;
  if (text === null) return null;
  const address = addressIn(text);
  if (address === null)
    throw refusal(
      ADVERTISE_VARIABLE,
      'one address that other members can dial, such as 10.0.0.5, 10.0.0.5:9100, fd00::5, [fd00::5]:9100 or a host name',
    );
  return { host: address.host, port: hasPort(text) ? address.port : null };
}

/**
 * Returns the port options that the caller has left out. A node with an advertised port binds one fixed port, because a
 * port mapping leads to a single port. Any other node takes the first free port of a range.
 *
 * @throws ConfigError with `ERR_CONFIG_INVALID` if there is both an advertised port and a range
 */
export function portOptions(
  given: NetworkDBOptions,
  advertised: Advertised | null,
): Pick<NetworkDBOptions, 'advertisePort' | 'bindPort' | 'bindPorts'> {
  const advertisePort = given.advertisePort ?? advertised?.port ?? null;
  const hasOwnPorts = (given.bindPort ?? given.bindPorts ?? null) !== null;
  const ports = hasOwnPorts ? null : readPorts();
  if (advertisePort === null && given.bindPorts !== null)
    return hasOwnPorts ? {} : { bindPorts: ports ?? DEFAULT_PORTS };
  if (ports !== null && ports.from !== ports.to) {
    const setting = given.advertisePort === undefined ? ADVERTISE_VARIABLE : 'advertisePort';
    const reason = advertisePort === null ? 'bindPorts is null' : `${setting} names one port`;
    throw refusal(PORTS_VARIABLE, `a single port, because ${reason}`);
  }
  if (given.advertisePort === undefined && (given.bindPorts ?? null) !== null) {
    const rule = 'without a port, because with the option bindPorts each worker takes another';
    throw refusal(ADVERTISE_VARIABLE, rule);
  }
  return {
    ...(advertisePort !== null && { advertisePort }),
    ...(ports !== null && { bindPort: ports.from }),
  };
}

/**
 * Fills in the option `advertiseAddress`. A host name is looked up once. If it has several addresses, those that belong
 * to this machine are preferred, and after that IPv4 is preferred to IPv6.
 *
 * @throws ConfigError with `ERR_CONFIG_INVALID`, which names the variable
 */
export async function withAdvertisedHost(
  options: NetworkDBOptions,
  { host }: Advertised,
): Promise<NetworkDBOptions> {
  const literal = canonicalHost(host);
  const found = literal === null ? await addressesOfName(host, options) : [literal];
  const { bindAddress = '::' } = options;
  const heard = found.filter((it) => bindAddress === '::' || isV6(it) === isV6(bindAddress));
  const [first, second] = heard.sort((a, b) => Number(isV6(a)) - Number(isV6(b)));
  if (first === undefined)
    throw refusal(
      ADVERTISE_VARIABLE,
      `an ${isV6(bindAddress) ? 'IPv6' : 'IPv4'} address, like the option bindAddress; bindAddress '::' listens on both`,
    );
  if (second !== undefined && isV6(second) === isV6(first))
    throw refusal(ADVERTISE_VARIABLE, `one address, but the name has ${first} and ${second}`);
  return { ...options, advertiseAddress: first };
}

/**
 * Looks up a host name. Returns those of its addresses that belong to this machine, or all usable ones if none does.
 */
function addressesOfName(name: string, { dns = {}, runtime }: NetworkDBOptions): Promise<string[]> {
  const { memberlist } = resolveNetworkDBConfig({ dns });
  const { resolver, transport } = resolvePorts(runtime ?? {}, memberlist.dns);
  return new Promise((resolve, reject) => {
    resolver.lookup(name, (error, hosts) => {
      const usable = hosts.filter(isReachableHost);
      const own = transport.interfaceAddresses().filter(({ host }) => usable.includes(host));
      if (usable.length > 0) return resolve(own.length > 0 ? own.map(({ host }) => host) : usable);
      const reason = error === null ? '' : `, but ${error.message}`;
      reject(refusal(ADVERTISE_VARIABLE, `an IP address, or a name that has one${reason}`));
    });
  });
}

function addressIn(text: string): Address | null {
  // Refuse a slash here, because the parser below would read it as in a seed, which may start with a node's name and a
  // slash. In this variable a slash is a mistake, such as a URL or a prefix length.
  if (text.includes('/')) return null;
  try {
    const address = parseJoinTarget(text, DEFAULT_PORTS.from);
    const literal = canonicalHost(address.host);
    if (literal === null) return HOST_NAME.test(address.host) ? address : null;
    return isReachableHost(literal) ? { ...address, host: literal } : null;
  } catch {
    return null;
  }
}

/**
 * Matches a host name. Its last label must not be a number, because the system would read `8000` or `10.0.5` as an IP
 * address.
 */
const HOST_NAME = /^([\w-]+\.)*(?!\d+\.?$)[\w-]+\.?$/;

function isV6(host: string): boolean {
  return host.includes(':');
}

function refusal(variable: string, rule: string): ConfigError {
  return new ConfigError([{ path: variable, value: nodeEnvironment(variable), rule }]);
}
