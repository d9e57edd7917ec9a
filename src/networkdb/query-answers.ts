import type { AnswerLine, AnswersAbove, Query } from '../memberlist/index.ts';
import type { TableEngine } from './engine/engine.ts';
import { valueText } from './file/tables-file-text.ts';
import { spacesOf } from './store/spaces.ts';
import { TableSnapshot } from './tables/table-snapshot.ts';
import { readBytes } from './watch/change.ts';

/*
 * Answers operators' queries about this node's tables. See `memberlist/queries/query.ts`.
 */

/** Answers queries about the networks that this node is on. */
export function tableAnswers(engine: TableEngine): AnswersAbove {
  return {
    status: () => statusLines(engine),
    answer: (query, signal) => {
      if (query.ask === 'tables') return tableLines(engine);
      if (query.ask === 'entries') return entryLines(engine, query);
      return query.ask === 'watch' ? changeLines(engine, query, signal) : null;
    },
  };
}

function* statusLines(engine: TableEngine): Generator<AnswerLine, void> {
  for (const [limit, { used, allowed }] of Object.entries(engine.stats().limits)) {
    yield { limit, used, allowed };
  }
  for (const network of engine.networks()) {
    let entries = 0;
    for (const [, count] of engine.state.store.visibleCounts(network)) entries += count;
    yield { network, members: engine.peers(network).length, entries };
  }
}

function* tableLines(engine: TableEngine): Generator<AnswerLine, void> {
  for (const network of engine.networks()) {
    yield { network, members: engine.peers(network).length };
    for (const [table, entries] of engine.state.store.visibleCounts(network))
      yield { network, table, entries };
  }
}

function* entryLines(
  engine: TableEngine,
  { network, table, key, prefix, limit }: Query,
): Generator<AnswerLine, void> {
  const isHere = typeof network === 'string' && engine.networks().includes(network);
  if (!isHere || typeof table !== 'string') {
    yield { isHere };
    return;
  }
  yield { isHere, entries: engine.state.store.visibleCounts(network).get(table) ?? 0 };
  const range = { prefix: textOf(prefix) };
  let left = Math.min(typeof limit === 'number' ? limit : MAX_ENTRIES, MAX_ENTRIES);
  for (const space of spacesOf(network)) {
    const snapshot = new TableSnapshot(engine.state.store, space, table, readBytes);
    const found =
      typeof key === 'string' ? [snapshot.get(key, { detail: true })] : snapshot.entries(range);
    for (const entry of found) {
      if (entry === undefined) continue;
      if (left <= 0) return;
      left -= 1;
      yield { key: entry.key, owner: entry.owner, value: valueText(entry.value) };
    }
  }
}

async function* changeLines(
  engine: TableEngine,
  { network, table, prefix }: Query,
  signal: AbortSignal,
): AsyncGenerator<AnswerLine, void> {
  const filter = { network: textOf(network), table: textOf(table), prefix: textOf(prefix) };
  const options = { ...filter, signal, local: true, overflow: 'resync' } as const;
  const changes = engine.state.watches.open(options, readBytes);
  try {
    for await (const change of changes) {
      if ('kind' in change && change.kind === 'resync') yield { change: change.kind };
      if (!('owner' in change)) continue;
      const { kind, owner } = change;
      const value = kind === 'delete' ? null : valueText(change.value);
      const { network: at, table: within, key } = change;
      yield { change: kind, network: at, table: within, key, owner, value };
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

function textOf(given: unknown): string | undefined {
  return typeof given === 'string' ? given : undefined;
}

/** Maximum number of entries in one answer. */
const MAX_ENTRIES = 100_000;
