import { appendFileSync, writeFileSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';

import type { Command, CommandValues } from '../testkit/report/command.ts';
import { numberOf, readValues, UsageError } from '../testkit/report/command.ts';
import { Progress } from '../testkit/report/progress.ts';
import { tableText } from '../testkit/report/report.ts';
import { commitHere } from '../testkit/report/save.ts';
import type { Extent, Figures } from './framework/bench.ts';
import { compareText } from './framework/compare.ts';
import type { Side } from './framework/programs.ts';
import {
  buildGo,
  buildReleased,
  fetchSwim,
  findBroker,
  FLOOR,
  OURS,
  play,
  playInTurns,
} from './framework/programs.ts';
import { brokerRows } from './brokers/rows.ts';
import type { BenchReport } from './framework/report.ts';
import { failuresText, growthTable, rowsTable } from './framework/report.ts';
import type { Failure, PairOfRuns } from './framework/results.ts';
import { growthOf, resultOf } from './framework/results.ts';
import type { Row } from './rows.ts';
import { RELEASED_ROWS, ROWS } from './rows.ts';
import { SITUATION_ROWS } from './situations/rows.ts';
import { SWIM_ROWS } from './swim/rows.ts';

/**
 * `npm run bench`: measures this library, optionally against another program or 0.1. Every benchmark runs
 * in its own process. The two sides alternate, so that other load on the machine affects both.
 */

const BENCH: Command = {
  name: 'bench',
  summary: 'Measures time, memory and traffic, optionally against Go, swim, Redis, NATS or 0.1.',
  help: `  --against go    compare with Go's memberlist and NetworkDB; builds benchmarks/go, needs Go
  --against swim  compare process clusters with the npm package swim, which it downloads
  --against redis, --against nats
                  compare an HTTP service, tables, presence, channels and socket.io under load;
                  starts a server with TLS on loopback, and downloads its client
  --against floor
                  compare the same loads with the thinnest mesh that Node allows
  --against released
                  compare the codec and tables with 0.1, which it builds from git
  --rows WORDS    comma-separated rows to run: part of a row name, a benchmark (lzw),
                  or a benchmark and its size or part (creates:10000, load-tables:flood)
  --runs N        runs per benchmark and side (default 1 to 5, fewer for slow benchmarks).
                  A run of a load is a warm-up and several passes, which the sides take in turns
  --budget MS     measuring time for each microbenchmark figure (default 150); loads last in proportion
  --quick         one run and one pass, with a third of that budget: a rough look
  --json          print one line of JSON instead of tables
  --out FILE      also write the JSON to FILE
  --list          print the names of the rows
`,
  options: {
    against: { type: 'string' },
    rows: { type: 'string' },
    runs: { type: 'string' },
    budget: { type: 'string' },
    quick: { type: 'boolean' },
    json: { type: 'boolean' },
    out: { type: 'string' },
    list: { type: 'boolean' },
  },
  async run(values) {
    const rows = chosenRows(values);
    if (values['list'] === true) {
      process.stdout.write(rows.map(({ name, bench }) => `${bench.padEnd(16)} ${name}\n`).join(''));
      return 0;
    }
    if (typeof values['out'] === 'string') checkWritable(values['out']);
    const isLine = values['json'] === true;
    const jsonOf = (report: BenchReport): string => JSON.stringify(report, null, isLine ? 0 : 1);
    // Write after every benchmark, so that an interrupted run keeps its results.
    const report = await measure(rows, values, (soFar) => {
      if (typeof values['out'] === 'string') writeFileSync(values['out'], `${jsonOf(soFar)}\n`);
    });
    process.stdout.write(
      isLine
        ? `${jsonOf(report)}\n`
        : `${headText(report)}\n${tableText(rowsTable(report))}\n${tableText(growthTable(report))}`,
    );
    process.stderr.write(failuresText(report));
    return report.failures.length === 0 ? 0 : 1;
  },
};

function chosenRows(values: CommandValues): readonly Row[] {
  const words = typeof values['rows'] === 'string' ? values['rows'].split(',') : [''];
  const { rows: all } = peerOf(values);
  const isMeant = ({ name, bench, size, part }: Row, word: string): boolean =>
    name.includes(word) ||
    bench === word ||
    `${bench}:${size}` === word ||
    `${bench}:${part ?? size}` === word;
  const unknown = words.filter((word) => !all.some((row) => isMeant(row, word)));
  if (unknown.length > 0) throw new UsageError(`no row matches ${unknown.join(' or ')}`);
  return all.filter((row) => words.some((word) => isMeant(row, word)));
}

interface Peer {
  readonly rows: readonly Row[];
  /** @throws Error if the peer is unavailable */
  readonly prepare: () => Promise<{ readonly side: Side; readonly version: string } | null>;
}

const NO_PEER: Peer = {
  rows: [...ROWS, ...SITUATION_ROWS],
  prepare: async () => Promise.resolve(null),
};
const PEERS: ReadonlyMap<unknown, Peer> = new Map([
  ['go', { rows: ROWS, prepare: buildGo }],
  ['swim', { rows: SWIM_ROWS, prepare: fetchSwim }],
  ['redis', { rows: brokerRows('redis'), prepare: () => findBroker('redis') }],
  ['nats', { rows: brokerRows('nats'), prepare: () => findBroker('nats') }],
  ['floor', { rows: brokerRows('floor'), prepare: async () => Promise.resolve(FLOOR) }],
  ['released', { rows: RELEASED_ROWS, prepare: async () => Promise.resolve(buildReleased()) }],
]);

function peerOf({ against }: CommandValues): Peer {
  const peer = against === undefined ? NO_PEER : PEERS.get(against);
  if (peer !== undefined) return peer;
  throw new UsageError('--against must be go, swim, redis, nats, floor or released');
}

/** Checks the output file before the long run starts. @throws UsageError if it cannot be written */
function checkWritable(path: string): void {
  try {
    appendFileSync(path, '');
  } catch (error) {
    throw new UsageError(`cannot write to ${path}: ${(error as Error).message}`);
  }
}

async function measure(
  rows: readonly Row[],
  values: CommandValues,
  onReport: (soFar: BenchReport) => void,
): Promise<BenchReport> {
  const isQuick = values['quick'] === true;
  const usualRuns = isQuick ? 1 : null;
  const runs =
    values['runs'] === undefined ? usualRuns : numberOf(values, 'runs', 1, { min: 1, max: 1000 });
  const budgetMs = numberOf(values, 'budget', isQuick ? 50 : 150, { min: 1, max: 60_000 });
  const load = [loadavg()[0] ?? 0, cpus().length] as const;
  const peer = await peerOf(values).prepare();
  const plays = new Map<string, Row>();
  for (const row of rows) plays.set(`${row.bench} ${row.size}`, row);
  const countOf = (row: Row): number => runs ?? row.runs;
  const total = [...plays.values()].reduce((sum, row) => sum + countOf(row), 0);
  const progress = new Progress(process.stderr, total);
  const found = new Map<string, PairOfRuns[]>();
  const failures: Failure[] = [];
  const reportSoFar = (): BenchReport => {
    const results = rows.flatMap((row) => {
      const pairs = found.get(`${row.bench} ${row.size}`);
      return pairs === undefined ? [] : [resultOf(row, pairs)];
    });
    return {
      command: commandLine(values),
      date: new Date().toISOString().slice(0, 10),
      commit: commitHere(),
      node: process.versions.node,
      cpu: cpus()[0]?.model ?? 'unknown',
      load,
      peer: peer?.version ?? null,
      rows: results,
      growth: growthOf(results),
      failures,
    };
  };
  for (const [key, row] of plays) {
    const pairs: PairOfRuns[] = [];
    const { bench, size } = row;
    const played = rows.filter((each) => each.bench === bench && each.size === size);
    const parts = new Set(played.flatMap(({ part }) => part ?? []));
    const extent = { size, budgetMs, parts: [...parts] };
    for (let at = 0; at < countOf(row); at += 1) {
      const isPeerFirst = at % 2 === 1;
      pairs.push(...(await playBoth(bench, extent, peer?.side ?? null, { isPeerFirst, failures })));
      progress.add(1, key);
    }
    found.set(key, pairs);
    onReport(reportSoFar());
  }
  progress.clear();
  return reportSoFar();
}

/**
 * Runs each side once, in alternating order, or both in turns. A failed run is recorded and returns no figures, so that
 * the remaining benchmarks still run.
 */
async function playBoth(
  bench: string,
  extent: Extent,
  peer: Side | null,
  o: { readonly isPeerFirst: boolean; readonly failures: Failure[] },
): Promise<PairOfRuns[]> {
  const failed = (side: string, error: unknown): Figures => {
    o.failures.push({ side, bench, size: extent.size, reason: (error as Error).message.trim() });
    return {};
  };
  const playOne = (side: Side): Promise<Figures> =>
    play(side, bench, extent).catch((error: unknown) => failed(side.name, error));
  if (peer === null) return [{ ours: await playOne(OURS), peer: null }];
  if (peer.takesTurns) {
    return playInTurns(peer, bench, extent).catch((error: unknown) => [
      { ours: failed(`ours or ${peer.name}`, error), peer: {} },
    ]);
  }
  if (o.isPeerFirst) {
    const theirs = await playOne(peer);
    return [{ ours: await playOne(OURS), peer: theirs }];
  }
  return [{ ours: await playOne(OURS), peer: await playOne(peer) }];
}

function headText({ command, date, commit, node, cpu, load, peer }: BenchReport): string {
  const versions = [`Node ${node}`, ...(peer === null ? [] : [peer])].join(', ');
  const [loadAverage, processors] = load;
  return `${command}\n${date}, commit ${commit}, ${versions}, ${processors} x ${cpu}, load ${loadAverage.toFixed(1)}\n`;
}

function commandLine(values: CommandValues): string {
  const words = Object.entries(values)
    .filter(([option, value]) => !['out', 'json'].includes(option) && value !== undefined)
    .map(([option, value]) => (value === true ? `--${option}` : `--${option} ${String(value)}`));
  return ['npm run bench --', ...words].join(' ');
}

async function main(args: readonly string[]): Promise<number> {
  if (args[0] === 'compare') {
    process.stdout.write(compareText(args.slice(1)));
    return 0;
  }
  const { help, ...values } = readValues(BENCH, args);
  if (help !== true) return BENCH.run(values);
  process.stdout.write(
    `${BENCH.summary}\n\nnpm run bench -- [options]\nnpm run bench -- compare OLD.json NEW.json\n\n${BENCH.help}`,
  );
  return 0;
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 2;
}
