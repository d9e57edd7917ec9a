import type {
  Clock,
  Entropy,
  FileStore,
  Logger,
  Random,
  Resolver,
  Transport,
} from '../../runtime/index.ts';
import { forgivingLogger, quietLogger, silentLogger } from '../../runtime/index.ts';
import type { NodeResolverOptions } from '../../runtime/node/index.ts';
import {
  nodeClock,
  nodeEntropy,
  nodeFiles,
  nodeRandom,
  nodeResolver,
  NodeTransport,
} from '../../runtime/node/index.ts';
import type { RuntimeOptions } from '../config/config.ts';
import type { DnsOptions } from '../config/tuning.ts';

/** The runtime ports of one instance, with defaults filled in. */
export interface Ports {
  readonly clock: Clock;
  readonly random: Random;
  readonly entropy: Entropy;
  readonly transport: Transport;
  readonly resolver: Resolver;
  readonly files: FileStore;
  readonly logger: Logger;
  /** Receives errors thrown by listeners. */
  readonly onListenerThrow?: ((error: unknown) => void) | undefined;
}

/**
 * Fills in the Node implementation of each port that was not supplied.
 *
 * @param dns - configures the default resolver, or a custom resolver's timeout; omit it for the defaults
 */
export function resolvePorts(options: RuntimeOptions = {}, dns?: DnsOptions): Ports {
  const logger = options.logger === undefined ? silentLogger : forgivingLogger(options.logger);
  const clock = options.clock ?? nodeClock();
  return {
    clock,
    random: options.random ?? nodeRandom(),
    entropy: options.entropy ?? nodeEntropy(),
    transport: options.transport ?? new NodeTransport({ logger: quietLogger(logger, clock) }),
    resolver: limited(options.resolver, dns) ?? nodeResolver({ logger, ...resolverOptions(dns) }),
    files: options.files ?? nodeFiles(),
    logger,
    onListenerThrow: options.onListenerThrow,
  };
}

function limited(
  resolver: Resolver | undefined,
  dns: DnsOptions | undefined,
): Resolver | undefined {
  return dns === undefined ? resolver : (resolver?.within?.(dns.timeoutMs) ?? resolver);
}

function resolverOptions(dns: DnsOptions | undefined): NodeResolverOptions {
  if (dns === undefined) return {};
  return {
    timeoutMs: dns.timeoutMs,
    dnsConfigPath: dns.tcp === false ? false : dns.configPath,
    dnsTimeoutMs: dns.tcpTimeoutMs,
  };
}
