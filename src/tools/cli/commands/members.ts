import { duration, formatAddress, printable } from '../../../runtime/index.ts';
import type { Survey, Surveyed } from '../../survey/index.ts';
import { accusersOf, answeredOf, entriesOf, groupNumbers } from '../../survey/index.ts';
import { groupBy, isAiling, queryNotes, waitsOf } from '../../survey/index.ts';
import type { Column } from '../columns.ts';
import { fitsScreen } from '../columns.ts';
import type { Command } from '../command.ts';
import { EXIT } from '../failure.ts';
import { printRows, tellNotes, writeAll } from '../output.ts';

/** `networkdb members`: lists the members, their health and their networks. */
export const members: Command = {
  summary: 'lists the members, their health and their networks',
  details: 'A failed member is listed for a day, or until it returns or is forgotten.',
  run: async (context) => {
    const survey = await context.clusterView.survey();
    const rows = describe(survey);
    const isSplit = survey.groups.length > 1;
    const extras = EXTRAS.filter(({ cell }) => rows.some((row) => cell(row) !== null));
    const columns = [...COLUMNS.toSpliced(3, 0, ...(isSplit ? [GROUP] : [])), ...extras];
    const hasNetworks =
      !context.options.isJson && rows.some((row) => (row.networks ?? []).length > 0);
    const hasRoom = hasNetworks && fitsScreen([...columns, NETWORKS], rows, context.terminal);
    if (hasRoom) columns.push(NETWORKS);
    await printRows(context, { name: 'members', columns, ifNone: 'no members' }, rows);
    if (hasNetworks && !hasRoom) await writeAll(context.terminal, ['\n', ...networkLines(rows)]);
    const reasons = rows.flatMap(({ name, joiningReason }) =>
      joiningReason === null ? [] : `${name} is joining, because ${joiningReason}`,
    );
    tellNotes(context.terminal, [...reasons, ...queryNotes(survey.members)]);
    return isSplit || rows.some(isAiling) ? EXIT.problem : EXIT.fine;
  },
};

/** One output row. Fields that only networkdb members report are null for other members. */
interface Row extends Pick<
  Surveyed,
  'name' | 'state' | 'hostname' | 'machine' | 'tags' | 'isDraining' | 'failedAgoMs' | 'isReplaced'
> {
  readonly address: string;
  /** `joining` if it is so on any network; null if it is not running. */
  readonly standing: 'joining' | 'ready' | 'draining' | null;
  readonly joiningReason: string | null;
  /** The number of its group; null if it is not running. */
  readonly group: number | null;
  readonly suspectedBy: readonly string[] | null;
  readonly roundTripMs: number | null;
  readonly loopDelayMs: number | null;
  /** Entries that it lacks compared with the ready members of its networks; null if one has none. */
  readonly missingEntries: number | null;
  readonly entries: number | null;
  readonly version: string | null;
  /** How long its process has been in the cluster. */
  readonly upMs: number | null;
  /** The networks that it is on, in byte order. */
  readonly networks: readonly string[] | null;
}

function describe(survey: Survey): readonly Row[] {
  const answered = answeredOf(survey);
  const accusers = accusersOf(survey);
  const groups = groupNumbers(survey);
  const most = new Map<string, number>();
  for (const { network, entries, standing } of answered.flatMap(({ status }) => status.networks)) {
    if (standing !== 'joining') most.set(network, Math.max(most.get(network) ?? 0, entries));
  }
  return survey.members.map((member) => {
    const { name, address, state, roundTripMs, status } = member;
    const { hostname, machine, tags, isDraining, failedAgoMs, isReplaced } = member;
    const lacks = status?.networks.every(({ network }) => most.has(network))
      ? status.networks.map(({ network, entries }) =>
          Math.max(0, (most.get(network) ?? 0) - entries),
        )
      : undefined;
    const [joining = null] = waitsOf(status);
    const isMember = state === 'alive' || state === 'suspect';
    const settled = isDraining ? 'draining' : 'ready';
    return {
      name,
      address: formatAddress(address),
      state,
      standing: joining === null ? (isMember ? settled : null) : 'joining',
      joiningReason: joining?.reason ?? null,
      suspectedBy: answered.length > 0 ? (accusers.get(name) ?? []) : null,
      roundTripMs: roundTripMs === null ? null : Math.round(roundTripMs * 10) / 10,
      loopDelayMs: status?.loopDelayMs ?? null,
      missingEntries: lacks?.reduce((sum, count) => sum + count, 0) ?? null,
      entries: status && entriesOf(status),
      version: status?.version ?? null,
      upMs: status?.uptimeMs ?? null,
      group: groups.get(name) ?? null,
      hostname,
      machine,
      tags,
      isDraining,
      failedAgoMs,
      isReplaced,
      networks: status?.networks.map(({ network }) => network) ?? null,
    };
  });
}

/** One line for each set of networks, with its members. A terminal wraps these lines, whereas a column would be cut off. */
function networkLines(rows: readonly Row[]): string[] {
  const known = rows.filter(({ networks }) => networks !== null);
  return [...groupBy(known, ({ networks }) => networks?.join(', ') ?? '')].map(
    ([networks, same]) => {
      const place = networks === '' ? 'no network' : networks;
      return `${printable(`on ${place}: ${same.map(({ name }) => name).join(' ')}`)}\n`;
    },
  );
}

function remarkOf({
  state,
  failedAgoMs,
  isReplaced,
  isDraining,
  joiningReason,
}: Row): string | null {
  if (joiningReason !== null) return 'joining';
  if (state !== 'dead' || failedAgoMs === null) return isDraining ? 'draining' : null;
  return `failed ${duration(failedAgoMs)} ago${isReplaced ? ', replaced' : ''}`;
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'ADDRESS', cell: ({ address }) => address },
  { title: 'STATE', cell: ({ state }) => state, isBad: isAiling },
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

const GROUP: Column<Row> = { title: 'GROUP', cell: ({ group }) => group, isNumber: true };

const NETWORKS: Column<Row> = {
  title: 'NETWORKS',
  cell: ({ networks }) => (networks === null ? null : networks.join(',') || '(none)'),
};

/** Shown if any member has them. */
const EXTRAS: readonly Column<Row>[] = [
  { title: 'NOTE', cell: remarkOf },
  { title: 'HOST', cell: ({ hostname }) => hostname },
  { title: 'MACHINE', cell: ({ machine }) => machine },
  {
    title: 'TAGS',
    cell: ({ tags }) =>
      Object.entries(tags)
        .map((tag) => tag.join('='))
        .join(',') || null,
  },
];
