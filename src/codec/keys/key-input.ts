import { isBytes } from '../../runtime/bytes.ts';
import { equalBytes, fromDigits, toHex } from '../bytes/bytes.ts';

/*
 * Parses user-supplied keys: bytes, or hex or base64 text from a variable, a file or a secret store.
 *
 * A `hex:` or `base64:` prefix selects the encoding. Without it, exactly one encoding must yield a valid key.
 * For example, 32 hex digits are ambiguous: 16 bytes as hex, 24 as base64, and AES accepts both.
 */

/** The key's bytes, or the rule it breaks, worded to follow "must be". */
export type ReadKey =
  | { readonly bytes: Uint8Array; readonly rule: null }
  | { readonly bytes: null; readonly rule: string };

/**
 * Parses a key in any form, ignoring surrounding whitespace and the case of hex digits.
 *
 * @param given - the user's input; bytes are copied, because the user may wipe or reuse them
 * @param lengths - key sizes in bytes that the cipher accepts
 */
export function readKey(given: unknown, lengths: readonly number[]): ReadKey {
  const found = typeof given === 'string' ? keysInText(given) : [given];
  const [bytes, other] = found.filter(
    (each) => isBytes(each) && lengths.includes(each.length),
  ) as Uint8Array[];
  if (bytes === undefined) return { bytes: null, rule: keyRule(lengths) };
  if (other === undefined) return { bytes: new Uint8Array(bytes), rule: null };
  return {
    bytes: null,
    rule: 'text with hex: or base64: in front, since it can be read as either',
  };
}

function keysInText(given: string): (Uint8Array | null)[] {
  const [, form, digits = ''] = /^(?:(hex|base64):)?(.*)$/is.exec(given.trim()) ?? [];
  const hex = fromDigits(digits.toLowerCase(), 'hex');
  const urlSafe = digits.replaceAll('+', '-').replaceAll('/', '_');
  const base64 = fromDigits(urlSafe.replace(/={1,2}$/, ''), 'base64url');
  if (form === undefined) return [hex, base64];
  return [form.toLowerCase() === 'hex' ? hex : base64];
}

function keyRule(lengths: readonly number[]): string {
  const listed = (numbers: readonly number[]): string =>
    numbers.join(', ').replace(/, (\d+)$/, ' or $1');
  const hexDigits = listed(lengths.map((length) => length * 2));
  const base64Characters = listed(lengths.map((length) => Math.ceil(length / 3) * 4));
  return (
    `${listed(lengths)} bytes: a Uint8Array, or text of ${hexDigits} hex digits or ` +
    `${base64Characters} base64 characters`
  );
}

/** Splits text into keys. Commas or spaces part them, and quotes, brackets and comments are dropped. */
export function splitKeys(value: string): string[] {
  return (
    value
      .replace(/\s#.*/g, '')
      .replace(/(hex|base64):\s+/gi, '$1:')
      .match(/[^\s,"'[\]]+/g) ?? ['']
  );
}

/** Whether a text contains a key, in any of the forms that {@link readKey} reads. */
export function spellsKey(text: string, key: Uint8Array): boolean {
  if (key.length > 0 && text.toLowerCase().includes(toHex(key))) return true;
  const found = (text.match(/[\w+/-]+/g) ?? []).flatMap(keysInText);
  return found.some((bytes) => bytes !== null && equalBytes(bytes, key));
}
