import type { Value } from '../../networkdb/index.ts';
import type { Actor } from './actors.ts';

/*
 * Members skip a value that they cannot decode, so text in a table of JSON acts like a delete. Unless the
 * members say that they can read such text, `set` refuses it if the table's first entries are JSON.
 */

/** What the first entries of a table look like. */
export async function contentOf(actor: Actor, table: string): Promise<'none' | 'json' | 'other'> {
  const samples: (Value | null)[] = [];
  for await (const { value } of actor.entries(table, { limit: SAMPLES })) samples.push(value);
  return samples.length === 0 ? 'none' : samples.every(isJson) ? 'json' : 'other';
}

export function isJson(value: Value | null): boolean {
  try {
    JSON.parse(typeof value === 'string' ? value : '');
    return true;
  } catch {
    return false;
  }
}

export const NOT_JSON = 'the table holds JSON, and members could not read this value';

const SAMPLES = 10;
