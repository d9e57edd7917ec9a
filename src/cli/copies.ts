import type { Answered } from '../survey/index.ts';
import { collect, field, groupBy, mapSome } from '../survey/index.ts';
import type { Value } from './change.ts';
import type { Cluster } from './connect.ts';

/*
 * Any one member may be behind, so commands that back up or change a table merge the copies of all.
 * Of members whose checksums are equal, only one is read.
 */

/** What the members hold of one key. */
export interface Merged {
  /** The newest version. Its value is null if it is a delete. */
  readonly newest: Version;
  /** The newest version that has a value. */
  readonly live: Version | null;
  /** Whether some member holds another version, or none. */
  readonly isDisputed: boolean;
}

/** One write of a key. */
export interface Version {
  /** Lamport time; 0 from a member of 0.2, which does not tell it. */
  readonly time: number;
  readonly owner: string;
  readonly value: Value | null;
  readonly expiresAt?: number;
}

/** A table as all members together hold it. */
export interface MergedTable {
  readonly keys: ReadonlyMap<string, Merged>;
  /** The members whose copies were read. */
  readonly sources: readonly string[];
  /** Why some member may hold something newer. */
  readonly doubts: readonly string[];
  /** Whether every copy was read to its end. */
  readonly isWhole: boolean;
}

/** A lasting table, or one key of it. */
export interface Place {
  readonly network: string;
  readonly table: string;
  readonly key?: string;
}

type Client = Cluster['client'];

/** Merges the copies of a lasting table. @param members - those on the network, the preferred one first */
export async function mergeCopies(
  client: Client,
  members: readonly Answered[],
  place: Place,
): Promise<MergedTable> {
  const doubts: string[] = [];
  const odd: string[] = [];
  const sources: string[] = [];
  const keys = new Map<string, Merged & { readonly copies: number }>();
  const read = async ({ name, via, canAct }: Answered): Promise<void> => {
    let [unread, isOdd] = [0, false];
    const query = { ask: canAct ? 'copy' : 'entries', ...place };
    for await (const line of client.ask(via, query, LONGEST_MS)) {
      const { key, entries } = line;
      if (typeof key !== 'string') {
        if (place.key === undefined) unread += field.number(entries);
        continue;
      }
      unread -= 1;
      const version = { time: 0, ...line } as unknown as Version;
      const known = keys.get(key);
      const isSame = known !== undefined && isEqual(known.newest, version, canAct);
      isOdd ||= !canAct && !isSame;
      const live = known?.live ?? null;
      keys.set(key, {
        newest: newerOf(known?.newest ?? null, version),
        live: version.value === null ? live : newerOf(live, version),
        isDisputed: known === undefined ? !canAct : known.isDisputed || !isSame,
        copies: (known?.copies ?? 0) + Number(canAct),
      });
    }
    if (isOdd) odd.push(`${name} holds other values, and runs 0.2, which does not tell their age`);
    if (unread > 0) doubts.push(`${name} runs 0.2, which gives only a part of so large a table`);
    if (canAct) sources.push(name);
  };
  const doubt = ({ name }: Answered, error: unknown): void =>
    void doubts.push(`the copy of ${name} could not be read: ${(error as Error).message}`);
  const able = members.filter(({ canAct }) => canAct);
  const old = members.filter(({ canAct }) => !canAct);
  for (const member of [...(await distinct(client, able, place, doubt)), ...old]) {
    await read(member).catch((error: unknown) => doubt(member, error));
  }
  for (const [key, merged] of keys) {
    if (merged.copies < sources.length) keys.set(key, { ...merged, isDisputed: true });
  }
  return { keys, sources, doubts: [...doubts, ...odd], isWhole: doubts.length === 0 };
}

/** One member for each different copy. The survey's checksums are not used: they are as old as the survey. */
async function distinct(
  client: Client,
  members: readonly Answered[],
  place: Place,
  doubt: (member: Answered, error: unknown) => void,
): Promise<Answered[]> {
  const sums = new Map<Answered, string>();
  await mapSome(members, WIDTH, async (member) => {
    try {
      const [line] = await collect(client.ask(member.via, { ask: 'copySum', ...place }, SUM_MS));
      sums.set(member, field.text(line?.['sum']));
    } catch (error) {
      doubt(member, error);
    }
  });
  const answered = members.filter((member) => sums.has(member));
  return [...groupBy(answered, (member) => sums.get(member)).values()].map(([first]) => first);
}

function newerOf(known: Version | null, other: Version): Version {
  if (known === null) return other;
  const isNewer = other.time === known.time ? other.owner > known.owner : other.time > known.time;
  return isNewer ? other : known;
}

function isEqual(one: Version, other: Version, hasTime: boolean): boolean {
  if (hasTime && (one.time !== other.time || one.owner !== other.owner)) return false;
  return JSON.stringify(one.value) === JSON.stringify(other.value);
}

const LONGEST_MS = 600_000;
const SUM_MS = 20_000;
const WIDTH = 64;
