import type { RingKey } from '../../codec/index.ts';
import type { HeldKeys } from '../key-state/held-keys.ts';
import { includesKey, namesOf } from '../key-state/held-keys.ts';
import type { StoredKeys } from './key-file-text.ts';

/** Whether the operator has replaced all configured keys, by keys of which the member's key file knows nothing. */
export function replacesFile(configured: readonly RingKey[], saved: StoredKeys): boolean {
  const held = namesOf([...saved.ring, ...saved.admitting]);
  const known = [...held, ...saved.configured, ...saved.revocations.keys()];
  if (saved.configured.length === 0 || configured.length === 0) return false;
  return namesOf(configured).every((name) => !known.includes(name));
}

/**
 * Repeats on the keys of a key file what the operator has changed in `encryption.keys` since the member wrote it.
 *
 * Each step of a change keeps a key. A list that keeps none is an old one with a revoked key, and is ignored.
 *
 * @param before - fingerprints of the keys that were configured then; empty if the file does not say
 * @returns the keyring to start with
 */
export function followConfiguration(
  held: HeldKeys,
  before: readonly string[],
  now: readonly RingKey[],
): readonly RingKey[] {
  const [primary] = held.ring;
  const [first] = now;
  const wasThere = ({ fingerprint }: RingKey): boolean => before.includes(fingerprint);
  const isChanged = before.length > 0 && namesOf(now).join() !== before.join();
  const isKnown = now.some((key) => wasThere(key) || includesKey(held.own, key));
  if (primary === undefined || first === undefined || !isChanged || !isKnown) return held.ring;

  for (const key of now) if (!wasThere(key)) held.give(key);
  if (first.fingerprint !== before[0]) held.prefer(first);
  const gone = now.some(wasThere)
    ? held.own.filter((key) => wasThere(key) && !includesKey(now, key))
    : [];
  if (gone.length === held.own.length) return held.ring;
  held.drop(gone);
  const rest = held.ring.filter((key) => !includesKey(gone, key));
  // A rotated key stays in use until it is retired.
  return [...(held.isSendable(primary) ? [primary] : held.own), ...rest];
}
