import { asKeyspace } from '../../../codec/index.ts';
import type { Query } from '../../../memberlist/index.ts';
import { textHash } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { StoredEntry } from '../../store/entry.ts';
import { isVisible } from '../../store/entry.ts';
import { isLasting, keyspacesOf } from '../../store/keyspaces.ts';
import { addChecksum, hashOf, emptyChecksum } from '../../store/checksums.ts';
import type { DigestLine, VersionLine } from './lines.ts';
import { walk } from './walk.ts';

/*
 * Lets an operator's tool find the keys whose values differ between members, without fetching the tables.
 * The tool takes each step only if the members' answers to the previous step differ:
 *
 *   the checksum of a network  ─▶  the checksums of its 1,024 buckets  ─▶  the versions in some buckets
 *
 * The network's checksum is the one that the store maintains anyway. The hashes in the other two steps cover only the
 * entries that readers see.
 */

type Context = Uses<'clock' | 'store'>;

/** The checksum of all entries of a network. Its cost is linear in the number of owners, not of entries. */
export function networkChecksum({ store }: Context, network: string): string {
  const checksum = emptyChecksum();
  for (const keyspace of keyspacesOf(network)) addChecksum(checksum, store.checksumOf(keyspace));
  return `${(checksum.hashA >>> 0).toString(16)}-${(checksum.hashB >>> 0).toString(16)}`;
}

/** Answers `digest` with the checksum of each bucket. */
export async function digestLines(
  state: Context,
  query: Query,
  signal: AbortSignal,
): Promise<DigestLine[]> {
  const buckets = new Int32Array(BUCKETS);
  await walk({ ...state, signal }, storedIn(state, query), (entry) => {
    const at = bucketOf(entry);
    if (isVisible(entry)) buckets[at] = (buckets[at] ?? 0) + valueHash(entry);
    return true;
  });
  return [{ buckets: [...buckets] }];
}

/** Answers `versions` with the time and hash of each entry in the buckets. */
export async function versionLines(
  state: Context,
  query: Query,
  signal: AbortSignal,
): Promise<VersionLine[]> {
  const { buckets } = query;
  const wanted = new Set<unknown>(Array.isArray(buckets) ? buckets : []);
  const lines: VersionLine[] = [];
  await walk({ ...state, signal }, storedIn(state, query), (entry) => {
    if (!wanted.has(bucketOf(entry))) return true;
    const { table, key, time } = entry;
    const hash = valueHash(entry);
    lines.push({ table, key, time, hash: isVisible(entry) ? hash : null });
    if (lines.length > MAX_VERSIONS) throw new RangeError('these buckets hold too many entries');
    return true;
  });
  return lines;
}

function* storedIn(
  { store }: Context,
  { network, onlyLasting }: Query,
): Generator<StoredEntry, void> {
  const keyspaces = keyspacesOf(String(network)).filter(
    (keyspace) => onlyLasting !== true || isLasting(keyspace),
  );
  const tables = keyspaces.flatMap((keyspace) => store.snapshot({ keyspace }));
  for (const { entries } of tables) yield* entries.range();
}

function bucketOf({ table, key }: StoredEntry): number {
  return textHash(key, textHash(table)) % BUCKETS;
}

function valueHash({ table, key, value }: StoredEntry): number {
  return hashOf(
    { keyspace: asKeyspace(''), owner: '', table, key, time: 0, isDeleted: false },
    value,
  ).hashA;
}

const BUCKETS = 1_024;
const MAX_VERSIONS = 50_000;
