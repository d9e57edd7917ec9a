import type { MemberQueries } from '../../cluster/index.ts';
import { groupBy } from './asking.ts';
import { machineNames } from './machines.ts';
import type { Answered, Survey, Surveyed } from './surveyed.ts';
import { answeredOf, groupNumbers } from './surveyed.ts';
import type { TableCount } from './table-counts.ts';
import { countTables } from './table-counts.ts';

/*
 * Says who has each network's copies, and what is known of its tables. The page and the commands both go by it.
 *
 * Only a member that answers and has a copy can say what a network holds. One that is still joining has none. Without
 * such a source the network is unknown, which is never the same as empty.
 */

/** A member that has a network's entries, had them, or waits for them. */
export interface Copy {
  readonly member: string;
  readonly machine: string;
  /** A `keeper` is not on the network. A `silent` holder may still run, perhaps with another key. One that has `ended` may have left a file. */
  readonly role: (typeof ROLES)[number];
}

export interface SurveyedNetwork {
  readonly network: string;
  /** Whether its sources are on it, only keep it, or do not exist. */
  readonly standing: 'joined' | 'kept' | 'unknown';
  /** In the order of `ROLES`. */
  readonly copies: readonly Copy[];
  /** The members from which its entries can be read, the best first. */
  readonly sources: readonly Answered[];
  /** Whether the members report that its lasting entries are with failed members alone. */
  readonly hasFailedHolder: boolean;
  /** Its tables according to its keepers. */
  readonly keptTables: readonly TableCount[];
}

/** A table. The sizes of an unknown network's are null, or from an earlier survey. */
export type ListedTable = Omit<TableCount, 'entries' | 'missing'> & {
  readonly entries: number | null;
  readonly missing: number | null;
  readonly standing: SurveyedNetwork['standing'];
};

/** Lists all networks by name. @param former - the result for the survey before, which knows what silent members held */
export async function findNetworks(
  client: MemberQueries,
  survey: Survey,
  former: readonly SurveyedNetwork[] = [],
): Promise<SurveyedNetwork[]> {
  const answered = answeredOf(survey);
  const kept = await countTables(client, keepersAndWitnesses(survey), true);
  const members = new Map(survey.members.map((one) => [one.name, one]));
  const machines = machineNames(survey.members);
  const claim = (network: string, member: string, role: Copy['role'], machine?: string) => ({
    network,
    copy: { member, machine: machine ?? machines.get(member) ?? '', role },
  });
  const isSilent = (name: string): boolean =>
    members.get(name)?.status === null && !hasEnded(members.get(name));
  const joined = answered.flatMap(({ name, status }) =>
    status.networks.map((on) =>
      claim(on.network, name, on.standing === 'joining' ? 'joining' : 'member'),
    ),
  );
  // A member's first claim counts.
  const claims = [
    ...joined,
    ...[...kept.networks].flatMap(([network, { keepers }]) =>
      [...keepers].map((name) => claim(network, name, 'keeper')),
    ),
    ...former.flatMap(({ network, copies }) =>
      copies
        .filter(({ member, role }) => role !== 'joining' && isSilent(member))
        .map(({ member, machine }) => claim(network, member, 'silent', machine)),
    ),
    ...[...kept.failedHolders].flatMap(([network, names]) =>
      [...names]
        .filter((name) => !members.get(name)?.status)
        .map((name) => claim(network, name, hasEnded(members.get(name)) ? 'ended' : 'silent')),
    ),
    ...survey.members.flatMap(({ name, indirect }) =>
      (indirect?.status.networks ?? [])
        .filter(({ standing }) => standing !== 'joining')
        .map(({ network }) => claim(network, name, 'silent')),
    ),
  ];
  const sources = sourcesOf(survey);
  const keptTables = groupBy(kept.rows, ({ network }) => network);
  return [...groupBy(claims, ({ network }) => network)]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([network, all]): SurveyedNetwork => {
      const copies = [...groupBy(all, ({ copy }) => copy.member).values()]
        .map(([{ copy }]) => copy)
        .sort((a, b) => rankOf(a) - rankOf(b) || (a.member < b.member ? -1 : 1));
      const keepers = copies.flatMap(({ member, role }) =>
        role === 'keeper' ? (members.get(member) as Answered) : [],
      );
      return {
        network,
        standing: sources.has(network) ? 'joined' : keepers.length > 0 ? 'kept' : 'unknown',
        copies,
        sources: sources.get(network) ?? keepers,
        hasFailedHolder: kept.failedHolders.has(network),
        keptTables: keptTables.get(network) ?? [],
      };
    });
}

/**
 * Lists the tables of these networks. One without a known table gets a row without a name.
 *
 * @param asked - the members that count theirs, with a source of each joined network among them
 * @param former - the result for the survey before
 */
export async function listTables(
  client: MemberQueries,
  networks: readonly SurveyedNetwork[],
  asked: readonly Answered[],
  former: readonly ListedTable[] = [],
): Promise<{ tables: ListedTable[]; failures: readonly string[] }> {
  const counts = await countTables(client, asked);
  const [counted, earlier] = [counts.rows, former].map((rows) =>
    groupBy<Omit<ListedTable, 'standing'>, string>(rows, ({ network }) => network),
  );
  const tables = networks.flatMap(({ network, standing, sources, keptTables }): ListedTable[] => {
    const unjoined = { bytes: null, members: 0, missing: 0, missingAt: null };
    if (standing === 'kept') return keptTables.map((row) => ({ ...row, ...unjoined, standing }));
    const rows = counted?.get(network);
    if (rows && sources.some(({ name }) => counts.networks.get(network)?.names.has(name)))
      return rows.map((row) => ({ ...row, standing }));
    const nameless = { ...unjoined, network, table: null, isLasting: null };
    const unknown = { missing: null, missingAt: null, standing: 'unknown' } as const;
    return (
      earlier?.get(network)?.map((row) => ({ ...row, ...unknown })) ??
      (rows ?? [nameless]).map((row) => ({ ...row, ...unknown, entries: null, bytes: null }))
    );
  });
  return { tables, failures: counts.failures };
}

/** The number of machines with a copy that can be read. */
export function machinesWithCopy({ copies }: Pick<SurveyedNetwork, 'copies'>): number {
  return new Set(copies.filter(isAtHand).map(({ machine }) => machine)).size;
}

export function isAtHand({ role }: Copy): boolean {
  return role === 'member' || role === 'keeper';
}

function hasEnded(member: Surveyed | undefined): boolean {
  return member?.state === 'left' || member?.absence === 'closed';
}

/** Every member knows the failed holders, so a few are enough to name them. */
function keepersAndWitnesses(survey: Survey): Answered[] {
  const answered = answeredOf(survey);
  const witnesses = answered
    .filter(() => survey.members.some(({ state }) => state === 'dead'))
    .sort((a, b) => b.status.uptimeMs - a.status.uptimeMs);
  const keepers = answered.filter(({ status }) => status.kept !== null);
  return [...new Set([...keepers, ...witnesses.slice(0, WITNESSES)])];
}

/**
 * The ready members of each network. Those with a whole copy come first, in a split those of the larger side. The
 * others follow by their number of entries.
 */
function sourcesOf(survey: Survey): ReadonlyMap<string, readonly Answered[]> {
  const copies = answeredOf(survey).flatMap((member) => {
    const isFull = member.status.limits.some(
      ({ limit, used, allowed }) => SIZE_LIMITS.has(limit) && used >= FULL * allowed,
    );
    return member.status.networks.flatMap(({ network, entries, isSynced, standing }) => {
      const rank = isSynced === true && !isFull ? Number.MAX_SAFE_INTEGER : entries;
      return standing === 'joining' ? [] : { member, network, rank };
    });
  });
  const sides = groupNumbers(survey);
  const sideOf = ({ name }: Answered): number => sides.get(name) ?? 1;
  copies.sort((a, b) => b.rank - a.rank || sideOf(a.member) - sideOf(b.member));
  const groups = [...groupBy(copies, ({ network }) => network)];
  return new Map(groups.map(([network, some]) => [network, some.map(({ member }) => member)]));
}

function rankOf({ role }: Copy): number {
  return ROLES.indexOf(role);
}

/** The rarer come first, so that a list that is cut still has them. */
const ROLES = ['silent', 'ended', 'keeper', 'joining', 'member'] as const;
const WITNESSES = 3;
const SIZE_LIMITS = new Set(['maxEntries', 'maxBytes']);
/** A member refuses a large entry some way below its limit, and deletes make room that it fills only later. */
const FULL = 0.9;
