import type { LoggingOptions } from '../../config.ts';
import type { Uses } from '../../replica/context.ts';
import { keyspacesOf } from '../../store/keyspaces.ts';
import type { TableStats } from './stats.ts';

type Context = Uses<'life' | 'localName' | 'logger' | 'replica'>;

/** What the periodic lines report. */
export interface LoggedNode {
  readonly hostname: string;
  healthScore(): number;
  stats(): TableStats;
}

/**
 * Logs the statistics of each network, and the health score while it is not 0, until the node stops.
 *
 * @remarks networkdb: the stats and health lines of gossip().
 */
export function startPeriodicLog(
  context: Context,
  node: LoggedNode,
  options: LoggingOptions,
): void {
  const { life, localName, logger, replica } = context;
  const who = { node: localName, hostname: node.hostname };
  const every = (intervalMs: number | false, log: (intervalMs: number) => void): void => {
    if (intervalMs === false) return;
    life.after(intervalMs, () => {
      every(intervalMs, log);
      log(intervalMs);
    });
  };
  every(options.statsIntervalMs, (intervalMs) => {
    for (const [network, { peers, entries, own, relay }] of Object.entries(node.stats().networks)) {
      const writes = keyspacesOf(network).reduce(
        (sum, keyspace) => sum + (replica.writeCounts.get(keyspace) ?? 0),
        0,
      );
      const messagesPerSecond = Math.round((100_000 * writes) / intervalMs) / 100;
      const figures = { peers, entries, queueLength: own + relay, messagesPerSecond };
      logger.info({ ...who, network, ...figures }, 'statistics of a network');
    }
    replica.writeCounts.clear();
  });
  every(options.healthIntervalMs, () => {
    const healthScore = node.healthScore();
    if (healthScore > 0)
      logger.warn({ ...who, healthScore }, 'this node is slow or poorly connected');
  });
}
