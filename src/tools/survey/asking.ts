import type { AnswerLine } from '../../memberlist/index.ts';
import { StateError } from '../../runtime/index.ts';
import type { Received } from './fields.ts';

export { mapSome } from '../../runtime/index.ts';

/** Names the type of an answer's lines. */
export function linesOf<Line extends AnswerLine>(
  answer: AsyncIterable<AnswerLine>,
): AsyncIterable<Received<Line>> {
  return answer as AsyncIterable<Received<Line>>;
}

/** Reads a whole answer. @throws what the query throws; StateError with `ERR_REMOTE` if it has too many lines */
export async function collect<Line extends AnswerLine = AnswerLine>(
  answer: AsyncIterable<AnswerLine>,
): Promise<Received<Line>[]> {
  const lines: Received<Line>[] = [];
  for await (const line of linesOf<Line>(answer)) {
    if (lines.push(line) > MAX_LINES) throw new StateError('ERR_REMOTE', 'an answer is too long');
  }
  return lines;
}

/** `Map.groupBy()`, with a type that says that no group is empty. */
export function groupBy<T, K>(items: Iterable<T>, keyOf: (item: T) => K): Map<K, [T, ...T[]]> {
  return Map.groupBy(items, keyOf) as Map<K, [T, ...T[]]>;
}

/** Joins names for a sentence, and cuts a long list. */
export function named(names: readonly string[], separator = ', '): string {
  const more = names.length - MAX_NAMED;
  return names.slice(0, MAX_NAMED).join(separator) + (more > 0 ? ` and ${more} more` : '');
}

/** `1 member`, `2 members`. */
export function counted(count: number, noun: string, plural = `${noun}s`): string {
  return `${count} ${count === 1 ? noun : plural}`;
}

/** The most names, or findings of one kind, that are spelled out. */
export const MAX_NAMED = 10;
const MAX_LINES = 100_000;
