import { nodeSha256 } from '../../runtime/node/index.ts';
import { MAX_KEY_LENGTH } from './message.ts';

/** Starts the name of a hashed key. Keys that stay as they are are well-formed text, so none starts like this. */
const HASH_MARK = '\ud801';

/** The name under which a key is counted: its text, or a hash if that is long or not well-formed. */
export function nameOfKey(key: unknown): string {
  const text = typeof key === 'string' ? key : textOf(key);
  if (text.length <= MAX_KEY_LENGTH && text.isWellFormed()) return text;
  const hash = nodeSha256();
  hash.update(JSON.stringify(text));
  return HASH_MARK + hash.digest();
}

/** As text, all plain objects would be one key. */
function textOf(key: unknown): string {
  if (typeof key === 'number' || typeof key === 'bigint' || typeof key === 'symbol')
    return key.toString();
  try {
    const plain = (_: string, part: unknown): unknown =>
      typeof part === 'bigint' ? String(part) : part;
    const text: unknown = JSON.stringify(key, plain);
    return typeof text === 'string' ? text : 'undefined';
  } catch {
    return Object.prototype.toString.call(key);
  }
}
