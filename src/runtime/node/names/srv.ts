import { promises } from 'node:dns';

import { TransportError } from '../../errors.ts';
import type { Address } from '../../network/transport.ts';
import { addAbortListener, removeAbortListener } from '../../time/waiters.ts';
import { systemCode } from '../transport/sockets.ts';

/**
 * Asks DNS for the SRV records of a name: the host names and ports of a service.
 *
 * @param servers - name server IP addresses with an optional `:port`; defaults to the system's
 * @returns an empty list if the name has no records, because it may get some later
 * @throws TransportError with `ERR_NAME_LOOKUP`, also when the signal aborts
 * @throws TypeError before any query if a server is not an IP address
 */
export async function nodeServices(
  name: string,
  servers: readonly string[] | undefined,
  signal: AbortSignal,
): Promise<readonly Address[]> {
  const resolver = new promises.Resolver({ timeout: TRY_MS, tries: 2 });
  if (servers !== undefined) resolver.setServers(servers);
  const cancel = (): void => {
    resolver.cancel();
  };
  addAbortListener(signal, cancel);
  try {
    const records = await resolver.resolveSrv(name);
    return records.map((record) => ({ host: record.name, port: record.port }));
  } catch (cause) {
    const code = systemCode(cause) ?? '';
    if (NOT_FOUND_CODES.includes(code)) return [];
    const text = `cannot look up the service ${JSON.stringify(name)}: ${code}`;
    throw new TransportError('ERR_NAME_LOOKUP', text, { host: name, cause });
  } finally {
    removeAbortListener(signal, cancel);
  }
}

/** The name does not exist, or has no SRV records. */
const NOT_FOUND_CODES = ['ENOTFOUND', 'ENODATA'];
const TRY_MS = 2_000;
