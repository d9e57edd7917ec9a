import { StateError } from '../../../runtime/index.ts';
import { fieldOfPath } from './field-path.ts';

/*
 * `JSON.stringify` turns some values into others that no reader could recognise: a `Set` into `{}`, `NaN` into `null`,
 * an `Error` into those of its fields that are not its message. This finds them by a walk over the value. A replacer
 * would see them too, but makes `JSON.stringify` several times slower.
 *
 * The walk trusts `toJSON()`, and does not call it a second time.
 */

/** A part of a value that JSON would not keep. */
interface Loss {
  readonly what: string;
  readonly cure: string;
  /** The keys that lead to it, the innermost first. */
  readonly path: (string | number)[];
}

/** What to store in place of an object whose contents are no fields, by its `Symbol.toStringTag` or built-in tag. */
const CURES: ReadonlyMap<string, string> = new Map([
  ['Map', 'convert it with Object.fromEntries()'],
  ['Set', 'convert it to an array'],
  ['WeakMap', 'leave it out'],
  ['WeakSet', 'leave it out'],
  ['RegExp', 'store its source'],
  ['Promise', 'await it first'],
  ['ArrayBuffer', 'convert it to base64'],
  ['SharedArrayBuffer', 'convert it to base64'],
  ['URLSearchParams', 'convert it to text'],
  ['Blob', 'read it first'],
  ['File', 'read it first'],
  ['Request', 'read it first'],
  ['Response', 'read it first'],
  ['FormData', 'convert it with Object.fromEntries()'],
  ['Headers', 'convert it with Object.fromEntries()'],
]);

/** The walk is recursive, so it ends at this depth. */
const MAX_DEPTH = 1_000;

/**
 * Call this after `JSON.stringify` has taken the value, which rules out cycles.
 *
 * @throws StateError `ERR_TABLE_CODEC`, with the `field` unless the value as a whole would be lost
 */
export function refuseJsonLosses(value: unknown): void {
  const loss = lossIn(value, 0);
  if (loss === null) return;
  const field = fieldOfPath(loss.path.reverse());
  const subject = field === undefined ? 'the value' : `the field ${field}`;
  const text = `${subject} is ${loss.what}, which JSON cannot hold: ${loss.cure}`;
  throw new StateError('ERR_TABLE_CODEC', text, field === undefined ? {} : { field });
}

function lossIn(value: unknown, depth: number): Loss | null {
  if (typeof value === 'object') return value === null ? null : lossInObject(value, depth);
  if (typeof value !== 'number' || Number.isFinite(value)) return null;
  return lossOf(String(value), 'use null or a finite number');
}

function lossInObject(value: object, depth: number): Loss | null {
  if (depth > MAX_DEPTH) return null;
  if (typeof (value as { toJSON?: unknown }).toJSON === 'function')
    return isInvalidDate(value) ? lossOf('an invalid date', 'use null or a valid one') : null;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at += 1) {
      const loss = lossIn(value[at], depth + 1);
      if (loss !== null) return inside(at, loss);
    }
    return null;
  }
  const whole = value.constructor === Object ? null : lossOfInstance(value);
  if (whole !== null) return whole;
  for (const key in value) {
    const loss = lossIn((value as Record<string, unknown>)[key], depth + 1);
    if (loss !== null && Object.hasOwn(value, key)) return inside(key, loss);
  }
  return null;
}

/** Goes by tags, because `instanceof` fails for the objects of another realm, as under Jest. */
function lossOfInstance(value: object): Loss | null {
  if (Error.isError(value)) return lossOf('an Error', 'store its message');
  const tag = tagOf(value);
  if (ArrayBuffer.isView(value))
    return lossOf(`a typed array (${tag})`, 'convert it to an array or to base64');
  if (tag === 'Number') return lossIn(Number(value), 0);
  if (/Iterator|Generator$/.test(tag)) return lossOf('an iterator', 'convert it to an array');
  const cure = CURES.get(tag);
  return cure === undefined ? null : lossOf(`${tag.startsWith('A') ? 'an' : 'a'} ${tag}`, cure);
}

function isInvalidDate(value: object): boolean {
  const isDate = value instanceof Date || tagOf(value) === 'Date';
  return isDate && Number.isNaN(Number(value)) && (value as Date).toJSON() === (null as unknown);
}

/** The built-in tag of a value, such as `Map`. */
export function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

function lossOf(what: string, cure: string): Loss {
  return { what, cure, path: [] };
}

function inside(key: string | number, loss: Loss): Loss {
  loss.path.push(key);
  return loss;
}
