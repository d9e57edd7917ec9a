import { keepBytes } from '../../../codec/index.ts';
import type { AnswerLine, Query } from '../../../memberlist/index.ts';
import type { Uses } from '../../replica/context.ts';
import { keptPayloadOf } from '../../store/deadlines.ts';
import type { StoredEntry } from '../../store/entry.ts';
import { isVisible } from '../../store/entry.ts';
import { keyspaceOf, keyspacesFor, networkOf } from '../../store/keyspaces.ts';
import type { TableCodecs } from '../../tables/table-codecs.ts';
import { problemOf, refusalOf } from '../../tables/table-codecs.ts';
import { TableSnapshot } from '../../tables/table-snapshot.ts';
import type { UnreadableSettings } from '../../tables/unreadable-settings.ts';
import { MAX_UNREADABLE } from '../../tables/unreadable-settings.ts';
import { NO_VALUE, readValue } from './changes.ts';
import type { JudgeLine, UnreadableLine } from './lines.ts';
import { walk } from './walk.ts';

/*
 * Tells an operator which values the program's codecs refuse. These queries raise no warning and change no count,
 * because it is not the program that reads. Their answers never quote a value.
 */

interface Parts {
  readonly state: Uses<'attachments' | 'clock' | 'expiry' | 'store'>;
  readonly codecs: TableCodecs;
  readonly unreadable: UnreadableSettings;
}

/** Answers `judge`, whose body is like that of `write` but has no deletes, with a line for each value. */
export async function judgeLines(
  { state, codecs }: Parts,
  query: Query,
  body: readonly AnswerLine[],
  signal: AbortSignal,
): Promise<JudgeLine[]> {
  const network = String(query['network']);
  state.attachments.requireJoined(network);
  const judge = ({ table, key, value, expiresAt }: AnswerLine): JudgeLine => {
    const known = codecs.of(network, String(table));
    if (known.length === 0) return { isOpen: false };
    // A value that has expired is not written.
    if (typeof expiresAt === 'number' && expiresAt <= state.expiry.now()) return { isOpen: true };
    const payload = readValue(value);
    if (payload === null) return { isOpen: true, problem: NO_VALUE };
    const held = keyspacesFor(network, 'network')
      .map((keyspace) => state.expiry.current(keyspace, String(table), String(key)))
      .find(isVisible);
    const refusal = refusalOf(known, keepBytes(payload), held && keptPayloadOf(held));
    if (refusal === null) return { isOpen: true };
    const { error, replacesReadable } = refusal;
    return { isOpen: true, problem: problemOf(error), replacesReadable };
  };
  const lines: JudgeLine[] = [];
  const pace = { clock: state.clock, signal, itemsPerTurn: VALUES_PER_TURN };
  await walk(pace, body, (line) => lines.push(judge(line)) > 0);
  return lines;
}

/** Answers `unreadable` with the settings that the program has failed to read, and those that it would fail to read. */
export async function unreadableLines(
  parts: Parts,
  signal: AbortSignal,
): Promise<UnreadableLine[]> {
  const { state, codecs, unreadable } = parts;
  const found = new Map(unreadable.list().map(({ entry, problem }) => [entry, problem]));
  const pace = { clock: state.clock, signal, itemsPerTurn: VALUES_PER_TURN };
  const endsAt = state.clock.now() + SEARCH_MS;
  await walk(pace, settingsOf(parts), (entry) => {
    if (found.size >= MAX_UNREADABLE || state.clock.now() > endsAt) return false;
    const known = codecs.of(networkOf(entry.keyspace), entry.table);
    const value = keptPayloadOf(entry);
    // The key is not new, so any handle may be the one that reads it.
    const refusal = refusalOf(known, value, value);
    if (refusal !== null) found.set(entry, problemOf(refusal.error));
    return true;
  });
  return Array.from(found, ([{ keyspace, table, key }, problem]) => {
    return { network: networkOf(keyspace), table, key, problem };
  });
}

/** The settings of the opened tables. Small tables come first, so that a large one does not use up the time. */
function* settingsOf({ state, codecs }: Parts): Generator<StoredEntry, void> {
  const { attachments, store } = state;
  const tables = attachments.joinedNetworks().flatMap((network) => {
    const keyspace = keyspaceOf(network, 'network');
    return codecs
      .tables(network)
      .map((table) => ({ keyspace, table, size: store.visibleCount(keyspace, table) }));
  });
  for (const { keyspace, table } of tables.sort((a, b) => a.size - b.size)) {
    const snapshot = new TableSnapshot(store, keyspace, table, (entry) => entry);
    for (const { value } of snapshot.entries()) yield value;
  }
}

/** A schema can be slow, and a value large. */
const VALUES_PER_TURN = 10;
/** How long a member looks for settings that it has not read yet. It serves requests meanwhile. */
const SEARCH_MS = 250;
