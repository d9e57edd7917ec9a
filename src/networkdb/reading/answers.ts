import type { AnswerLine, AnswersAbove, Question } from '../../memberlist/index.ts';
import type { TableEngine } from '../engine/engine.ts';
import { valueText } from '../file/log-text.ts';
import { spacesOf } from '../store/names.ts';
import { toChange } from './change.ts';

/*
 * Answers operators' questions about this node's tables. See `memberlist/questions/question.ts`.
 */

/** Answers questions about the networks that this node is on. */
export function tableAnswers(engine: TableEngine): AnswersAbove {
  return {
    status: () => statusLines(engine),
    answer: (question, signal) => {
      switch (question.ask) {
        case 'tables':
          return tableLines(engine);
        case 'entries':
          return entryLines(engine, question);
        case 'watch':
          return changeLines(engine, question, signal);
      }
      return null;
    },
  };
}

function* statusLines(engine: TableEngine): Generator<AnswerLine, void> {
  for (const [limit, { used, allowed }] of Object.entries(engine.stats().limits)) {
    yield { limit, used, allowed };
  }
  for (const network of engine.networks()) {
    let entries = 0;
    for (const [, count] of engine.tables(network)) entries += count;
    yield { network, members: engine.peers(network).length, entries };
  }
}

function* tableLines(engine: TableEngine): Generator<AnswerLine, void> {
  for (const network of engine.networks()) {
    yield { network, members: engine.peers(network).length };
    for (const [table, entries] of engine.tables(network)) yield { network, table, entries };
  }
}

function* entryLines(
  engine: TableEngine,
  { network, table, key, prefix, limit }: Question,
): Generator<AnswerLine, void> {
  const isHere = typeof network === 'string' && engine.networks().includes(network);
  if (!isHere || typeof table !== 'string') {
    yield { isHere };
    return;
  }
  yield { isHere, entries: engine.tables(network).get(table) ?? 0 };
  const range = { prefix: textOr(prefix, '') };
  let left = Math.min(typeof limit === 'number' ? limit : MAX_ENTRIES, MAX_ENTRIES);
  for (const space of spacesOf(network)) {
    const one = typeof key === 'string' ? engine.get({ network: space, table, key }) : undefined;
    const found =
      typeof key === 'string'
        ? one === undefined
          ? []
          : [one]
        : engine.entries(space, table, range);
    for (const entry of found) {
      if (left <= 0) return;
      left -= 1;
      yield { key: entry.key, owner: entry.owner, value: valueText(entry.value) };
    }
  }
}

async function* changeLines(
  engine: TableEngine,
  { network, table, prefix }: Question,
  signal: AbortSignal,
): AsyncGenerator<AnswerLine, void> {
  const filter = {
    ...(typeof network === 'string' ? { network } : {}),
    ...(typeof table === 'string' ? { table } : {}),
    ...(typeof prefix === 'string' ? { prefix } : {}),
    hasNodes: false,
  };
  const changes = engine.watchAs(filter, { signal, local: true, overflow: 'resync' }, toChange);
  try {
    for await (const change of changes) {
      if (change.kind === 'resync') yield { change: change.kind };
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

function textOr(given: unknown, otherwise: string): string {
  return typeof given === 'string' ? given : otherwise;
}

/** Maximum number of entries in one answer. */
const MAX_ENTRIES = 100_000;
