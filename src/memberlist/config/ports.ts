import type { Logger, Resolver } from '../../runtime/index.ts';
import { forgivingLogger, quietLogger, silentLogger } from '../../runtime/index.ts';
import {
  nodeClock,
  nodeEntropy,
  nodeFiles,
  nodeRandom,
  nodeResolver,
  NodeTransport,
} from '../../runtime/node/index.ts';
import type { RuntimeOptions } from './config.ts';
import type { DnsConfig } from './tuning.ts';

/** The runtime ports of one instance, with defaults filled in. */
export type Ports = RuntimeOptions & Required<Omit<RuntimeOptions, 'onListenerThrow'>>;

/**
 * Fills in the Node implementation of each port that was not supplied.
 *
 * @param dns - configures the default resolver, or a custom resolver's timeout; omit it for the defaults
 */
export function resolvePorts(options: RuntimeOptions = {}, dns?: DnsConfig): Ports {
  const logger = options.logger === undefined ? silentLogger : forgivingLogger(options.logger);
  const clock = options.clock ?? nodeClock();
  return {
    clock,
    random: options.random ?? nodeRandom(),
    entropy: options.entropy ?? nodeEntropy(),
    transport: options.transport ?? new NodeTransport({ logger: quietLogger(logger, clock) }),
    resolver: resolverOf(options.resolver, logger, dns),
    files: options.files ?? nodeFiles(),
    logger,
    onListenerThrow: options.onListenerThrow,
  };
}

function resolverOf(given: Resolver | undefined, logger: Logger, dns?: DnsConfig): Resolver {
  if (dns === undefined) return given ?? nodeResolver({ logger });
  const { timeoutMs, tcpTimeoutMs: dnsTimeoutMs } = dns;
  if (given !== undefined) return given.within?.(timeoutMs) ?? given;
  const dnsConfigPath = dns.tcp === false ? false : dns.configPath;
  return nodeResolver({ logger, timeoutMs, dnsConfigPath, dnsTimeoutMs });
}
