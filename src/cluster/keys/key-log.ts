import type { RingKey } from '../../codec/index.ts';
import { toHex } from '../../codec/index.ts';
import type { Uses } from '../../memberlist/index.ts';
import { includesKey } from '../key-state/state.ts';
import type { WarnContext } from '../warnings.ts';

/**
 * Logs keys to a file, one line of lower-case hex each, so that captured traffic can be decrypted for
 * debugging. Docker's NetworkDB dissectors read this format.
 *
 * The initial keys are written at startup, and later keys are appended as they are added. A failed
 * write raises a warning and is retried with the next key. Nothing blocks on a write.
 *
 * @returns the function to call at startup and after each change to the keyring
 */
export function keyLog(
  { keyring, ports, warn }: Uses<'keyring' | 'ports'> & WarnContext,
  path: string,
): () => void {
  let known: readonly RingKey[] = [];
  let unwritten = '';
  let isWriting = false;
  const write = (): void => {
    if (isWriting || unwritten === '') return;
    const { length } = unwritten;
    isWriting = true;
    ports.files.append(path, unwritten, (error) => {
      isWriting = false;
      if (error !== null) return warn.keyLog(path, error);
      unwritten = unwritten.slice(length);
      write();
    });
  };
  return () => {
    const added = keyring.openers().filter((key) => !includesKey(known, key));
    known = keyring.openers();
    for (const { bytes } of added) unwritten += `${toHex(bytes)}\n`;
    if (added.length > 0) write();
  };
}
