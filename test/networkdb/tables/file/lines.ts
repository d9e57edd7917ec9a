import { crc32 } from '../../../../src/codec/index.ts';

/** A line of a tables file with a correct checksum, whatever its items are. */
export function lineWith(...items: readonly unknown[]): string {
  const text = JSON.stringify(items);
  return `${crc32(Buffer.from(text)).toString(16).padStart(8, '0')} ${text}\n`;
}

/** The line of a write to the table `t` of the network `n`. Null stands for a delete. */
export function entryOf(key: string, value: string | null, time = 1): string {
  return lineWith('n', 't', key, value, 'a', time);
}
