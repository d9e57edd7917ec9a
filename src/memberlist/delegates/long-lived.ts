import type { GossipError } from '../../runtime/index.ts';

/*
 * The interface of long-lived streams. `streams/long-lived-streams.ts` implements it.
 */

/** Event handlers for a long-lived stream. A record is one encrypted write on it. */
export interface LongLivedHandlers {
  /** Receives each record in order, and may keep the bytes. Throwing closes the stream. */
  onRecord(record: Uint8Array): void;
  /** Called when bytes have arrived that do not yet complete a record. */
  onPartOfRecord?(): void;
  /** Called when writing can resume after `write` returned false. */
  onDrain?(): void;
  /** Called once, as the last event. The error is null after a clean close. */
  onClose(error: GossipError | null): void;
}

/** One end of a long-lived stream. */
export interface LongLivedStream {
  /** Encrypts and queues a record of at most 68 KiB, given in parts. If it returns false, wait for `onDrain`. */
  write(record: readonly Uint8Array[]): boolean;
  /** Closes the stream without calling `onClose`. */
  close(): void;
}

/** The reply to a greeting (the dialler's first message), and the handlers for the rest of the stream. */
export interface AcceptedStream {
  /** The member at the other end, if the greeting names one. Its records then prove that it is alive. */
  readonly node?: string;
  readonly answer: Uint8Array;
  readonly handlers: LongLivedHandlers;
}

/** Accepts a peer's long-lived stream, or returns null to reject it. */
export type LongLivedAcceptor = (
  greeting: Uint8Array,
  stream: LongLivedStream,
) => AcceptedStream | null;

/** Callbacks for the result of a dial. */
export interface LongLivedDialler {
  /**
   * Called when the peer's operating system has accepted the connection. It does that even if the peer's process is
   * busy or paused.
   */
  onConnected?(): void;
  /** Called when the peer accepts the stream. */
  onAnswer(answer: Uint8Array, stream: LongLivedStream): LongLivedHandlers;
  /** Called when the dial fails. */
  onFailed(error: GossipError): void;
}
