import type { Aim, Cell, Report, ReportTable } from '../../../testkit/report/report.ts';
import { entryBytes } from '../../tables/entries.ts';
import { PACKET_KINDS } from '../../tables/packets.ts';
import { STREAM_KINDS } from '../../tables/traffic.ts';
import type { QuietInput, QuietOutcome } from './play.ts';

/** One cluster and what it sent. */
export interface PlayedCluster {
  readonly input: QuietInput;
  readonly outcome: QuietOutcome;
}

/** Send rates per second and node, over all clusters of one wire and size. */
interface Rates {
  readonly wire: QuietInput['wire'];
  readonly nodes: number;
  readonly entries: number;
  readonly packets: number;
  readonly probeBytes: number;
  readonly gossipBytes: number;
  readonly streams: number;
  readonly exchangeBytes: number;
  readonly tableBytes: number;
  readonly fallbackBytes: number;
  readonly syncBytes: number;
}

/** At this interval, Go exchanges the whole table with one random member, in both directions. */
const GO_SYNC_SECONDS = 30;

/** Builds the report. */
export function quietReport(played: readonly PlayedCluster[]): Report {
  const rates = ratesOf(played);
  const ours = rates.filter(({ wire }) => wire === 'protobuf');
  return {
    tables: [
      tableOfRates('The default wire', ours),
      tableOfRates(
        'The memberlist wire',
        rates.filter(({ wire }) => wire === 'memberlist'),
      ),
    ],
    aims: aimsOf(ours),
    plots: [],
  };
}

function ratesOf(played: readonly PlayedCluster[]): readonly Rates[] {
  const groups = new Map<string, PlayedCluster[]>();
  for (const each of played) {
    const { wire, nodes, entries } = each.input;
    const key = [wire, nodes, entries].join(' ');
    groups.set(key, [...(groups.get(key) ?? []), each]);
  }
  return [...groups.values()].map((group) => {
    const [{ input }] = group as [PlayedCluster, ...PlayedCluster[]];
    const nodeSeconds = group.reduce((sum, each) => sum + each.input.nodes * each.input.seconds, 0);
    const rate = (read: (outcome: QuietOutcome) => number): number =>
      group.reduce((sum, { outcome }) => sum + read(outcome), 0) / nodeSeconds;
    const total = (sizes: Readonly<Record<string, number>>, kinds: readonly string[]): number =>
      kinds.reduce((sum, kind) => sum + (sizes[kind] ?? 0), 0);
    return {
      wire: input.wire,
      nodes: input.nodes,
      entries: input.entries,
      packets: rate(({ traffic }) => total(traffic.packets, PACKET_KINDS)),
      probeBytes: rate(({ traffic }) => traffic.packetBytes.probe),
      gossipBytes: rate(
        ({ traffic }) => total(traffic.packetBytes, PACKET_KINDS) - traffic.packetBytes.probe,
      ),
      streams: rate(({ traffic }) => total(traffic.streams, STREAM_KINDS)),
      exchangeBytes: rate(({ traffic }) => traffic.streamBytes.exchange),
      tableBytes: rate(({ traffic }) => traffic.streamBytes.tables),
      fallbackBytes: rate(({ traffic }) => traffic.streamBytes.probe),
      syncBytes: rate((outcome) => outcome.syncBytes),
    };
  });
}

/** Uncompressed table bytes per second that a Go node sends. */
function goRate({ entries }: Rates): number {
  return (entries * entryBytes('node0') * 2) / GO_SYNC_SECONDS;
}

function tableOfRates(title: string, rates: readonly Rates[]): ReportTable {
  return {
    title: `${title}: idle traffic per second and node`,
    columns: [
      ...['nodes', 'entries', 'all bytes', 'packets', 'probe bytes', 'gossip bytes', 'streams'],
      ...[
        'push/pull bytes',
        'bulk sync bytes',
        'stream probe bytes',
        'bulk sync before compression',
      ],
      "Go's rule",
    ],
    rows: rates.map((rate): Cell[] => {
      const { probeBytes, gossipBytes, exchangeBytes, tableBytes, fallbackBytes } = rate;
      return [
        ...[rate.nodes, rate.entries],
        probeBytes + gossipBytes + exchangeBytes + tableBytes + fallbackBytes,
        ...[rate.packets, probeBytes, gossipBytes, rate.streams],
        ...[exchangeBytes, tableBytes, fallbackBytes, rate.syncBytes],
        goRate(rate),
      ];
    }),
    notes: [
      `Payload of UDP and TCP; not encrypted. An entry takes ${entryBytes('node0')} bytes in a bulk sync.`,
      'Probe bytes include the checksums that members use to compare tables.',
      "Go's rule: entries x bytes x 2 / 30 s. Each node sends the table in one sync that it starts and in one started by",
      'another node.',
    ],
  };
}

function aimsOf(ours: readonly Rates[]): readonly Aim[] {
  return ours
    .filter(({ entries }) => entries === 10_000)
    .map((rate): Aim => {
      const go = goRate(rate);
      return {
        what: `${rate.nodes} nodes, 10,000 entries: table bytes per second and node`,
        ours: rate.tableBytes,
        peer: go,
        aim: "below 1 % of Go's",
        isMet: rate.tableBytes < go / 100,
      };
    });
}
