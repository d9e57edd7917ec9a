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
  readonly #path: string;
  #waiting = '';
  #isWriting = false;

  /** @param path - the log file; if missing, it is created readable only by its owner */
  constructor(context: MemberContext, path: string) {
    this.#context = context;
    this.#path = path;
  }

  /** Logs keys that were added to the keyring. */
  note(keys: Iterable<Uint8Array>): void {
    for (const key of keys) this.#waiting += `${toHex(key)}\n`;
    this.#write();
  }

  #write(): void {
    if (this.#isWriting || this.#waiting === '') return;
    const text = this.#waiting;
    this.#waiting = '';
    this.#isWriting = true;
    this.#context.ports.files.append(this.#path, text, (error) => {
      this.#isWriting = false;
      if (error === null) {
        this.#write();
        return;
      }
      this.#waiting = text + this.#waiting;
      this.#context.warn.keyLog(this.#path, error);
    });
  }
}
