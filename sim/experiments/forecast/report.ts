import type { Cell, Report, ReportTable } from '../../../testkit/report/report.ts';
import { quantile } from '../../../testkit/report/statistics.ts';
import { PACKET_KINDS } from '../../tables/packets.ts';
import { configOf, sharedOptions } from './config.ts';
import { hintsFor } from './hints.ts';
import type { ForecastInput, ForecastOutcome } from './play.ts';

/** One cluster and what happened in it. */
export interface PlayedForecast {
  readonly input: ForecastInput;
  readonly outcome: ForecastOutcome;
}

/** All clusters of one configuration. */
interface Forecast {
  readonly input: ForecastInput;
  readonly outcomes: readonly ForecastOutcome[];
}

/** What the clusters say. */
export function forecastReport(played: readonly PlayedForecast[]): Report {
  const groups = new Map<string, PlayedForecast[]>();
  for (const each of played) {
    groups.set(each.input.name, [...(groups.get(each.input.name) ?? []), each]);
  }
  const forecasts = [...groups.values()].map((group): Forecast => {
    const [{ input }] = group as [PlayedForecast, ...PlayedForecast[]];
    return { input, outcomes: group.map(({ outcome }) => outcome) };
  });
  return {
    tables: [...tableOfFigures(forecasts), ...tableOfHints(forecasts)],
    aims: [],
  };
}

const ROWS: readonly {
  readonly what: string;
  read(forecast: Forecast): Cell;
}[] = [
  { what: 'crashes', read: (f) => crashes(f) },
  {
    what: 'first node detects a crash, median (s)',
    read: (f) => seconds(f, 'firstMs', 0.5),
  },
  { what: 'first node detects a crash, max (s)', read: (f) => seconds(f, 'firstMs', 1) },
  { what: 'all nodes detect a crash, median (s)', read: (f) => seconds(f, 'allMs', 0.5) },
  { what: 'all nodes detect a crash, max (s)', read: (f) => seconds(f, 'allMs', 1) },
  { what: 'detection time per node, p99 (s)', read: (f) => seconds(f, 'knownMs', 0.99) },
  { what: 'crashes that some node missed for 20 min', read: (f) => sum(f, (o) => o.undetected) },
  {
    what: 'live members declared dead, per hour',
    read: (f) => perHour(f, (o) => o.falseVictims),
  },
  {
    what: 'false fail events on all nodes, per hour',
    read: (f) => perHour(f, (o) => o.falseEvents),
  },
  {
    what: 'false suspect events on all nodes, per hour',
    read: (f) => perHour(f, (o) => o.falseSuspicions),
  },
  { what: 'write reaches all nodes, median (ms)', read: (f) => of(f, 'writeMs', 0.5) },
  { what: 'write reaches all nodes, p99 (ms)', read: (f) => of(f, 'writeMs', 0.99) },
  { what: 'writes that some node lacked a minute later', read: (f) => sum(f, (o) => o.lacking) },
  { what: 'UDP packets/s per node', read: (f) => rate(f, (o) => total(o.traffic.packets)) },
  { what: 'UDP bytes/s per node', read: (f) => packetRate(f) },
  { what: 'UDP bytes/s for probes', read: (f) => rate(f, (o) => o.traffic.packetBytes.probe) },
  {
    what: 'UDP bytes/s for membership',
    read: (f) => rate(f, ({ traffic: { packetBytes: b } }) => b.members + b.networks + b.other),
  },
  { what: 'UDP bytes/s for writes', read: (f) => rate(f, (o) => o.traffic.packetBytes.tables) },
  { what: 'TCP bytes/s per node', read: (f) => rate(f, (o) => o.traffic.streamBytes) },
];

function tableOfFigures(forecasts: readonly Forecast[]): readonly ReportTable[] {
  const [first] = forecasts;
  if (first === undefined) return [];
  const { nodes, lossPercent, latencyMs, jitterMs, entries, writesPerSecond } = first.input;
  const hours = sum(first, (outcome) => outcome.hours);
  return [
    {
      title: `${nodes} nodes, ${lossPercent} % packet loss, links of ${jitterMs > 0 ? `${latencyMs} to ${latencyMs + jitterMs}` : latencyMs} ms`,
      columns: ['', ...forecasts.map(({ input }) => input.name)],
      rows: ROWS.map(({ what, read }) => [what, ...forecasts.map(read)]),
      notes: [
        `Entries: ${entries}. Writes per second in the whole cluster: ${writesPerSecond}. Runs: ${first.outcomes.length}.`,
        `"< n" means none in ${hours.toPrecision(2)} hours, so with 95 % confidence the rate is below n.`,
        'Bytes are the payload that each node sends. CPU load is not simulated.',
        ...(writesPerSecond === 0
          ? ['A few writes were made to measure their delay. The traffic figures exclude them.']
          : []),
      ],
    },
  ];
}

function tableOfHints(forecasts: readonly Forecast[]): readonly ReportTable[] {
  const rows = forecasts.flatMap(({ input }, at) => {
    const { options, leftOut } = sharedOptions(input.config);
    // The others are made of the same file.
    const left = (at === 0 ? leftOut : []).map(
      (name) => `${name} is left out: each simulated node has its own.`,
    );
    return [...hintsFor(configOf(options), input), ...left].map((hint) => [input.name, hint]);
  });
  return rows.length === 0 ? [] : [{ title: 'Hints', columns: ['about', 'hint'], rows }];
}

type Samples = 'firstMs' | 'allMs' | 'knownMs' | 'writeMs';

function of({ outcomes }: Forecast, samples: Samples, share: number): number {
  return quantile(
    outcomes.flatMap((outcome) => outcome[samples]),
    share,
  );
}

function seconds(forecast: Forecast, samples: Samples, share: number): number {
  return of(forecast, samples, share) / 1000;
}

function sum({ outcomes }: Forecast, read: (outcome: ForecastOutcome) => number): number {
  return outcomes.reduce((all, outcome) => all + read(outcome), 0);
}

function rate(forecast: Forecast, read: (outcome: ForecastOutcome) => number): number {
  return sum(forecast, read) / sum(forecast, (outcome) => outcome.nodeSeconds);
}

function packetRate(forecast: Forecast): number {
  return rate(forecast, (outcome) => total(outcome.traffic.packetBytes));
}

function total(kinds: ForecastOutcome['traffic']['packetBytes']): number {
  return PACKET_KINDS.reduce((all, kind) => all + kinds[kind], 0);
}

/** Those that were played; none while nobody probes, fewer in the smallest clusters. */
function crashes(forecast: Forecast): number {
  return sum(forecast, ({ allMs, undetected }) => allMs.length + undetected);
}

/** None at all leaves a rate below three in the time, with 95 %. */
function perHour(forecast: Forecast, read: (outcome: ForecastOutcome) => number): Cell {
  const events = sum(forecast, read);
  const hours = sum(forecast, (outcome) => outcome.hours);
  return events > 0 ? events / hours : `< ${(3 / hours).toFixed(0)}`;
}
