import type { ToleratedFields, UsageWarner } from '../../runtime/index.ts';
import { StateError, tolerateFields } from '../../runtime/index.ts';
import { checkArgument, OBJECT } from '../arguments.ts';
import type { Rule } from '../arguments.ts';
import { MAX_DEADLINE } from '../store/deadlines.ts';

/** The longest time to live, which is a hundred years. A `ttlMs` of `Infinity` stands for this. */
const MAX_TTL_MS = 3_155_760_000_000;

export const TTL: Rule = [
  (value) => value === Infinity || (typeof value === 'number' && value > 0 && value <= MAX_TTL_MS),
  `a number above 0 and up to ${MAX_TTL_MS} (100 years), or Infinity`,
];

export const WRITE_RULES: Record<'ttlMs' | 'expiresAt', Rule> = {
  ttlMs: TTL,
  expiresAt: [
    (value) => typeof value === 'number' && value >= 0 && value <= MAX_DEADLINE,
    `a number from 0 to ${MAX_DEADLINE}`,
  ],
};

/** Turns a checked `ttlMs` into whole milliseconds. */
export function wholeTtl(ttlMs: number): number {
  return Math.min(Math.ceil(ttlMs), MAX_TTL_MS);
}

const WRITE: ToleratedFields = {
  what: 'write',
  known: ['ttlMs', 'expiresAt'],
  decisive: ['ttlMs', 'expiresAt'],
  // The option names with which Redis, etcd, Consul and caches ask for an expiry or a conditional write. They are
  // refused, because ignoring one would silently do something else than the caller wants.
  foreign:
    /^(?:[ep]x(?:at)?|[nx]x|exp|get|cas|mode)$|^if|ttl|expir|maxage|life|lease|until|deadline|duration|seconds|^timeout$|only|exist|absent|overwrite|replace|condition|version|prev/i,
};

/**
 * Checks the options of a write to a table without `ttlMs`.
 *
 * @throws StateError `ERR_ARGUMENT_INVALID` if they ask for an expiry or a condition
 */
export function checkPlainWrite(options: unknown, warn: UsageWarner): void {
  if (options === undefined || options === null) return;
  // Refuse options that are not an object, as in the Redis-style call `set(key, value, 'EX', 60)`.
  checkArgument('write', 'options', options, OBJECT);
  tolerateFields(WRITE, options, warn);
}

/**
 * Refuses a number or a date in place of the options, as in `set(key, value, 60_000)`, which many caches accept. Such a
 * value has no fields, so it would otherwise pass for empty options and be ignored.
 *
 * @throws StateError `ERR_ARGUMENT_INVALID`
 */
export function refuseBareTime(call: string, options: unknown): void {
  if (typeof options !== 'number' && !(options instanceof Date)) return;
  const text = `${call}: options must be an object, such as { ttlMs } or { expiresAt }`;
  throw new StateError('ERR_ARGUMENT_INVALID', text, { options });
}
