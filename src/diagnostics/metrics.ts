import type { NetworkDB, NetworkDBStats } from '../networkdb/index.ts';
import { VERSION } from '../runtime/index.ts';
import { limitsOf } from './report.ts';

/*
 * Metrics in the Prometheus text format. Their names are stable even if internal counters are
 * renamed. Every metric starts at 0, so the first event shows up as a change.
 */

/** All metrics of a node. */
export function metricsText(db: NetworkDB): string {
  const stats = db.stats();
  const limits = limitsOf(db);
  const lines = [
    ...family('networkdb_info', 'gauge', 'Version of the package; always 1.', [
      [{ version: VERSION }, 1],
    ]),
    ...family(
      'networkdb_members',
      'gauge',
      'Known nodes by state; alive and suspect ones are members.',
      Object.entries(stats.membership.states).map(([state, count]) => [{ state }, count]),
    ),
    ...family(
      'networkdb_limit_used',
      'gauge',
      'How much of a limit is used.',
      limits.map(({ limit, used }) => [{ limit }, used]),
    ),
    ...family(
      'networkdb_limit_allowed',
      'gauge',
      'The most that the limit allows.',
      limits.map(({ limit, allowed }) => [{ limit }, allowed]),
    ),
  ];
  for (const [name, help, read] of GAUGES) {
    lines.push(...family(name, 'gauge', help, [[{}, read(stats)]]));
  }
  const counters = { ...stats.tables.counters, ...stats.membership.counters };
  for (const [name, help, counted] of COUNTERS) {
    lines.push(...family(name, 'counter', help, [[{}, sumOf(counters, counted)]]));
  }
  const stalled = stats.membership.stalledMs / 1_000;
  const help = 'Time that the event loop was blocked, in stalls of 0.1 s or more.';
  lines.push(...family('networkdb_loop_stalled_seconds_total', 'counter', help, [[{}, stalled]]));
  return `${lines.join('\n')}\n`;
}

type Sample = readonly [labels: Readonly<Record<string, string>>, value: number];

function family(
  name: string,
  type: 'gauge' | 'counter',
  help: string,
  samples: readonly Sample[],
): string[] {
  const lines = samples.map(([labels, value]) => {
    const pairs = Object.entries(labels).map(([label, text]) => `${label}="${text}"`);
    return `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${value}`;
  });
  return [`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`, ...lines];
}

/** A name ending in a dot matches all counters with that prefix. */
function sumOf(counters: Readonly<Record<string, number>>, counted: string): number {
  if (!counted.endsWith('.')) return counters[counted] ?? 0;
  const parts = Object.entries(counters).filter(([name]) => name.startsWith(counted));
  return parts.reduce((sum, [, count]) => sum + count, 0);
}

const GAUGES: readonly (readonly [string, string, (stats: NetworkDBStats) => number])[] = [
  [
    'networkdb_health_score',
    'Signs that this node is overloaded or badly connected; 0 is healthy.',
    ({ membership }) => membership.healthScore,
  ],
  [
    'networkdb_networks',
    'Networks that this node has joined.',
    ({ tables }) => Object.keys(tables.networks).length,
  ],
  [
    'networkdb_entries',
    'Table entries that readers see.',
    ({ tables }) => tables.entries - tables.tombstones - tables.hidden,
  ],
  [
    'networkdb_hidden_entries',
    'Entries of failed members, which readers do not see.',
    ({ tables }) => tables.hidden,
  ],
  [
    'networkdb_member_lag_seconds',
    'The longest time that a member has been missing entries that this node has.',
    ({ tables }) =>
      Object.values(tables.lag).reduce((max, { behindMs }) => Math.max(max, behindMs), 0) / 1000,
  ],
  [
    'networkdb_queued_events',
    'Table events that wait to be sent.',
    ({ tables: { queued } }) => queued.own + queued.relay + queued.cluster + queued.oversize,
  ],
];

/** Name, help, and the counter of `stats()`. */
export const COUNTERS: readonly (readonly [string, string, string])[] = [
  ['networkdb_packets_sent_total', 'Packets sent.', 'packets.sent'],
  ['networkdb_packets_sent_bytes_total', 'Bytes sent in packets.', 'packets.sentBytes'],
  ['networkdb_packets_received_total', 'Packets received.', 'packets.received'],
  ['networkdb_packets_received_bytes_total', 'Bytes received.', 'packets.receivedBytes'],
  ['networkdb_packets_dropped_total', 'Packets refused as invalid or foreign.', 'packets.dropped.'],
  ['networkdb_streams_sent_bytes_total', 'Bytes sent on streams.', 'streams.sentBytes'],
  ['networkdb_streams_received_bytes_total', 'Bytes received.', 'streams.receivedBytes'],
  ['networkdb_streams_rejected_total', 'Requests refused.', 'streams.rejected.'],
  ['networkdb_probes_total', 'Probes of other members.', 'probes.started'],
  ['networkdb_probes_failed_total', 'Probes without an answer.', 'probes.failed'],
  ['networkdb_deaths_total', 'Members that failed or left.', 'claims.dead'],
  ['networkdb_refutations_total', 'Times others wrongly suspected this node.', 'refutations'],
  ['networkdb_exchanges_failed_total', 'Failed push/pulls.', 'pushPulls.failed'],
  [
    'networkdb_events_received_total',
    'Writes received from other members and stored.',
    'tables.accepted',
  ],
  ['networkdb_events_sent_total', 'Table events sent.', 'tables.sent.events'],
  ['networkdb_syncs_total', 'Bulk syncs of tables that were answered.', 'tables.sync.ok'],
  ['networkdb_syncs_failed_total', 'Bulk syncs of tables that failed.', 'tables.sync.failed'],
  ['networkdb_write_conflicts_total', 'Concurrent writes to one key.', 'tables.writeConflicts'],
  ['networkdb_messages_lost_total', 'Times that channels lost messages.', 'channels.lost'],
  ['networkdb_loop_stalls_total', 'Stalls of the event loop of 0.1 s or more.', 'loop.stalls'],
  ['networkdb_warnings_total', 'Warnings for operators.', 'warnings.'],
];
