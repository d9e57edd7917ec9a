import type { RingKey } from '../../codec/index.ts';
import { equalBytes } from '../../codec/index.ts';

/** A set of keys, compared by their bytes, because two keys can have the same fingerprint. */
export class KeySet {
  readonly #byFingerprint = new Map<string, RingKey[]>();

  constructor(keys: readonly RingKey[] = []) {
    for (const key of keys) this.add(key);
  }

  has({ bytes, fingerprint }: RingKey): boolean {
    const alike = this.#byFingerprint.get(fingerprint) ?? [];
    return alike.some((each) => equalBytes(each.bytes, bytes));
  }

  /** @returns whether the key is new */
  add(key: RingKey): boolean {
    if (this.has(key)) return false;
    const alike = this.#byFingerprint.get(key.fingerprint) ?? [];
    this.#byFingerprint.set(key.fingerprint, [...alike, key]);
    return true;
  }
}
