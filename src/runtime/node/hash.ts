import { createHash, hash } from 'node:crypto';

/** An incremental hash. */
export interface RunningHash {
  /** Adds text, as UTF-8, or bytes. */
  update(piece: string | Uint8Array): void;
  /** Returns the hex digest of the input so far. More input can still be added. */
  digest(): string;
}

/** Creates an incremental SHA-256 hash. */
export function nodeSha256(): RunningHash {
  const running = createHash('sha256');
  return {
    update: (piece) => {
      running.update(piece);
    },
    digest: () => running.copy().digest('hex'),
  };
}

/** The SHA-256 digest of a text. */
export function nodeDigest(text: string, encoding: 'hex' | 'base64url'): string {
  return hash('sha256', text, encoding);
}
