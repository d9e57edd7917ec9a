import type { CopyLine, SumLine, Value } from '../../networkdb/index.ts';
import type { Answered, Received } from '../survey/index.ts';
import { collect, field, groupBy, linesOf, mapSome } from '../survey/index.ts';
import type { Cluster } from './connect.ts';
import type { Scratch } from './spool.ts';
import { byKey, compareNames, paired, Spool } from './spool.ts';
import { tableByTable } from './v3/table-by-table.ts';

/*
 * Any one member may be behind, so commands that back up or change a table merge the copies of all.
 * Of members whose checksums are equal, only one is read, and another takes its place if that fails.
 *
 * A copy shows one moment, so it has all of a batch or nothing. The newest versions of several such copies have that
 * property too, but the first half of a copy does not. So a copy that breaks off is dropped.
 */

/** What the members hold of one key. */
export interface Merged {
  readonly table: string;
  readonly key: string;
  /** The newest version. Its value is null if it is a delete. */
  readonly newest: Version;
  /** The newest version with a value, if `newest` is a delete. */
  readonly older: Version | null;
  /** Whether some member holds another version, or none. */
  readonly isDisputed: boolean;
}

/** One write of a key. */
export interface Version {
  /** Lamport time. */
  readonly time: number;
  readonly owner: string;
  readonly value: Value | null;
  readonly expiresAt?: number;
}

/** A table, or a whole network, as all members together hold it. */
export interface MergedTable {
  /** By table, and then in the order of `byKey`. Read them once, to the end, which frees their temporary files. */
  readonly keys: Iterable<Merged>;
  /** The members whose copies were read. */
  readonly sources: readonly string[];
  /** Why some member may hold something newer. */
  readonly doubts: readonly string[];
  /** Whether every copy was read to its end. */
  readonly isWhole: boolean;
  /** The members that have failed to give their copies. */
  readonly unread: readonly Answered[];
  /** Frees the temporary files, in place of reading the keys. */
  close(): void;
}

/** The lasting tables of a network, one of them, or one key of that. */
export interface CopyScope {
  readonly network: string;
  readonly table?: string;
  readonly key?: string;
  /** Whether the network has no member, so that its keepers are asked. */
  readonly isKept?: true;
}

type Client = Cluster['client'];

/** The members that had the same copy, the preferred one first. */
type Holders = readonly [Holder, ...Holder[]];

/** A member whose copy may be read, and its membership epoch when it told its checksum. */
interface Holder {
  readonly member: Answered;
  readonly joinTime?: number | undefined;
  /** The parts in which it gives its copy. */
  readonly scopes: readonly CopyScope[];
}

type KeyedVersion = Version & { readonly table: string; readonly key: string };

/**
 * Merges the members' copies.
 *
 * @param members - those on the network, the preferred one first
 * @param tables - for a whole network, the names of its tables, which members of 3.0 need
 */
export async function mergeCopies(
  { client, scratch }: { readonly client: Client; readonly scratch: Scratch },
  members: readonly Answered[],
  place: CopyScope,
  tables: readonly string[] = [],
): Promise<MergedTable> {
  const doubts: string[] = [];
  const sources: string[] = [];
  const unread: Answered[] = [];
  const read = async (
    { member, joinTime, scopes }: Holder,
    copy: Spool<KeyedVersion>,
  ): Promise<void> => {
    const { name, via } = member;
    for (const scope of scopes) {
      const query = { ask: 'copy', ...scope, ...(joinTime !== undefined && { joinTime }) };
      for await (const line of linesOf<CopyLine>(client.ask(via, query, LONGEST_MS))) {
        const { table = scope.table, key, time, owner, value, expiresAt } = line;
        if (typeof key === 'string')
          copy.add({ table, key, time, owner, value, expiresAt } as never);
      }
    }
    sources.push(name);
  };
  const doubt = (member: Answered, error: unknown): void => {
    unread.push(member);
    doubts.push(`the copy of ${member.name} could not be read: ${(error as Error).message}`);
  };
  const readAny = async ([first, ...rest]: Holders): Promise<Spool<KeyedVersion> | null> => {
    const copy = new Spool<KeyedVersion>(scratch, byTableAndKey);
    try {
      await read(first, copy);
      return copy;
    } catch (error) {
      copy.close();
      const [next, ...others] = rest;
      if (next !== undefined) return readAny([next, ...others]);
      doubt(first.member, error);
      return null;
    }
  };
  let merged: Iterable<Merged> = [];
  let open: { close(): void } | undefined;
  for (const holders of await distinct(client, members, place, tables, doubt)) {
    const copy = await readAny(holders);
    if (copy === null) continue;
    merged = withCopy(merged, closing(copy), sources.length === 1);
    // Merging at once keeps the temporary files at three copies, however many members differ.
    const spool = sources.length > 1 ? spooled(merged, scratch) : undefined;
    if (spool !== undefined) merged = closing(spool);
    open = spool ?? copy;
  }
  const isWhole = doubts.length === 0;
  return { keys: merged, sources, doubts, isWhole, unread, close: () => open?.close() };
}

function byTableAndKey(a: Pick<Merged, 'table' | 'key'>, b: Pick<Merged, 'table' | 'key'>): number {
  return compareNames(a.table, b.table) || byKey(a, b);
}

function* withCopy(
  merged: Iterable<Merged>,
  copy: Iterable<KeyedVersion>,
  isFirst: boolean,
): Generator<Merged, void> {
  for (const [known, version] of paired(merged, copy, byTableAndKey)) {
    if (version === undefined) {
      yield { ...(known as Merged), isDisputed: true };
      continue;
    }
    const [newest, live] = [newerOf(known?.newest ?? null, version), liveOf(known)];
    yield {
      table: version.table,
      key: version.key,
      newest,
      older: newest.value !== null ? null : version.value === null ? live : newerOf(live, version),
      isDisputed: known ? known.isDisputed || !isEqual(known.newest, version) : !isFirst,
    };
  }
}

/** The newest version of a key that has a value. */
export function liveOf(held: Merged | undefined): Version | null {
  return held?.newest.value === null ? held.older : (held?.newest ?? null);
}

function spooled<Item>(items: Iterable<Item>, scratch: Scratch): Spool<Item> {
  const spool = new Spool<Item>(scratch);
  for (const item of items) spool.add(item);
  return spool;
}

function* closing<Item>(spool: Spool<Item>): Generator<Item, void> {
  yield* spool;
  spool.close();
}

/** A few members for each different copy. The survey's checksums are not used: they are as old as the survey. */
async function distinct(
  client: Client,
  members: readonly Answered[],
  place: CopyScope,
  tables: readonly string[],
  doubt: (member: Answered, error: unknown) => void,
): Promise<Holders[]> {
  const sums = new Map<Answered, Holder & { readonly sum: string }>();
  await mapSome(members, WIDTH, async (member) => {
    const sumOf = async (scope: CopyScope): Promise<Received<SumLine> | undefined> =>
      (await collect<SumLine>(client.ask(member.via, { ask: 'copySum', ...scope }, SUM_MS)))[0];
    try {
      const line = await sumOf(place);
      const joinTime = field.optional(field.number)(line?.joinTime) ?? undefined;
      const { sum, scopes } =
        place.table === undefined && line?.isOfNetwork !== true
          ? await tableByTable(place, tables, sumOf)
          : { sum: field.text(line?.sum), scopes: [place] };
      sums.set(member, { member, sum, joinTime, scopes });
    } catch (error) {
      doubt(member, error);
    }
  });
  const answered = members.flatMap((member) => sums.get(member) ?? []);
  return Array.from(groupBy(answered, ({ sum }) => sum).values(), ([first, ...rest]) => [
    first,
    ...rest.slice(0, MAX_SPARES),
  ]);
}

function newerOf(known: Version | null, other: Version): Version {
  if (known === null) return other;
  const isNewer = other.time === known.time ? other.owner > known.owner : other.time > known.time;
  return isNewer ? other : known;
}

function isEqual(one: Version, other: Version): boolean {
  if (one.time !== other.time || one.owner !== other.owner) return false;
  return JSON.stringify(one.value) === JSON.stringify(other.value);
}

const LONGEST_MS = 600_000;
const SUM_MS = 20_000;
const WIDTH = 64;
/** How many further members are tried for one copy. */
const MAX_SPARES = 2;
