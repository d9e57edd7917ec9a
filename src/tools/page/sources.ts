import type { MemberQueries } from '../../cluster/index.ts';
import type { Answered, Survey, TableCount } from '../survey/index.ts';
import { answeredOf, countTables, groupBy, groupNumbers } from '../survey/index.ts';

/*
 * The page reads each network from one member, so that a large cluster costs no more than a small one. This file
 * chooses that member, and says what to show of a network that has none.
 */

/** A table on the page. */
export interface ListedTable extends TableCount {
  /** The members that keep it, if no member of its network answers. */
  readonly keepers: readonly string[];
  /** Whether it is from an earlier survey, because nobody that holds it answers. */
  readonly isLastKnown: boolean;
}

/**
 * The members of each network. Those with a whole copy come first, in a split those of the larger side. The others
 * follow by their number of entries.
 */
export function sourcesOf(survey: Survey): ReadonlyMap<string, readonly Answered[]> {
  const copies = answeredOf(survey).flatMap((member) => {
    const isFull = member.status.limits.some(
      ({ limit, used, allowed }) => SIZE_LIMITS.has(limit) && used >= FULL * allowed,
    );
    return member.status.networks.map(({ network, entries, isSynced, standing }) => {
      const isWhole = isSynced === true && standing !== 'joining' && !isFull;
      return { member, network, rank: isWhole ? Number.MAX_SAFE_INTEGER : entries };
    });
  });
  const sides = groupNumbers(survey);
  const sideOf = ({ name }: Answered): number => sides.get(name) ?? 1;
  copies.sort((a, b) => b.rank - a.rank || sideOf(a.member) - sideOf(b.member));
  const groups = [...groupBy(copies, ({ network }) => network)];
  return new Map(groups.map(([network, some]) => [network, some.map(({ member }) => member)]));
}

/** The members that were on a network when they last answered, and do not answer now. */
export function silentOn({ members }: Survey, network: string): string[] {
  return members.flatMap(({ name, indirect }) =>
    indirect?.status.networks.some((one) => one.network === network) === true ? name : [],
  );
}

/** Lists the tables of all networks. @param former - the result for the survey before */
export async function listTables(
  client: MemberQueries,
  survey: Survey,
  former: readonly ListedTable[],
): Promise<ListedTable[]> {
  const sources = sourcesOf(survey);
  const best = new Set([...sources.values()].flatMap((members) => members.slice(0, 1)));
  const [held, kept] = await Promise.all([
    countTables(client, [...best]),
    countTables(client, keepersBeyond(survey, sources), true),
  ]);
  const present = [
    ...held.rows.map((row) => ({ ...row, keepers: [], isLastKnown: false })),
    ...kept.rows
      .filter(({ network }) => !sources.has(network))
      .map((row) => {
        const keepers = [...(kept.networks.get(row.network)?.names ?? [])].sort();
        return { ...row, bytes: null, keepers, isLastKnown: false };
      }),
  ];
  const lastKnown = [...groupBy(former, ({ network }) => network)]
    .filter(([network]) => !held.networks.has(network))
    .filter(([network]) => sources.has(network) || silentOn(survey, network).length > 0)
    .flatMap(([, rows]) => rows.map((row) => ({ ...row, keepers: [], isLastKnown: true })));
  return [...groupBy([...present, ...lastKnown], (row) => JSON.stringify([row.network, row.table]))]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, [row]]) => row);
}

/** The members that may keep a network of which no member answers. A status names only the largest kept networks. */
function keepersBeyond(survey: Survey, sources: ReadonlyMap<string, unknown>): Answered[] {
  return answeredOf(survey).filter(
    ({ status: { kept } }) =>
      kept !== null &&
      kept.networks > kept.largest.filter(({ network }) => sources.has(network)).length,
  );
}

const SIZE_LIMITS = new Set(['maxEntries', 'maxBytes']);
/** A member refuses a large entry some way below its limit, and deletes make room that it fills only later. */
const FULL = 0.9;
