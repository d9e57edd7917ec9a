import { CodecError, CryptoError } from '../../runtime/errors.ts';
import { ByteQueue, limitError, malformedError, readUint32 } from '../bytes/bytes.ts';
import type { StreamOpener } from '../envelope.ts';
import { takeStreamLabel } from '../common/headers.ts';
import { MAX_FRAME_BYTES, MAX_REFUSAL_BYTES, MAX_STREAM_MESSAGE_BYTES } from '../limits.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { SALT_BYTES, SEALED_MARK } from './secretbox.ts';
import type { FramePosition, FrameSecret } from './stream-frame.ts';
import {
  FRAME_LENGTH_BYTES,
  LAST_FRAME_BIT,
  openFrame,
  requireFrameLength,
  unpackData,
} from './stream-frame.ts';
import { createStreamReader } from './stream-messages.ts';

/** A key to try on the first frame. */
export interface CandidateKey {
  readonly key: Uint8Array;
  readonly fingerprint: string;
}

/** The rules for one direction of a stream. */
export interface OpenerRole {
  /** The expected label, or null if no label header is allowed. */
  readonly label: Uint8Array | null;
  /** How to handle unencrypted frames. `hint` reads a refusal from them and then throws. */
  plain(): 'accept' | 'refuse' | 'hint';
  /** The keys to try on an encrypted stream. There are none if it should not be encrypted. */
  candidates(salt: Uint8Array): readonly CandidateKey[];
  /** Reports which candidate opened the first frame, or null if it was not encrypted. */
  opened(how: { readonly salt: Uint8Array; readonly candidate: number } | null): void;
}

const SMALL_FRAME_BYTES = 1_024;

type Step = 'label' | 'mark' | 'salt' | 'frames' | 'hint' | 'done';

/**
 * Reads the frames of one direction in order.
 *
 * It buffers one incomplete frame, plus any frames deferred because earlier ones produced enough output:
 * a few hundred bytes can expand to 64 KiB. The maximum message size bounds the total output. The first
 * frame determines the key for the rest.
 */
export class FrameOpener implements StreamOpener {
  readonly #role: OpenerRole;
  readonly #queue = new ByteQueue();
  #step: Step = 'label';
  #salt: Uint8Array | null = null;
  #secret: FrameSecret | null = null;
  #nextIndex = 0;
  #plaintextBytes = 0;
  /** Plaintext that the current call may still return. */
  #roomBytes = 0;
  #hasMore = false;
  #isComplete = false;
  #keyFingerprint: string | null = null;
  /** Output buffer, allocated from the second frame on and reused whenever the caller has released it. */
  #frame: Uint8Array | null = null;
  #isFrameLent = false;
  #failure: Error | null = null;

  constructor(role: OpenerRole) {
    this.#role = role;
  }

  get isComplete(): boolean {
    return this.#isComplete;
  }

  get hasEnd(): boolean {
    return true;
  }

  get hasMore(): boolean {
    return this.#hasMore;
  }

  get keyFingerprint(): string | null {
    return this.#keyFingerprint;
  }

  get nonce(): Uint8Array | null {
    return this.#secret?.salt ?? null;
  }

  push(bytes: Uint8Array): Uint8Array[] {
    if (this.#failure !== null) throw this.#failure;
    const pieces: Uint8Array[] = [];
    if (this.#step === 'done') return pieces;
    // One full frame per call, because decrypting and decompressing it takes over a millisecond.
    this.#roomBytes = MAX_FRAME_BYTES;
    this.#hasMore = false;
    try {
      this.#queue.push(bytes);
      while (this.#advance(pieces));
    } catch (error) {
      this.#failure = error as Error;
      this.#queue.clear();
      throw error;
    }
    return pieces;
  }

  release(plaintext: Uint8Array): void {
    if (plaintext.buffer === this.#frame?.buffer) this.#isFrameLent = false;
  }

  /** One step; false when more bytes are needed. */
  #advance(pieces: Uint8Array[]): boolean {
    switch (this.#step) {
      case 'label':
        return this.#readLabel();
      case 'mark':
        return this.#readMark();
      case 'salt':
        if (this.#queue.length < SALT_BYTES) return false;
        this.#salt = new Uint8Array(this.#queue.take(SALT_BYTES));
        this.#step = 'frames';
        return true;
      case 'frames':
        return this.#readFrame(pieces);
      case 'hint':
        return this.#readHint();
      case 'done':
        return false;
    }
  }

  #readLabel(): boolean {
    if (!this.#knowsWire() || !takeStreamLabel(this.#queue, this.#role.label)) return false;
    this.#step = 'mark';
    return true;
  }

  #readMark(): boolean {
    const queue = this.#queue;
    if (!this.#knowsWire()) return false;
    const mark = queue.byteAt(0);
    if (mark === MESSAGE_TYPE.framed) {
      queue.take(1);
      this.#beginPlain();
      return true;
    }
    if (mark !== MESSAGE_TYPE.sealed) throw malformedError(`a stream begins with byte ${mark}`);
    queue.take(2);
    this.#step = 'salt';
    return true;
  }

  #beginPlain(): void {
    switch (this.#role.plain()) {
      case 'accept':
        this.#step = 'frames';
        return;
      case 'hint':
        this.#step = 'hint';
        return;
      case 'refuse':
        throw new CryptoError('ERR_NOT_SEALED', 'a stream is not sealed, and we have keys');
    }
  }

  /**
   * Whether enough bytes have arrived to identify the wire. Go streams start with a bare message, or
   * with the sealed type byte and a length.
   */
  #knowsWire(): boolean {
    const queue = this.#queue;
    if (queue.length === 0) return false;
    switch (queue.byteAt(0)) {
      case MESSAGE_TYPE.ping:
      case MESSAGE_TYPE.ack:
      case MESSAGE_TYPE.pushPull:
      case MESSAGE_TYPE.user:
      case MESSAGE_TYPE.compress:
      case MESSAGE_TYPE.error:
        throw otherWireError();
      case MESSAGE_TYPE.sealed:
        if (queue.length < 2) return false;
        if (queue.byteAt(1) !== SEALED_MARK) throw otherWireError();
    }
    return true;
  }

  #readFrame(pieces: Uint8Array[]): boolean {
    const queue = this.#queue;
    if (queue.length < FRAME_LENGTH_BYTES) return false;
    const marked = readUint32(queue.peek(FRAME_LENGTH_BYTES), 0);
    const isLast = marked >= LAST_FRAME_BIT;
    const length = isLast ? marked - LAST_FRAME_BIT : marked;
    requireFrameLength(length, this.#salt !== null);
    if (queue.length < FRAME_LENGTH_BYTES + length) return false;
    // Return a small final frame in the same call as the full frame before it.
    if (this.#roomBytes < 0 || (this.#roomBytes === 0 && length > SMALL_FRAME_BYTES)) {
      this.#hasMore = true;
      return false;
    }
    queue.take(FRAME_LENGTH_BYTES);
    const position = { index: this.#nextIndex, isLast };
    const plaintext = this.#open(queue.take(length), position);
    const data = unpackData(plaintext, this.#roomFor(plaintext));
    this.#isFrameLent ||= data.buffer === this.#frame?.buffer;
    this.#nextIndex += 1;
    this.#count(data.length);
    if (data.length > 0) pieces.push(data);
    else if (!isLast) throw malformedError('only the last frame of a stream may be empty');
    if (isLast) {
      this.#isComplete = true;
      this.#step = 'done';
      queue.clear();
    }
    return !isLast;
  }

  /** Reuses one buffer, because 64 KiB per frame would be most of a large message's off-heap garbage. */
  #roomFor(plaintext: Uint8Array): Uint8Array | null {
    const isFirst = this.#nextIndex === 0;
    if (isFirst || this.#isFrameLent || plaintext.length <= SMALL_FRAME_BYTES) return null;
    this.#frame ??= new Uint8Array(MAX_FRAME_BYTES);
    return this.#frame;
  }

  #count(bytes: number): void {
    this.#roomBytes -= bytes;
    this.#plaintextBytes += bytes;
    if (this.#plaintextBytes <= MAX_STREAM_MESSAGE_BYTES) return;
    throw limitError('plaintext of a stream', this.#plaintextBytes, MAX_STREAM_MESSAGE_BYTES);
  }

  #open(body: Uint8Array, position: FramePosition): Uint8Array {
    if (this.#salt === null) {
      if (position.index === 0) this.#role.opened(null);
      return body;
    }
    if (this.#secret === null) return this.#openFirst(body, position, this.#salt);
    const plaintext = openFrame(body, position, this.#secret);
    if (plaintext !== null) return plaintext;
    throw new CryptoError('ERR_KEY_MISMATCH', 'a stream frame is corrupt or out of order', {
      frame: position.index,
      sizeBytes: body.length,
    });
  }

  #openFirst(body: Uint8Array, position: FramePosition, salt: Uint8Array): Uint8Array {
    const candidates = this.#role.candidates(salt);
    for (const [at, candidate] of candidates.entries()) {
      const secret = { key: candidate.key, salt };
      const plaintext = openFrame(body, position, secret);
      if (plaintext === null) continue;
      this.#secret = secret;
      this.#keyFingerprint = candidate.fingerprint;
      this.#role.opened({ salt, candidate: at });
      return plaintext;
    }
    throw new CryptoError('ERR_KEY_MISMATCH', 'no installed key decrypts the stream', {
      frame: 0,
      sizeBytes: body.length,
      keys: candidates.length,
    });
  }

  /** Reads the single small frame of an unauthenticated refusal and throws with it as a hint. */
  #readHint(): boolean {
    const queue = this.#queue;
    if (queue.length < FRAME_LENGTH_BYTES) return false;
    const marked = readUint32(queue.peek(FRAME_LENGTH_BYTES), 0);
    const length = marked - LAST_FRAME_BIT;
    if (length < 1 || length > 1 + MAX_REFUSAL_BYTES) throw notSealedError(null);
    if (queue.length < FRAME_LENGTH_BYTES + length) return false;
    queue.take(FRAME_LENGTH_BYTES);
    throw notSealedError(readRefusal(queue.take(length)));
  }
}

interface Hint {
  readonly reason: string;
  readonly text: string;
}

function readRefusal(plaintext: Uint8Array): Hint | null {
  try {
    const data = unpackData(plaintext);
    if (data.length > MAX_REFUSAL_BYTES) return null;
    const reader = createStreamReader();
    reader.push(data);
    const { message } = reader;
    return message?.type === 'error' ? { reason: message.reason, text: message.text } : null;
  } catch {
    return null;
  }
}

function notSealedError(hint: Hint | null): CryptoError {
  return new CryptoError(
    'ERR_NOT_SEALED',
    'the answer to a sealed request is not sealed',
    hint === null ? {} : { hint },
  );
}

function otherWireError(): CodecError {
  return new CodecError('ERR_CODEC_OTHER_WIRE', 'a stream uses the memberlist wire');
}
