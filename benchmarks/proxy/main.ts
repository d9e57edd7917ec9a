import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

import { SOURCE_FOLDER } from '../../testkit/entry-points.ts';
import type { CommandValues } from '../../testkit/report/command.ts';
import { numberOf, UsageError } from '../../testkit/report/command.ts';
import { tableText } from '../../testkit/report/report.ts';
import { peerVersion } from '../discovery/servers.ts';
import { chosen, main } from '../framework/command.ts';
import { installPackages, packageVersions } from '../framework/install.ts';
import { RUNS, runsOf } from '../framework/runs.ts';
import type { Comparison } from '../framework/summary.ts';
import { comparisonTable } from '../framework/summary.ts';
import type { Plan } from './run.ts';
import { measureRequests, measureTransfer, REQUESTS_PER_TURN, SIDES } from './run.ts';
import { CONNECTIONS } from './traffic.ts';

const ROWS = ['request', 'download', 'upload'] as const;
const TURNS = 12;
const MEBIBYTES = 1_024;

async function run(values: CommandValues): Promise<number> {
  const sides = [...new Set([SIDES[0], ...(chosen(values, 'sides', SIDES, String) ?? SIDES)])];
  const rows = chosen(values, 'rows', ROWS, String) ?? [ROWS[0]];
  const runs = runsOf(values);
  const turns = numberOf(values, 'turns', TURNS, { min: 1, max: 1_000 });
  const mebibytes = numberOf(values, 'mib', MEBIBYTES, { min: 1, max: 100_000 });
  const library = libraryOf(values);
  const names = sides.filter((side) => side.endsWith('http-proxy'));
  const servers = sides.includes('haproxy') ? [await peerVersion('haproxy')] : [];
  const packages =
    names.length > 0 ? await installPackages(names.join(' or '), 'benchmarks/proxy/package') : '';
  const versions = [...packageVersions(packages, names), ...servers];
  console.log([`Node.js ${process.versions.node}`, ...versions].join(', '));

  const plan = { sides, library, packages, turns, mebibytes };
  const comparisons: Comparison[] = [];
  for (const row of rows) comparisons.push(...(await compare(row, plan, runs)));
  console.log(tableText(comparisonTable('A proxy', sides, comparisons)));
  return 0;
}

async function compare(
  row: (typeof ROWS)[number],
  plan: Plan,
  runs: number,
): Promise<Comparison[]> {
  const bySide = async <Figure>(measure: () => Promise<Figure[]>): Promise<Figure[][]> => {
    const byRun: Figure[][] = [];
    while (byRun.length < runs) {
      console.error(`measuring ${row}, run ${byRun.length + 1}`);
      byRun.push(await measure());
    }
    return plan.sides.map((_, at) => byRun.map((figures) => figures[at]!));
  };
  if (row === 'request') {
    const samples = await bySide(() => measureRequests(plan));
    return [{ name: 'a small GET: CPU time', unit: 'µs', samples }];
  }
  const transfers = await bySide(() => measureTransfer(plan, row));
  const name = `${row} of ${plan.mebibytes} MiB`;
  const samplesOf = (figure: 'cpuMs' | 'megabytes'): number[][] =>
    transfers.map((ofSide) => ofSide.map((it) => it[figure]));
  return [
    { name: `${name}: CPU time`, unit: 'ms', samples: samplesOf('cpuMs') },
    { name: `${name}: added memory`, unit: 'MB', samples: samplesOf('megabytes'), isCount: true },
  ];
}

/** @returns the folder from which the processes import our library */
function libraryOf(values: CommandValues): string {
  if (values['unbundled'] === true) return SOURCE_FOLDER;
  if (existsSync('dist/index.js')) return resolve('dist');
  throw new UsageError('the package is not built: run npm run build, or pass --unbundled');
}

await main({
  name: 'npm run bench -- proxy',
  summary: `What proxy() costs beside a minimal proxy on node:http, two libraries and HAProxy. Each is one process in front of
two backends, and only its own CPU time counts. Small requests come on ${CONNECTIONS} connections. Needs Linux and haproxy.`,
  help: `  --rows A,B    of ${ROWS.join(', ')} (default: ${ROWS[0]})
  --sides A,B   of ${SIDES.join(', ')} (default: all)
  --runs N      runs of each row, each in new processes (default: ${RUNS})
  --turns N     turns of ${REQUESTS_PER_TURN} requests for each side, after as many to warm up (default: ${TURNS})
  --mib N       the size of the download and the upload (default: ${MEBIBYTES})
  --unbundled   measure the sources instead of the built package`,
  options: {
    rows: { type: 'string' },
    sides: { type: 'string' },
    runs: { type: 'string' },
    turns: { type: 'string' },
    mib: { type: 'string' },
    unbundled: { type: 'boolean' },
  },
  run,
});
