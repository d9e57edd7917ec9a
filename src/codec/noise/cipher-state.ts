import { NO_BYTES, writeUint32 } from '../bytes/bytes.ts';
import { decryptFrom, encryptInto } from '../ciphers/aes-gcm.ts';
import { requireWithin } from '../errors.ts';

/** A stream is replaced before one of its keys has sealed this many messages. */
export const MAX_RECORDS_PER_KEY: number = 2 ** 24;

/**
 * Noise's CipherState for AESGCM (sections 5.1 and 12.4): AES-256-GCM with the message's number as nonce. So a message
 * that is left out, repeated or moved fails authentication.
 */
export class CipherState {
  /** The messages so far. */
  count = 0;
  readonly #secret: { key: Uint8Array; nonce: Uint8Array; bound: Uint8Array };

  /** @param bound - the associated data of each message */
  constructor(key: Uint8Array, bound: Uint8Array = NO_BYTES) {
    this.#secret = { key, nonce: new Uint8Array(12), bound };
  }

  /** Encrypts the parts to offset `at` of `out`, and writes the tag after them. */
  seal(out: Uint8Array, at: number, parts: readonly Uint8Array[]): void {
    this.#advance();
    encryptInto(out, at, parts, this.#secret);
  }

  /** @param sealed - at least a tag @returns null unless the bytes are authentic */
  open(sealed: Uint8Array): Uint8Array | null {
    this.#advance();
    return decryptFrom(sealed, 0, this.#secret);
  }

  #advance(): void {
    requireWithin('number of records under one key', this.count + 1, MAX_RECORDS_PER_KEY);
    writeUint32(this.#secret.nonce, 8, this.count);
    this.count += 1;
  }
}
