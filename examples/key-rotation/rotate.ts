import type { KeyRotationResult, NetworkDB } from 'networkdb';

/** The list of keys from which processes start. Put Vault, a Kubernetes Secret or your cloud's store behind it. */
export interface SecretStore {
  get(): Promise<string[]>;
  put(keys: readonly string[]): Promise<void>;
}

/** Replaces the cluster's key with a random one, and revokes the old one. It finishes a run that was interrupted. */
export async function rotate(db: NetworkDB, store: SecretStore): Promise<KeyRotationResult> {
  const [old, next] = await store.get();
  if (old !== undefined && next !== undefined) await assertInterrupted(db, old, next);
  return db.rotateKey({
    revoke: true,
    ...(next !== undefined && { key: next }),
    save: (keys) => store.put(keys),
  });
}

/**
 * An interrupted run has either not sent its key, or the members have finished it. Otherwise the two keys may be a step
 * of an operator's change, in which the second is the leaked one.
 */
async function assertInterrupted(db: NetworkDB, old: string, next: string): Promise<void> {
  const ofOld = await db.keyring.status({ key: old });
  const ofNext = await db.keyring.status({ key: next });
  const isUnsent = ofNext.lacking.length > 0 && ofNext.using.length === 0;
  const isFinished = [...ofOld.using, ...ofOld.accepting].every((name) => name === db.name);
  if (!isUnsent && !isFinished) throw new Error('another change of key is under way');
}
