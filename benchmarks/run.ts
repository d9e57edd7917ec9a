import { appendFileSync, writeFileSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';

import type { Command, CommandValues } from '../testkit/report/command.ts';
import { numberOf, readValues, UsageError } from '../testkit/report/command.ts';
import { Progress } from '../testkit/report/progress.ts';
import { tableText } from '../testkit/report/report.ts';
import { commitHere } from '../testkit/report/save.ts';
import type { Figures } from './framework/bench.ts';
import { compareText } from './framework/compare.ts';
import type { Peers } from './framework/peers.ts';
import { peersOf } from './framework/peers.ts';
import type { BenchReport } from './framework/report.ts';
import { failuresText, growthTable, rowsTable, targetsTable } from './framework/report.ts';
import type { Failure } from './framework/results.ts';
import { growthOf, resultOf } from './framework/results.ts';
import { RUNS, runsOf } from './framework/runs.ts';
import type { Row } from './rows.ts';
import { SUITES } from './suites.ts';

/**
 * `npm run bench`: measures this library, optionally against another program. Every run of a benchmark
 * has its own processes. The sides take turns, so that other load on the machine affects all of them.
 */

const BENCH: Command = {
  name: 'bench',
  summary: 'Measures time, memory and traffic, optionally against Go, Redis or NATS.',
  help: `  --against go    compare with Go's memberlist and NetworkDB; builds benchmarks/go, needs Go
  --against redis, --against nats
                  compare an HTTP service, tables, presence, channels and socket.io under load;
                  starts a server with TLS on loopback, and downloads its client
  --against floor
                  compare the same loads with the thinnest mesh that Node allows.
                  These three can share a run, as in --against redis,nats
  --rows WORDS    comma-separated rows to run: part of a row name, a benchmark (lzw),
                  or a benchmark and its size or part (creates:10000, load-tables:flood)
  --runs N        runs of each benchmark, each in new processes (default ${RUNS}). Simulations run once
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
    const peers = peersOf(values['against'] as string | undefined);
    const rows = chosenRows(peers.rows, values);
    if (values['list'] === true) {
      process.stdout.write(rows.map(({ name, bench }) => `${bench.padEnd(16)} ${name}\n`).join(''));
      return 0;
    }
    if (typeof values['out'] === 'string') checkWritable(values['out']);
    const isLine = values['json'] === true;
    const jsonOf = (report: BenchReport): string => JSON.stringify(report, null, isLine ? 0 : 1);
    // Write after every benchmark, so that an interrupted run keeps its results.
    const report = await measure(peers, rows, values, (soFar) => {
      if (typeof values['out'] === 'string') writeFileSync(values['out'], `${jsonOf(soFar)}\n`);
    });
    const tables = [rowsTable(report), targetsTable(report), growthTable(report)];
    const texts = tables.filter((table) => table.rows.length > 0).map(tableText);
    process.stdout.write(isLine ? `${jsonOf(report)}\n` : [headText(report), ...texts].join('\n'));
    process.stderr.write(failuresText(report));
    return report.failures.length === 0 ? 0 : 1;
  },
};

function chosenRows(all: readonly Row[], values: CommandValues): readonly Row[] {
  const words = typeof values['rows'] === 'string' ? values['rows'].split(',') : [''];
  const isMeant = ({ name, bench, size, part }: Row, word: string): boolean =>
    name.includes(word) ||
    bench === word ||
    `${bench}:${size}` === word ||
    `${bench}:${part ?? size}` === word;
  const unknown = words.filter((word) => !all.some((row) => isMeant(row, word)));
  if (unknown.length > 0) throw new UsageError(`no row matches ${unknown.join(' or ')}`);
  return all.filter((row) => words.some((word) => isMeant(row, word)));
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
  peers: Peers,
  rows: readonly Row[],
  values: CommandValues,
  onReport: (soFar: BenchReport) => void,
): Promise<BenchReport> {
  const isQuick = values['quick'] === true;
  const runs = runsOf(values, isQuick ? 1 : RUNS);
  const budgetMs = numberOf(values, 'budget', isQuick ? 50 : 150, { min: 1, max: 60_000 });
  const load = [loadavg()[0] ?? 0, cpus().length] as const;
  const prepared = await peers.prepare();
  const plays = new Map<string, Row>();
  for (const row of rows) plays.set(`${row.bench} ${row.size}`, row);
  const countOf = (row: Row): number => (row.isSimulated === true ? 1 : runs);
  const total = [...plays.values()].reduce((sum, row) => sum + countOf(row), 0);
  const progress = new Progress(process.stderr, total);
  const found = new Map<string, Figures[][]>();
  const failures: Failure[] = [];
  const reportSoFar = (): BenchReport => {
    const results = rows.flatMap((row) => {
      const done = found.get(`${row.bench} ${row.size}`);
      return done === undefined ? [] : [resultOf(row, done)];
    });
    return {
      command: commandLine(values),
      date: new Date().toISOString().slice(0, 10),
      commit: commitHere(),
      node: process.versions.node,
      cpu: cpus()[0]?.model ?? 'unknown',
      load,
      peer: prepared.version,
      sides: ['networkdb', ...peers.names],
      rows: results,
      growth: growthOf(results),
      failures,
    };
  };
  for (const [key, row] of plays) {
    const { bench, size } = row;
    const played = rows.filter((each) => each.bench === bench && each.size === size);
    // A failed run has no figures, and the remaining benchmarks still run.
    const fail = (side: string, error: unknown): Figures => {
      failures.push({ side, bench, size, reason: (error as Error).message.trim() });
      return {};
    };
    const done: Figures[][] = [];
    for (let run = 0; run < countOf(row); run += 1) {
      done.push(await prepared.play({ bench, size, budgetMs, rows: played, run, fail }));
      progress.add(1, key);
    }
    found.set(key, done);
    onReport(reportSoFar());
  }
  progress.clear();
  return reportSoFar();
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
    `${BENCH.summary}\n\nnpm run bench -- [options]\nnpm run bench -- compare OLD.json NEW.json\n` +
      `npm run bench -- SUITE [--help | options]\n\n${BENCH.help}\nSuites: ${[...SUITES.keys()].join(', ')}\n`,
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
