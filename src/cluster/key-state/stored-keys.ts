import type { RingKey } from '../../codec/index.ts';
import type { KeyState } from './state.ts';

type AsInState = 'exposedTo' | 'isByHand' | 'isUrgent' | 'lineage' | 'narrow' | 'revocations';

/** The contents of a key file. `keys/key-file-text.ts` has the format. */
export interface StoredKeys extends Pick<KeyState, AsInState | 'former' | 'ring' | 'state'> {
  /** A hand-written file counts as version 1, and has the state `NO_ROTATION`. */
  readonly version: 1 | 2;
  /** The keys with which a process can fetch the current key, and so join. */
  readonly admitting: readonly RingKey[];
  /** Fingerprints of the keys that may be sent. */
  readonly sendable: readonly string[];
  /** When the cluster began to encrypt with the first key, in milliseconds since 1970; null if unknown. */
  readonly usedAt: number | null;
  /** Fingerprints of the operator's keys, in the operator's order. */
  readonly own: readonly string[];
  /** Those of the operator's keys that were added at run time, in a change of key that is not final yet. */
  readonly added: readonly string[];
  /** `KeyState.lastList` of the member that wrote the file. */
  readonly configured: readonly string[];
  /** Up to 1.9, `configured` held only `encryption.keys`, and this the revoked keys of the last typed list. */
  readonly listed?: readonly string[];
}

/** Whether a file holds an operator's list of keys, and not the state of a member. */
export function isPlainList({ state, version }: StoredKeys): boolean {
  return version === 1 && state.rotation === 0;
}
