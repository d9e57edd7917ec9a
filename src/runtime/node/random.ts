import { randomBytes, randomFillSync } from 'node:crypto';

import type { Entropy, Random } from '../random.ts';
import { SeededRandom } from '../random.ts';

/**
 * The system's entropy, for keys, nonces, salts and start ids.
 *
 * Each system request takes a few microseconds, a fifth of the cost of a small packet. So small requests
 * are served from a pool. Each byte is used once and then erased from the pool.
 */
export function nodeEntropy(): Entropy {
  const drawn = new Uint8Array(DRAWN_BYTES);
  let at = drawn.length;
  return {
    fill(target: Uint8Array): void {
      if (target.length > MAX_SHARED_BYTES) {
        randomFillSync(target);
        return;
      }
      if (at + target.length > drawn.length) {
        randomFillSync(drawn);
        at = 0;
      }
      for (let i = 0; i < target.length; i += 1) {
        target[i] = drawn[at] as number;
        drawn[at] = 0;
        at += 1;
      }
    },
  };
}

const DRAWN_BYTES = 1024;
const MAX_SHARED_BYTES = 64;

/** Creates a non-cryptographic generator, seeded from system entropy so that processes differ. */
export function nodeRandom(): Random {
  const bytes = randomBytes(8);
  const seed = (bytes.readUInt32LE(0) & 0x1f_ffff) * 0x1_0000_0000 + bytes.readUInt32LE(4);
  return new SeededRandom(seed);
}
