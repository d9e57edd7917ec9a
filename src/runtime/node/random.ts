import { randomBytes, randomFillSync } from 'node:crypto';

import type { Entropy, Random } from '../random.ts';
import { SeededRandom } from '../random.ts';

/**
 * The system's entropy, for keys, nonces, salts and start ids.
 *
 * A request to the system is a large part of the cost of a small packet. So small requests
 * are served from a pool. Each byte is used once and then erased from the pool.
 */
export function nodeEntropy(): Entropy {
  const pool = new Uint8Array(POOL_BYTES);
  let at = pool.length;
  return {
    fill(target: Uint8Array): void {
      if (target.length > MAX_SHARED_BYTES) {
        randomFillSync(target);
        return;
      }
      if (at + target.length > pool.length) {
        randomFillSync(pool);
        at = 0;
      }
      for (let i = 0; i < target.length; i += 1) {
        target[i] = pool[at] as number;
        pool[at] = 0;
        at += 1;
      }
    },
  };
}

const POOL_BYTES = 1024;
const MAX_SHARED_BYTES = 64;

/** Creates a non-cryptographic generator, seeded from system entropy so that processes differ. */
export function nodeRandom(): Random {
  const bytes = randomBytes(8);
  const seed = (bytes.readUInt32LE(0) & 0x1f_ffff) * 0x1_0000_0000 + bytes.readUInt32LE(4);
  return new SeededRandom(seed);
}
