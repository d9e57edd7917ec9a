import { StateError } from '../errors.ts';
import type { LogFields } from '../logger.ts';
import { isNear, nearestName } from '../spelling.ts';
import { WAIT_FIELDS } from '../time/waiters.ts';

/*
 * No call ignores an unknown option in silence. A call refuses it, unless a release has accepted it: such a call
 * warns, so that programs keep running, and refuses only the names that ask for another result.
 */

/**
 * Rejects unknown options, so that a misspelt name does not silently fall back to the default.
 *
 * @param what - the name of the call, for the error message
 * @throws StateError with `ERR_ARGUMENT_INVALID`
 */
export function checkFields(what: string, options: object, known: readonly string[]): void {
  const given: unknown = options;
  if (given === undefined || given === null || typeof given === 'string') {
    const text = `${what}: the options must be an object; it takes ${known.join(', ')}`;
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'options' });
  }
  for (const field of Object.keys(options)) if (!known.includes(field)) refuse(what, field, known);
}

/** The options of a call that a release let pass unchecked. */
export interface ToleratedFields {
  /** The name of the call. */
  readonly what: string;
  readonly known: readonly string[];
  /** Options that decide the result. A name that looks like a misspelling of one is refused. */
  readonly decisive?: readonly string[];
  /** Names by which other libraries ask for another result. They are refused too. */
  readonly foreign?: RegExp;
}

/** For a call that takes only `signal` and `timeoutMs`. */
export function waitFields(what: string): ToleratedFields {
  return { what, known: WAIT_FIELDS };
}

/** Raises `WARN_USAGE`. */
export interface UsageWarner {
  usage(message: string, fields: LogFields): void;
}

/**
 * Warns of unknown options. Does nothing unless `options` is an object.
 *
 * @throws StateError with `ERR_ARGUMENT_INVALID` if ignoring one would give a wrong result
 */
export function tolerateFields(call: ToleratedFields, options: unknown, warn: UsageWarner): void {
  if (typeof options !== 'object' || options === null) return;
  const { what, known, decisive = [], foreign } = call;
  const unknown: string[] = [];
  for (const field of Object.keys(options)) {
    if (known.includes(field)) continue;
    const isMisspelt = decisive.some((name) => isNear(name.toLowerCase(), field.toLowerCase()));
    if (isMisspelt || foreign?.test(field) === true) refuse(what, field, known);
    unknown.push(field);
  }
  for (const field of unknown.slice(0, MAX_WARNINGS)) {
    const text = `${what}: there is no option '${field}', so it is ignored${choices(field, known)}`;
    warn.usage(text, { call: what, option: field });
  }
}

function refuse(what: string, field: string, known: readonly string[]): never {
  const text = `${what}: there is no option '${field}'${choices(field, known)}`;
  throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: field });
}

/** Names the option that was probably meant, and all that the call takes. */
function choices(field: string, known: readonly string[]): string {
  const nearest = nearestName(field, known);
  return `${nearest === null ? '' : ` (did you mean ${nearest}?)`}; it takes ${known.join(', ')}`;
}

/** A caller may pass a large object, such as a request, for the sake of its `signal`. */
const MAX_WARNINGS = 4;
