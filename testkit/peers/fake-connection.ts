import type {
  LongLivedAcceptor,
  LongLivedDialler,
  LongLivedHandlers,
  LongLivedStream,
} from '../../src/memberlist/index.ts';
import type { Clock } from '../../src/runtime/index.ts';
import { StateError } from '../../src/runtime/index.ts';

/** The way between two fake nodes. */
export interface FakePath {
  readonly clock: Clock;
  readonly delayMs: number;
  /** Null if nobody listens. */
  readonly accept: LongLivedAcceptor | null;
  /** Whether the path carries bytes now. */
  isWhole(): boolean;
}

interface End {
  handlers: LongLivedHandlers | null;
  isClosed: boolean;
}

/**
 * Opens a long-lived stream in memory. Records arrive in order. Once one is lost on a broken path, the connection stays
 * silent, as TCP's does for a long time.
 *
 * @returns a function that cancels the dial
 */
export function dial(path: FakePath, greeting: Uint8Array, dialler: LongLivedDialler): () => void {
  const near: End = { handlers: null, isClosed: false };
  const far: End = { handlers: null, isClosed: false };
  let isDead = false;
  const deliver = (to: End, run: () => void): void => {
    path.clock.schedule(path.delayMs, () => {
      isDead ||= !path.isWhole();
      if (!isDead && !to.isClosed) run();
    });
  };
  const streamOf = (own: End, other: End): LongLivedStream => ({
    write: (parts) => {
      const record = new Uint8Array(Buffer.concat(parts));
      if (!own.isClosed) deliver(other, () => other.handlers?.onRecord(record));
      return true;
    },
    close: () => {
      own.isClosed = true;
      deliver(other, () => {
        other.isClosed = true;
        other.handlers?.onClose(null);
      });
    },
  });
  const stream = streamOf(near, far);
  path.clock.schedule(path.delayMs, () => {
    const accepted = path.isWhole() ? path.accept?.(greeting, streamOf(far, near)) : null;
    far.handlers = accepted?.handlers ?? null;
    path.clock.schedule(path.delayMs, () => {
      if (near.isClosed) return;
      if (accepted) near.handlers = dialler.onAnswer(accepted.answer, stream);
      else dialler.onFailed(new StateError('ERR_DIAL_FAILED', 'nobody answers'));
    });
  });
  return () => stream.close();
}
