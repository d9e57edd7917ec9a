import type { RingKey } from '../../codec/index.ts';
import { toHex } from '../../codec/index.ts';
import type { MemberContext } from '../member-context.ts';

/**
 * Logs keys to a file, one line of lower-case hex each, so that captured traffic can be decrypted for
 * debugging. Docker's NetworkDB dissectors read this format.
 *
 * The initial keys are written at startup, and later keys are appended as they are added. A failed
 * write raises a warning and is retried with the next key. Nothing blocks on a write.
 */
export class KeyLog {
  readonly #context: MemberContext;
  #waiting = '';
  #isWriting = false;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** Logs keys that were added to the keyring, if `encryption.keyLogFile` is set. */
  note(keys: readonly RingKey[]): void {
    const path = this.#context.config.encryption.keyLogFile;
    if (path === null || keys.length === 0) return;
    for (const { bytes } of keys) this.#waiting += `${toHex(bytes)}\n`;
    this.#write(path);
  }

  #write(path: string): void {
    if (this.#isWriting || this.#waiting === '') return;
    const text = this.#waiting;
    this.#waiting = '';
    this.#isWriting = true;
    this.#context.ports.files.append(path, text, (error) => {
      this.#isWriting = false;
      if (error === null) return this.#write(path);
      this.#waiting = text + this.#waiting;
      this.#context.warn.keyLog(path, error);
    });
  }
}
