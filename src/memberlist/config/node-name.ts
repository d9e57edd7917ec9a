import { toHex } from '../../codec/index.ts';
import type { Entropy } from '../../runtime/index.ts';
import { utf8Length } from '../../runtime/index.ts';
import type { Rule } from '../../runtime/index.ts';
import { rule } from '../../runtime/index.ts';

/**
 * Generates a default node name in Docker's format: twelve hex digits, not all of them decimal.
 */
export function randomNodeName(entropy: Entropy): string {
  const bytes = new Uint8Array(NAME_BYTES);
  for (;;) {
    entropy.fill(bytes);
    const name = toHex(bytes);
    if (!/^\d+$/.test(name)) return name;
  }
}

/**
 * Whether a value is a valid name for the local node. Peer names may contain anything the wire allows.
 *
 * Control characters and surrounding whitespace usually come from reading a file without trimming it.
 * Such names are hard to type and unsafe to print in a terminal.
 */
export function isNodeName(name: unknown): name is string {
  if (typeof name !== 'string' || name === '' || !name.isWellFormed()) return false;
  return name === name.trim() && !UNPRINTABLE.test(name) && utf8Length(name) <= MAX_NAME_BYTES;
}

export const nodeNameRule: Rule<string | null> = rule.checked(null, (name, path, validator) => {
  const isUntrimmed = typeof name === 'string' && isNodeName(name.trim());
  const hint = isUntrimmed ? '; trim() a name that was read from a file' : '';
  const text = `text of 1 to ${MAX_NAME_BYTES} bytes without control characters or surrounding whitespace${hint}`;
  validator.check(isNodeName(name), path, name, text);
});

const NAME_BYTES = 6;
const MAX_NAME_BYTES = 255;
/** Control characters and the Unicode line and paragraph separators. */
const UNPRINTABLE = /[\p{Cc}\p{Zl}\p{Zp}]/u;
