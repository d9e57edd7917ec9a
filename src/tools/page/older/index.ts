import type { Answered } from '../../survey/index.ts';

/*
 * What the page does for members of 0.2, which cannot search a table and say less about it.
 */

/** The members in the order in which to ask them about tables: those that say more come first. */
export function newestFirst(members: readonly Answered[]): Answered[] {
  return members.toSorted((a, b) => Number(b.canAct) - Number(a.canAct));
}

/** What stands in for a search: the first entries with the text as their prefix. Null if the member can search. */
export function prefixQuery(
  { canAct }: Answered,
  { network, table, text }: Readonly<Record<'network' | 'table' | 'text', string | undefined>>,
  limit: number,
): { readonly ask: string; readonly [field: string]: unknown } | null {
  return canAct ? null : { ask: 'entries', network, table, prefix: text, limit };
}
