import type { RingKey } from '../../codec/index.ts';
import { ringKeyOf } from '../../codec/index.ts';
import type { Entropy } from '../../runtime/index.ts';
import type { KeyState } from '../key-state/state.ts';
import { primaryKey } from '../key-state/state.ts';

/** Returns a random key that is as long as the member's primary key. */
export function randomKey(entropy: Entropy, keys: KeyState): RingKey {
  const bytes = new Uint8Array(primaryKey(keys).bytes.length);
  entropy.fill(bytes);
  return ringKeyOf(bytes);
}
