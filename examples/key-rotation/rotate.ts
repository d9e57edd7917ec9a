import type { KeyRotationResult, NetworkDB } from 'networkdb';

/** The list of keys from which processes start. Put Vault, a Kubernetes Secret or your cloud's store behind it. */
export interface SecretStore {
  get(): Promise<string[]>;
  put(keys: readonly string[]): Promise<void>;
}

/**
 * Replaces the cluster's key with a random one, and revokes the old one. Two keys in the store show that an earlier run
 * was interrupted, and the members may already use the second. This run then finishes that change.
 */
export async function rotate(db: NetworkDB, store: SecretStore): Promise<KeyRotationResult> {
  const [, unfinished] = await store.get();
  return db.rotateKey({
    revoke: true,
    ...(unfinished !== undefined && { key: unfinished }),
    save: (keys) => store.put(keys),
  });
}
