import { hash } from 'node:crypto';

import { concatBytes } from '../bytes/bytes.ts';
import { encodeText } from '../bytes/text.ts';

const DOMAIN = encodeText('networkdb key id v1\0');

/**
 * Returns what stands for a key in a packet: as many bytes of a hash as the key has. Unlike a fingerprint it is too long
 * for a peer to craft another key with the same one.
 */
export function keyId(key: Uint8Array): Uint8Array {
  return hash('sha256', concatBytes([DOMAIN, key]), 'buffer').subarray(0, key.length);
}
