import type { RingKey } from '../../codec/index.ts';
import { includesKey, isSameKey } from '../key-state/held-keys.ts';
import type { StoredKeys } from './key-file-text.ts';
import type { SharedKeys } from './shared-keys.ts';

/** One edit, with the lists that it is compared to. */
interface Edit {
  readonly first: RingKey;
  readonly ring: readonly RingKey[];
  /** Whether the operator replaced the file by a plain list, rather than changing lines that we wrote. */
  readonly isPlain: boolean;
  /** The keyring that the file held. */
  readonly before: readonly RingKey[];
  /** The keys that the operator started from. */
  readonly earlier: readonly RingKey[];
  /** The operator's keys that the last step of a change removes: the new key was there already, and these are gone. */
  readonly retired: readonly RingKey[];
}

/**
 * Follows an operator's edits of the key file.
 *
 * The file need not show our keys: it may be a read-only secret while the cluster rotates. So an edit means the
 * difference from what the file held before. A new first key starts a rotation to it, other new keys are added, and
 * keys that are gone are removed.
 */
export class KeyFileEdits {
  readonly #keys: SharedKeys;
  /** The plain list that the operator wrote last. We may have overwritten it since. */
  #written: readonly RingKey[];

  constructor(keys: SharedKeys, saved: StoredKeys | undefined) {
    this.#keys = keys;
    this.#written = saved?.version === 1 ? saved.ring : keys.held.own;
  }

  /** @param known - what the file held before */
  follow(read: StoredKeys, known: StoredKeys | undefined): void {
    const keys = this.#keys;
    const edit = this.#editOf(read, known);
    if (edit.isPlain) this.#written = edit.ring;
    if (this.#hasNewFirst(edit))
      keys.begin({ key: edit.first.bytes, source: 'file', isRevoking: true });
    else if (this.#callsOff(edit)) keys.stop();
    if (read.isUrgent || edit.retired.length > 0) keys.hurry();
    for (const key of this.#added(edit)) {
      keys.changeManually('add', (keyring) => keyring.add(key.bytes));
    }
    for (const key of this.#removed(edit)) {
      keys.changeManually('remove', (keyring) => keyring.remove(key.bytes), key);
    }
  }

  /** The key to which a rotation by file is going. */
  get #awaited(): RingKey | undefined {
    const { awaited, isRotating, state } = this.#keys;
    return isRotating && state.isByFile ? (awaited ?? undefined) : undefined;
  }

  #editOf({ admitting, ring, version }: StoredKeys, known: StoredKeys | undefined): Edit {
    const [first, before, isPlain] = [ring[0] as RingKey, known?.ring ?? [], version === 1];
    const earlier = isPlain ? this.#written : [...before, ...(known?.admitting ?? [])];
    const isGone = (key: RingKey): boolean =>
      includesKey(earlier, key) && !includesKey([...ring, ...admitting], key);
    const retired = includesKey(earlier, first) ? this.#keys.held.own.filter(isGone) : [];
    return { first, ring, isPlain, before, earlier, retired };
  }

  #hasNewFirst({ before, first, isPlain, retired, ring }: Edit): boolean {
    const { held } = this.#keys;
    const primary = held.ring[0] as RingKey;
    if (this.#awaited === undefined && includesKey(retired, primary)) return true;
    // A step that keeps the operator's first key may overwrite a rotated key that we had saved in its place.
    const keepsFirst =
      isPlain && isSameKey(first, held.own[0]) && (ring.length > 1 || retired.length > 0);
    return !keepsFirst && ![before[0], primary, this.#awaited].some((key) => isSameKey(first, key));
  }

  /** Whether the key that a rotation still waits for was taken out again, or moved back. */
  #callsOff({ earlier, first, isPlain, ring }: Edit): boolean {
    const { isRevoking, step } = this.#keys.state;
    const awaited = this.#awaited;
    if (awaited === undefined || step !== 'added' || !isRevoking) return false;
    const isMovedBack = isPlain && isSameKey(awaited, earlier[0]) && !isSameKey(awaited, first);
    return isMovedBack || !includesKey(ring, awaited);
  }

  /** A key that the operator has only moved is not added again, if another member's file has revoked it meanwhile. */
  #added({ before, earlier, ring }: Edit): readonly RingKey[] {
    const isMoved = (key: RingKey): boolean =>
      includesKey(earlier, key) && this.#keys.held.isRevoked(key.fingerprint);
    return ring.slice(1).filter((key) => !includesKey(before, key) && !isMoved(key));
  }

  #removed({ before, retired, ring }: Edit): readonly RingKey[] {
    const { isRotating, ring: ours } = this.#keys;
    // A rotation needs the keyring until it ends. One by file then revokes all old keys.
    if (this.#awaited !== undefined) return [];
    const unlisted = isRotating
      ? []
      : ours.filter((key) => includesKey(before, key) && !includesKey(ring, key));
    return [...retired, ...unlisted].filter((key) => !isSameKey(key, ours[0]));
  }
}
