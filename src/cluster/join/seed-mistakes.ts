/*
 * Recognises seeds that are written for another program, or that a shell or a template should have filled in. Most of
 * them parse as host names, so the only other sign would be that DNS does not know them.
 */

/** The pattern of each mistake, with the advice for it. The first match counts. */
const MISTAKES: readonly (readonly [RegExp, string])[] = [
  [
    /\$[{(\w]|\{\{|%\w+%/,
    'has a variable that was not expanded: write its value, such as shop.internal or 10.0.0.1:7946',
  ],
  [/^(dns)?srv(noa)?\+/i, 'has a prefix of another program: write srv:NAME in NETWORKDB_SEEDS'],
  [
    /^dns(\+|:(?!\d+$))/i,
    'has a prefix of another program: write NAME or NAME:PORT, which stands for all addresses of that name',
  ],
  [/[,;]/, 'is a list: give each seed by itself'],
];

/**
 * Says what is wrong with a seed and how to write it, or returns null if no mistake is known. The text continues a
 * sentence whose subject is the seed.
 */
export function seedMistake(text: string): string | null {
  return MISTAKES.find(([pattern]) => pattern.test(text))?.[1] ?? null;
}
