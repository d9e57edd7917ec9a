import type { Entropy } from '../../runtime/index.ts';
import { FIRST_REQUEST_TOKEN } from '../key-state/key-message.ts';

/**
 * Returns an unused token for a request. It is random, so that an attacker cannot replay the answer to an earlier
 * request.
 */
export function newToken(entropy: Entropy, taken?: ReadonlyMap<number, unknown>): number {
  const bytes = new Uint8Array(4);
  entropy.fill(bytes);
  let offset = new DataView(bytes.buffer).getUint32(0) % FIRST_REQUEST_TOKEN;
  while (taken?.has(FIRST_REQUEST_TOKEN + offset)) offset = (offset + 1) % FIRST_REQUEST_TOKEN;
  return FIRST_REQUEST_TOKEN + offset;
}
