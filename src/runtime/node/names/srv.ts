import { promises } from 'node:dns';

import { TransportError } from '../../errors.ts';
import type { Address, Resolver } from '../../network/transport.ts';
import { addAbortListener, removeAbortListener } from '../../time/waiters.ts';
import { systemCode } from '../transport/sockets.ts';
import { usableHosts } from './resolver.ts';

/**
 * Asks DNS for the SRV records of a name: the host names and ports of a service.
 *
 * @param servers - name server IP addresses with an optional `:port`; defaults to the system's
 * @returns an empty list if the name has no records, because it may get some later
 * @throws TransportError with `ERR_NAME_LOOKUP`, also when the signal aborts
 */
export async function nodeServices(
  name: string,
  servers: readonly string[] | undefined,
  signal: AbortSignal,
): Promise<readonly Address[]> {
  try {
    const records = await ask(servers, signal, (resolver) => resolver.resolveSrv(name));
    return records.map((record) => ({ host: record.name, port: record.port }));
  } catch (cause) {
    const code = systemCode(cause) ?? '';
    if (NOT_FOUND_CODES.includes(code)) return [];
    const text = `cannot look up the service ${JSON.stringify(name)}: ${code}`;
    throw new TransportError('ERR_NAME_LOOKUP', text, { host: name, cause });
  }
}

/**
 * Creates a resolver that asks only the given name servers, for both families.
 *
 * @param signal - fails the lookups, so that none outlasts the node
 */
export function serverResolver(servers: readonly string[], signal: AbortSignal): Resolver {
  return {
    lookup(host, done): void {
      const answers = ask(servers, signal, async (resolver) => {
        const both = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)]);
        return usableHosts(both.flatMap((it) => (it.status === 'fulfilled' ? it.value : [])));
      });
      void answers
        .catch(() => [])
        .then((hosts) => {
          const text = `no address found for ${JSON.stringify(host)} at ${servers.join(', ')}`;
          done(
            hosts.length > 0 ? null : new TransportError('ERR_NAME_LOOKUP', text, { host }),
            hosts,
          );
        });
    },
  };
}

/** Runs queries at name servers, and cancels them when the signal aborts. */
async function ask<Answer>(
  servers: readonly string[] | undefined,
  signal: AbortSignal,
  query: (resolver: promises.Resolver) => Promise<Answer>,
): Promise<Answer> {
  signal.throwIfAborted();
  const resolver = new promises.Resolver({ timeout: TRY_MS, tries: 2 });
  if (servers !== undefined) resolver.setServers(servers);
  const cancel = (): void => {
    resolver.cancel();
  };
  addAbortListener(signal, cancel);
  try {
    return await query(resolver);
  } finally {
    removeAbortListener(signal, cancel);
  }
}

/** The name does not exist, or has no SRV records. */
const NOT_FOUND_CODES = ['ENOTFOUND', 'ENODATA'];
const TRY_MS = 2_000;
