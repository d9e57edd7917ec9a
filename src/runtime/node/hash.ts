import { createHash } from 'node:crypto';

/** An incremental hash. */
export interface RunningHash {
  /** Adds text, as UTF-8, or bytes. */
  update(piece: string | Uint8Array): void;
  /** Returns the hex digest of the input so far. More input can still be added. */
  digest(): string;
}

/** Creates an incremental SHA-256 hash. */
export function nodeSha256(): RunningHash {
  const hash = createHash('sha256');
  return {
    update: (piece) => {
      hash.update(piece);
    },
    digest: () => hash.copy().digest('hex'),
  };
}

/** The SHA-256 digest of a text. */
export function nodeDigest(text: string, encoding: 'hex' | 'base64url'): string {
  return createHash('sha256').update(text).digest(encoding);
}
