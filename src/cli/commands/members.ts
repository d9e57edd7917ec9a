import { duration, formatAddress } from '../../runtime/index.ts';
import type { Command } from '../command.ts';
import { EXIT } from '../failure.ts';
import type { Surveyed } from '../survey.ts';
import { survey, reportQueryErrors } from '../survey.ts';
import type { Column } from '../columns.ts';
import { tableText } from '../columns.ts';

/** `networkdb members`: lists the members and their health. */
export const members: Command = {
  summary: 'lists the members and their health',
  run: async ({ session, options, terminal }) => {
    const surveyed = await survey(await session());
    const rows = describe(surveyed);
    const isFine = rows.every(({ state }) => state === 'alive' || state === 'left');
    if (options.isJson) await terminal.write(`${JSON.stringify({ members: rows }, null, 2)}\n`);
    else await terminal.write(tableText(COLUMNS, rows, terminal));
    reportQueryErrors(surveyed, terminal);
    return isFine ? EXIT.fine : EXIT.problem;
  },
};

/** One output row. Fields that only networkdb members report are null for other members. */
interface Row {
  readonly name: string;
  readonly address: string;
  readonly state: string;
  readonly suspectedBy: readonly string[] | null;
  readonly roundTripMs: number | null;
  readonly loopDelayMs: number | null;
  /** Entries that it lacks compared with other members of its networks. */
  readonly missingEntries: number | null;
  readonly entries: number | null;
  readonly version: string | null;
  /** How long its process has been in the cluster. */
  readonly upMs: number | null;
}

function describe(surveyed: readonly Surveyed[]): readonly Row[] {
  const accusers = new Map<string, Set<string>>();
  const mostEntries = new Map<string, number>();
  for (const { lines } of surveyed) {
    for (const { suspect, by, network, entries } of lines) {
      if (typeof suspect === 'string' && Array.isArray(by)) {
        const known = accusers.get(suspect) ?? new Set<string>();
        accusers.set(suspect, known);
        for (const name of by) known.add(String(name));
      }
      if (typeof network !== 'string') continue;
      mostEntries.set(network, Math.max(mostEntries.get(network) ?? 0, Number(entries)));
    }
  }
  const hasAnswers = surveyed.some(({ status }) => status !== null);
  return surveyed.map(({ name, address, state, roundTripMs, status, lines }) => {
    const networks = lines.filter(({ network }) => typeof network === 'string');
    const sum = (count: (line: (typeof lines)[number]) => number): number | null =>
      status === null ? null : networks.reduce((total, line) => total + count(line), 0);
    return {
      name,
      address: formatAddress(address),
      state,
      suspectedBy: hasAnswers ? [...(accusers.get(name) ?? [])].sort() : null,
      roundTripMs: roundTripMs === null ? null : Math.round(roundTripMs * 10) / 10,
      loopDelayMs: numberOr(status?.['loopDelayMs']),
      missingEntries: sum(({ network, entries }) => {
        return (mostEntries.get(String(network)) ?? 0) - Number(entries);
      }),
      entries: sum(({ entries }) => Number(entries)),
      version: typeof status?.['version'] === 'string' ? status['version'] : null,
      upMs: numberOr(status?.['uptimeMs']),
    };
  });
}

function numberOr(value: unknown): number | null {
  return typeof value === 'number' ? value : null;
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'ADDRESS', cell: ({ address }) => address },
  {
    title: 'STATE',
    cell: ({ state }) => state,
    isBad: ({ state }) => state === 'suspect' || state === 'dead',
  },
  {
    title: 'SUSPECTED BY',
    cell: ({ suspectedBy }) => (suspectedBy?.length ? suspectedBy.join(' ') : null),
  },
  { title: 'RTT MS', cell: ({ roundTripMs }) => roundTripMs, isNumber: true },
  { title: 'LOOP MS', cell: ({ loopDelayMs }) => loopDelayMs, isNumber: true },
  {
    title: 'MISSING',
    cell: ({ missingEntries }) => missingEntries,
    isNumber: true,
    isBad: ({ missingEntries }) => missingEntries !== null && missingEntries > 0,
  },
  { title: 'ENTRIES', cell: ({ entries }) => entries, isNumber: true },
  { title: 'VERSION', cell: ({ version }) => version },
  { title: 'UP', cell: ({ upMs }) => (upMs === null ? null : duration(upMs)) },
];
