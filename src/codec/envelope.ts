import type { Refusal } from './errors.ts';
import type { Keyring } from './keys/keyring.ts';
import type { ErrorMessage } from './messages.ts';

/*
 * The interfaces through which upper layers turn messages into packets and streams, and back. Each
 * wire chooses its own cipher and layout.
 */

/** The source of nonces and salts. The runtime's entropy port implements it. */
export interface EntropySource {
  /** Overwrites all of `target` with unpredictable bytes. */
  fill(target: Uint8Array): void;
}

/** Options for both packet and stream envelopes. */
export interface EnvelopeOptions {
  /** Consulted for every packet and stream, so a key rotation takes effect immediately. */
  readonly keyring: Keyring;
  /** The cluster's label, 0 to 255 bytes. */
  readonly label: Uint8Array;
  /** Labels are stripped upstream. Incoming traffic that still has one is rejected. */
  readonly skipInboundLabelCheck?: boolean;
  /** Random bytes for nonces and salts. */
  readonly entropy: EntropySource;
  /** Reject unencrypted traffic when the keyring has keys. */
  readonly verifyIncoming: boolean;
  /** Encrypt outgoing traffic when the keyring has keys. */
  readonly verifyOutgoing: boolean;
}

/** Additional options for streams, and for packets on the memberlist wire. */
export interface StreamEnvelopeOptions extends EnvelopeOptions {
  /**
   * Compress outgoing data. The default wire compresses stream frames that shrink. The memberlist wire
   * compresses packets that shrink and all streams. Compressed input is always accepted.
   */
  readonly compression: boolean;
  /** Protocol version on the memberlist wire, 1 to 5. Version 1 pads before encrypting. Default 2. */
  readonly protocolVersion?: number;
}

/** Information about a packet's destination. */
export interface PacketOptions {
  /** The peer's highest protocol version, if known. Used by the memberlist wire. */
  readonly peerMaxVersion?: number;
}

/** A message taken out of a datagram. */
export interface OpenedPacket {
  /** May be a view of the datagram. */
  readonly message: Uint8Array;
  /** The key that opened it; null when it was not sealed. */
  readonly keyFingerprint: string | null;
}

/** An opened packet with the nonce that identifies it. @internal */
export interface ReadPacket extends OpenedPacket {
  /** Null if the packet was not encrypted. Valid until the next packet is sealed or opened. */
  readonly nonce: Uint8Array | null;
}

/** Converts between messages and datagrams. */
export interface PacketEnvelope {
  /** Returns the most bytes that `seal` currently adds to a message. */
  overheadBytes(options?: PacketOptions): number;
  /** Wraps a message in a datagram. */
  seal(message: Uint8Array, options?: PacketOptions): Uint8Array;
  /** @throws CodecError, CryptoError if the datagram is unreadable or belongs to another cluster */
  open(datagram: Uint8Array): OpenedPacket;
  /** Like `open`, but rejects untrusted input without the cost of creating an error. @internal */
  read(datagram: Uint8Array): ReadPacket | Refusal;
}

/** Encodes one direction of a stream. */
export interface StreamSealer {
  /** Takes more plaintext and returns any bytes that are ready to send. */
  push(plaintext: Uint8Array): Uint8Array[];
  /** Returns the remaining bytes. Without them the peer treats the stream as incomplete. */
  finish(): Uint8Array[];
  /** Like `finish`, but in steps, so that the caller can yield to the event loop. */
  finishInSteps(): Generator<Uint8Array[], void, void>;
}

/** Decodes one direction of a stream. */
export interface StreamOpener {
  /**
   * Takes more input and returns the plaintext it completes, in order. A few bytes can expand to
   * megabytes, so a call stops once its output exceeds one frame and is as large as the input. The
   * rest waits for the next call; see `hasMore`.
   *
   * @throws CodecError, CryptoError; the stream is unusable afterwards
   */
  push(bytes: Uint8Array): Uint8Array[];
  /**
   * Releases a consumed result of `push`, or its tail, so that the buffer can be reused. Calling it is
   * optional. Openers that reuse no buffers omit it.
   */
  release?(plaintext: Uint8Array): void;
  /** Whether an empty `push` would return more plaintext. Omitted if it never would. */
  readonly hasMore?: boolean;
  /** Whether the last frame has been read. Later bytes are ignored. */
  readonly isComplete: boolean;
  /** Whether the envelope marks its own end. If not, the stream ends with its message. */
  readonly hasEnd: boolean;
  /** The key that opened the stream; null when it is not sealed, or not open yet. */
  readonly keyFingerprint: string | null;
  /** The stream's nonce; null if the stream is not encrypted or not open yet. @internal */
  readonly nonce: Uint8Array | null;
}

/** Both directions of a stream for the side that dialled. */
export interface InitiatedStream {
  readonly request: StreamSealer;
  readonly reply: StreamOpener;
}

/** Both directions of a stream for the side that accepted it. */
export interface AcceptedStream {
  readonly request: StreamOpener;
  /** Use only after opening the request. */
  readonly reply: StreamSealer;
  /** Returns the complete reply to a rejected request. */
  readonly refuse: (error: ErrorMessage) => Uint8Array[];
}
