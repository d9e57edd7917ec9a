import type { Query } from '../../../memberlist/index.ts';
import { StateError } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isWhole } from '../../replica/copy-state.ts';
import type { StoredEntry } from '../../store/entry.ts';
import { isExpiring, isLasting, keyspacesFor, networkOf } from '../../store/keyspaces.ts';
import { addChecksum, emptyChecksum } from '../../store/checksums.ts';
import type { EntryStore, FrozenTable } from '../../store/store.ts';
import { compareText } from '../../store/text-order.ts';
import { payloadText } from '../../tables/file/tables-file-text.ts';
import type { CopyLine, SumLine, TableLine } from './lines.ts';
import { walk } from './walk.ts';

/*
 * Gives an operator's tool this member's copy of a network's lasting tables, of one table, or of one key. The copy shows
 * one moment. It includes each entry's version, and the deleted keys, so that the tool can merge the copies of several
 * members. With `isKept`, it is the copy of a network that this member is not on.
 */

type Context = Uses<'attachments' | 'clock' | 'store'>;

/** The lines of `tables` for the networks that this node is not on. One with only deletes has no tables. */
export function* keptTableLines({ attachments, store }: Context): Generator<TableLine, void> {
  const whole = [...attachments.keptNetworks].filter(
    (it) => isWhole(attachments.copyOf(it)) || attachments.holderCount(it) === 1,
  );
  const kept = whole
    .flatMap((it) => keyspacesFor(it, 'network'))
    .flatMap((it) => store.groupsOf(it));
  for (const { keyspace, liveCounts } of [...store.hiddenGroups(), ...kept]) {
    if (!isLasting(keyspace)) continue;
    const [network, expires] = [networkOf(keyspace), isExpiring(keyspace)];
    yield { network, members: 0 };
    for (const [table, entries] of liveCounts)
      yield { network, table, entries, bytes: 0, isLasting: true, expires };
  }
}

/** Answers `copy` with one line per key. */
export function* copyLines(state: Context, query: Query): Generator<CopyLine, void> {
  for (const entry of storedIn(state, query)) {
    const { key, time, owner, deadline } = entry;
    const table = query['table'] === undefined ? entry.table : undefined;
    yield entry.isLive
      ? { table, key, time, owner, value: payloadText(entry), expiresAt: deadline }
      : { table, key, time, owner, value: null };
  }
}

/** Answers `copySum` with a checksum of what `copy` would answer. */
export async function copyChecksumLines(
  state: Context,
  query: Query,
  signal: AbortSignal,
): Promise<SumLine[]> {
  const own = state.attachments.held(String(query['network']));
  const sum = emptyChecksum();
  await walk({ clock: state.clock, signal }, storedIn(state, query), (entry) => {
    addChecksum(sum, entry);
    return true;
  });
  const isOfNetwork = query['table'] === undefined;
  return [
    { sum: `${sum.hashA}/${sum.hashB}`, isOfNetwork, ...(own && { joinTime: own.joinTime }) },
  ];
}

/**
 * The entries of one membership epoch. A leave drops the copy, and its entries would then look like deletes.
 *
 * @throws StateError if this member leaves or drops a kept copy meanwhile, or the query has the `joinTime` of an
 * earlier membership epoch
 */
function* storedIn(state: Context, query: Query): Generator<StoredEntry, void> {
  const network = String(query['network']);
  const own =
    query['isKept'] === true
      ? state.attachments.held(network)
      : state.attachments.requireHeld(network);
  const joinTime = query['joinTime'] ?? own?.joinTime;
  const [group] = keyspacesFor(network, 'network').flatMap((it) => state.store.groupsOf(it));
  const requireSameEpoch = (): void => {
    if (own ? !own.isLeaving && own.joinTime === joinTime : group?.state === 'hidden') return;
    const text = `this node has ${own ? 'left' : 'handed on'} the network ${network} meanwhile`;
    throw new StateError('ERR_NETWORK_NOT_JOINED', text, { network });
  };
  requireSameEpoch();
  for (const entry of snapshotOf(state, query)) {
    requireSameEpoch();
    // The store frees the entries of an earlier membership epoch bit by bit.
    if (entry.group.state !== 'gone') yield entry;
  }
}

function* snapshotOf(
  { store }: Context,
  { network, table, key }: Query,
): Generator<StoredEntry, void> {
  if (typeof key === 'string') {
    const keyspaces = keyspacesFor(String(network), 'network');
    yield* keyspaces.flatMap((keyspace) => store.get(keyspace, String(table), key) ?? []);
    return;
  }
  const only = typeof table === 'string' ? table : undefined;
  for (const { entries } of lastingTables(store, String(network), only)) yield* entries.range();
}

/** A snapshot of the lasting tables of a network, or of one of them, sorted by name. */
export function lastingTables(store: EntryStore, network: string, table?: string): FrozenTable[] {
  return keyspacesFor(network, 'network')
    .flatMap((keyspace) => store.snapshot({ keyspace, table }))
    .sort((a, b) => compareText(a.table, b.table));
}
