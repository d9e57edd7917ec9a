import type { StatusRows } from '../../networkdb/index.ts';
import type { Survey } from './surveyed.ts';
import { answeredOf } from './surveyed.ts';

/** What one member keeps of networks that it is not on. */
export type Kept = StatusRows['kept'] & { readonly member: string };

const MAX_DESCRIBED = 10;

/** The members that keep lasting entries of networks that they are not on. Those with the most come first. */
export function keptOf(survey: Survey): Kept[] {
  return answeredOf(survey)
    .flatMap(({ name, status }) => (status.kept === null ? [] : { member: name, ...status.kept }))
    .sort((a, b) => b.entries - a.entries);
}

/** One line for each of the first members, such as `web-1 keeps 12 lasting entries of 2 networks that it is not on: …`. */
export function describeKept(kept: readonly Kept[]): string[] {
  const lines = kept.slice(0, MAX_DESCRIBED).map(({ entries, largest, member, networks }) => {
    const names = largest.map((it) => `${it.network} (${it.entries})`);
    if (networks > largest.length)
      names.push(`${networks - largest.length} more; see networkdb tables`);
    const what = entries === 1 ? '1 lasting entry' : `${entries} lasting entries`;
    const where = networks === 1 ? 'a network' : `${networks} networks`;
    return `${member} keeps ${what} of ${where} that it is not on: ${names.join(', ')}`;
  });
  const rest = kept.slice(MAX_DESCRIBED);
  if (rest.length === 0) return lines;
  const entries = rest.reduce((sum, it) => sum + it.entries, 0);
  return [...lines, `other members keep ${entries} more`];
}
