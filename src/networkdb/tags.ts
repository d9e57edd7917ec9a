import { MAX_TAG_TEXT_BYTES, MAX_TAGS_BYTES } from '../codec/index.ts';
import { rule, utf8Length } from '../runtime/index.ts';
import type { Rule } from './arguments.ts';

/** Names and values by which members describe themselves, such as `{ role: 'worker', zone: 'a' }`. */
export type Tags = Readonly<Record<string, string>>;

/** The rule that checks tags, both in the option `tags` and in the arguments of calls. */
export const TAGS: Rule = [
  areTags,
  `a plain object of texts with non-empty names, at most ${MAX_TAGS_BYTES} bytes in all and ${MAX_TAG_TEXT_BYTES} each`,
  wrongTagHint,
];

/**
 * Returns the words by which an error names a tag that is not text, such as one taken from an unset environment
 * variable. Returns '' if there is no such tag.
 */
function wrongTagHint(tags: unknown): string {
  const pairs = rule.isGroup(tags) ? Object.entries(tags) : [];
  const [name, value] = pairs.find(([, each]) => typeof each !== 'string') ?? [];
  if (name === undefined) return '';
  return `, but the tag ${JSON.stringify(name)} is ${value === undefined ? 'undefined' : 'not text'}`;
}

function areTags(value: unknown): boolean {
  if (Object.prototype.toString.call(value) !== '[object Object]') return false;
  const pairs = Object.entries(value as Record<string, unknown>);
  const sizes = pairs.flat().map((text) => {
    return typeof text === 'string' && text.isWellFormed() ? utf8Length(text) : Infinity;
  });
  const totalBytes = sizes.reduce((sum, size) => sum + 1 + size, 0);
  const areNamed = pairs.every(([name]) => name !== '');
  return (
    areNamed && totalBytes <= MAX_TAGS_BYTES && sizes.every((size) => size <= MAX_TAG_TEXT_BYTES)
  );
}

/** Returns a frozen copy of the tags, sorted by name, so that equal tags are encoded as equal bytes. */
export function copyTags(tags: Tags): Tags {
  return Object.freeze(
    Object.fromEntries(Object.entries(tags).sort(([a], [b]) => (a < b ? -1 : 1))),
  );
}

/** Whether a member has every wanted tag, with the same value. */
export function hasTags(tags: Tags, wanted: Tags): boolean {
  return Object.entries(wanted).every(([name, value]) => tags[name] === value);
}
