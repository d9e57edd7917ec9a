import { StateError, utf8Length } from '../../runtime/index.ts';
import { BATCH_TABLE } from './batches.ts';

/*
 * Names of networks, tables, channels and keys. They are sent as UTF-8 and matched exactly, so they
 * must be non-empty, well-formed and within a size limit.
 */

/** The kind of name, which determines its size limit. */
export type NameKind = 'network' | 'table' | 'channel' | 'service' | 'key';

const MAX_KEY_BYTES = 1_024;
const MAX_OTHER_BYTES = 255;

/** Maximum UTF-8 size of each kind of name. */
export const MAX_NAME_BYTES: Readonly<Record<NameKind, number>> = Object.freeze({
  network: MAX_OTHER_BYTES,
  table: MAX_OTHER_BYTES,
  channel: MAX_OTHER_BYTES,
  service: MAX_OTHER_BYTES,
  key: MAX_KEY_BYTES,
});

/** Whether a received name is valid. */
export function isValidName(kind: NameKind, name: string): boolean {
  return problemOf(kind, name) === null;
}

/**
 * Validates a name from the library's caller.
 *
 * @param allowSlash - false in clusters with Go nodes, which split paths at slashes
 * @throws StateError with `ERR_NAME_INVALID`
 */
export function checkName(kind: NameKind, name: string, allowSlash = true): void {
  let problem = typeof name === 'string' ? problemOf(kind, name, allowSlash) : 'must be text';
  if (kind === 'table' && name === BATCH_TABLE) problem = 'is reserved for the records of batches';
  if (problem === null) return;
  throw new StateError('ERR_NAME_INVALID', `the name of a ${kind} ${problem}`, {
    kind,
    name,
    limitBytes: MAX_NAME_BYTES[kind],
  });
}

function problemOf(kind: NameKind, name: string, allowSlash = true): string | null {
  if (name.length === 0) return 'must not be empty';
  // Each received entry comes here three times, and a lookup by a changing name is slow.
  const limitBytes = kind === 'key' ? MAX_KEY_BYTES : MAX_OTHER_BYTES;
  // A UTF-16 unit takes at most three bytes, so most names need no byte count.
  if (name.length * 3 > limitBytes && utf8Length(name) > limitBytes) {
    return `must have at most ${limitBytes} bytes`;
  }
  if (kind === 'network' && name.endsWith('\0')) return 'must not end with a zero byte';
  if (!allowSlash && name.includes('/'))
    return 'must not contain a slash in a cluster with Go nodes';
  if (!name.isWellFormed()) return 'must be well-formed text, without lone surrogates';
  return null;
}
