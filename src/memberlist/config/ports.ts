import type { Logger, Resolver } from '../../runtime/index.ts';
import { hostLogger, quietLogger, silentLogger, SIMULATED_MEMORY } from '../../runtime/index.ts';
import {
  emitProcessWarning,
  nodeClock,
  nodeEntropy,
  nodeFiles,
  nodeMemory,
  nodeRandom,
  nodeResolver,
  NodeTransport,
} from '../../runtime/node/index.ts';
import type { MemberlistOptions, RuntimeOptions } from './config.ts';
import type { DnsConfig } from './tuning.ts';

/**
 * The system services of one instance, such as its clock and transport, with defaults filled in. They are ports in the
 * sense of "ports and adapters".
 */
export type Ports = RuntimeOptions &
  Required<Omit<RuntimeOptions, 'onListenerThrow'>> & {
    /** Whether the user gave a logger. */
    readonly hasLogger: boolean;
    /** Prints a warning if neither a logger nor a listener would get it. */
    readonly printWarning: (code: string, message: string, detail?: string) => void;
  };

/** Returns the system services that the options replace, including the shorthand `logger`. */
export function runtimeOf({
  logger,
  runtime,
}: Pick<MemberlistOptions, 'logger' | 'runtime'>): RuntimeOptions | undefined {
  return logger === undefined ? runtime : { ...runtime, logger };
}

/**
 * Fills in the Node implementation of each system service that the user did not supply.
 *
 * @param dns - configures the default resolver, or a custom resolver's timeout; omit it for the defaults
 */
export function resolvePorts(options: RuntimeOptions = {}, dns?: DnsConfig): Ports {
  const logger =
    options.logger === undefined ? silentLogger : hostLogger(options.logger, emitProcessWarning);
  const clock = options.clock ?? nodeClock();
  const isSimulated = options.clock !== undefined && options.transport !== undefined;
  return {
    clock,
    random: options.random ?? nodeRandom(),
    entropy: options.entropy ?? nodeEntropy(),
    transport: options.transport ?? new NodeTransport({ logger: quietLogger(logger, clock) }),
    resolver: resolverOf(options.resolver, logger, dns),
    files: options.files ?? nodeFiles(),
    memory: options.memory ?? (isSimulated ? SIMULATED_MEMORY : nodeMemory()),
    logger,
    hasLogger: options.logger !== undefined,
    printWarning: emitProcessWarning,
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
