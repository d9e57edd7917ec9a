import { CodecError, CryptoError } from '../../runtime/errors.ts';
import { AES_NONCE_BYTES, findEnvelopeFault, openEnvelopeInSteps } from './aes-gcm.ts';
import { ByteChunks } from '../bytes/byte-chunks.ts';
import {
  ByteQueue,
  concatBytes,
  copyBytes,
  limitError,
  readUint32,
  truncatedError,
} from '../bytes/bytes.ts';
import type { StreamOpener } from '../envelope.ts';
import { Inflater } from './inflater.ts';
import type { RingKey } from '../keys/keyring.ts';
import { takeStreamLabel } from '../common/headers.ts';
import { MAX_GO_SEALED_BYTES, MAX_GO_STREAM_BYTES, MAX_REFUSAL_BYTES } from '../limits.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { createGoStreamReader } from './stream-messages.ts';
import { SEALED_MARK } from '../protobuf-wire/secretbox.ts';

/** Size of the type byte and length before a sealed message. */
export const GO_SEAL_HEADER_BYTES = 5;
/** Maximum size of a refusal, including its framing. */
const MAX_HINT_BYTES = 4 * MAX_REFUSAL_BYTES;

/** The rules for one direction of a stream. */
export interface GoOpenerRole {
  /** The cluster's label, which encryption authenticates in both directions. */
  readonly label: Uint8Array;
  /** Whether to expect a label header. The accepting side sends none. */
  readonly hasLabelHeader: boolean;
  /** How to handle an unencrypted message. `hint` reads a refusal from it and then throws. */
  plain(): 'accept' | 'refuse' | 'hint';
  /** The keys to try, in order. Empty if encryption is off. */
  keys(): readonly RingKey[];
}

type Step = 'label' | 'first' | 'sealed' | 'opening' | 'compressed' | 'plain' | 'hint' | 'done';

/**
 * Strips the label from one direction of a Go stream, then decrypts and decompresses it.
 *
 * Encrypted and compressed messages declare their length. Other messages pass straight through, and
 * only the message reader can find their end, so `hasEnd` is false.
 *
 * Decrypting and decompressing 20 MiB takes a second, so each call does one step: a few hundred KiB of
 * AES or 64 KiB of LZW. `hasMore` signals remaining work. No plaintext is returned until the whole
 * message has been authenticated.
 */
export class GoStreamOpener implements StreamOpener {
  readonly #role: GoOpenerRole;
  readonly #queue = new ByteQueue();
  #step: Step = 'label';
  #header: Uint8Array = new Uint8Array(0);
  #sealedBytes = 0;
  /** The ciphertext received so far. */
  readonly #envelope = new ByteChunks();
  #opening: Generator<undefined, ByteChunks, void> | null = null;
  #inflater: Inflater | null = null;
  #hintBytes = 0;
  #hint: GoStreamOpener | null = null;
  readonly #hintReader = createGoStreamReader();
  #isComplete = false;
  #keyFingerprint: string | null = null;
  #nonce: Uint8Array | null = null;
  #failure: Error | null = null;

  constructor(role: GoOpenerRole) {
    this.#role = role;
  }

  get isComplete(): boolean {
    return this.#isComplete;
  }

  get hasEnd(): boolean {
    return this.#step !== 'plain';
  }

  get keyFingerprint(): string | null {
    return this.#keyFingerprint;
  }

  get nonce(): Uint8Array | null {
    return this.#nonce;
  }

  get hasMore(): boolean {
    return this.#opening !== null || this.#inflater?.hasMore === true;
  }

  push(bytes: Uint8Array): Uint8Array[] {
    if (this.#failure !== null) throw this.#failure;
    if (this.#step === 'plain') return [copyBytes(bytes)];
    const pieces: Uint8Array[] = [];
    if (this.#step === 'done') return pieces;
    try {
      this.#take(bytes, pieces);
    } catch (error) {
      this.#failure = error as Error;
      this.#release();
      throw error;
    }
    return pieces;
  }

  #take(bytes: Uint8Array, pieces: Uint8Array[]): void {
    // Bodies can be megabytes, so they bypass the queue and stay in chunks.
    if (this.#step === 'sealed') this.#envelope.push(bytes);
    else if (this.#step === 'compressed') this.#inflater?.push(bytes);
    else if (this.#step !== 'opening') this.#queue.push(bytes);
    while (this.#advance(pieces));
  }

  /** Runs one step. Returns false if it needs more input or this call has done enough work. */
  #advance(pieces: Uint8Array[]): boolean {
    switch (this.#step) {
      case 'label':
        return this.#readLabel();
      case 'first':
        return this.#readFirst(pieces);
      case 'sealed':
        return this.#readSealed();
      case 'opening':
        return this.#readOpening(pieces);
      case 'compressed':
        return this.#readCompressed(pieces);
      case 'hint':
        return this.#readHint();
      case 'plain':
      case 'done':
        return false;
    }
  }

  #readLabel(): boolean {
    const { label, hasLabelHeader } = this.#role;
    if (!takeStreamLabel(this.#queue, hasLabelHeader ? label : null)) return false;
    this.#step = 'first';
    return true;
  }

  #readFirst(pieces: Uint8Array[]): boolean {
    const queue = this.#queue;
    if (queue.length === 0) return false;
    const first = queue.byteAt(0);
    if (first === MESSAGE_TYPE.framed) throw otherWireError();
    if (first === MESSAGE_TYPE.sealed) return this.#readSealHeader();
    switch (this.#role.plain()) {
      case 'refuse':
        throw new CryptoError('ERR_NOT_SEALED', 'a stream is not sealed, and we have keys');
      case 'hint':
        this.#step = 'hint';
        return true;
      case 'accept':
        if (first === MESSAGE_TYPE.compress) {
          queue.take(1);
          this.#inflater = new Inflater(MAX_GO_STREAM_BYTES);
          this.#inflater.push(queue.take(queue.length));
          queue.clear();
          this.#step = 'compressed';
          return true;
        }
        this.#step = 'plain';
        pieces.push(copyBytes(queue.take(queue.length)));
        queue.clear();
        return false;
    }
  }

  #readSealHeader(): boolean {
    const queue = this.#queue;
    if (queue.length < 2) return false;
    // As a length this would be far above the limit.
    if (queue.byteAt(1) === SEALED_MARK) throw otherWireError();
    if (queue.length < GO_SEAL_HEADER_BYTES) return false;
    if (this.#role.keys().length === 0) {
      throw new CryptoError('ERR_SEALED', 'a stream is sealed, and we have no key');
    }
    this.#header = copyBytes(queue.take(GO_SEAL_HEADER_BYTES));
    this.#sealedBytes = readUint32(this.#header, 1);
    if (this.#sealedBytes > MAX_GO_SEALED_BYTES) {
      throw limitError('sealed message of a stream', this.#sealedBytes, MAX_GO_SEALED_BYTES);
    }
    this.#envelope.push(queue.take(queue.length));
    queue.clear();
    this.#step = 'sealed';
    return true;
  }

  #readSealed(): boolean {
    const envelope = this.#envelope;
    if (envelope.length < this.#sealedBytes) return false;
    envelope.dropLast(envelope.length - this.#sealedBytes);
    this.#opening = this.#open();
    this.#step = 'opening';
    return true;
  }

  /** If decryption finishes in this step, decompression starts in the same call. */
  #readOpening(pieces: Uint8Array[]): boolean {
    const opened = this.#opening?.next();
    if (opened?.done !== true) return false;
    this.#opening = null;
    this.#envelope.clear();
    const message = opened.value;
    const [type] = message.copy(0, 1);
    if (type === undefined) throw truncatedError('sealed message of a stream');
    const inflater = type === MESSAGE_TYPE.compress ? new Inflater(MAX_GO_STREAM_BYTES) : null;
    for (const piece of message.slices(inflater === null ? 0 : 1, message.length, Infinity)) {
      if (inflater === null) pieces.push(piece);
      else inflater.push(piece);
    }
    if (inflater === null) return this.#complete();
    this.#inflater = inflater;
    this.#step = 'compressed';
    return true;
  }

  *#open(): Generator<undefined, ByteChunks, void> {
    const envelope = this.#envelope;
    const fault = findEnvelopeFault(envelope.copy(0, 1)[0], envelope.length);
    if (fault !== null) throw fault.explain();
    const keys = this.#role.keys();
    const bound = concatBytes([this.#header, this.#role.label]);
    for (const { bytes: key, fingerprint } of keys) {
      const plaintext = yield* openEnvelopeInSteps(envelope, key, bound);
      if (plaintext === null) continue;
      this.#keyFingerprint = fingerprint;
      this.#nonce = envelope.copy(1, 1 + AES_NONCE_BYTES);
      return plaintext;
    }
    throw new CryptoError('ERR_KEY_MISMATCH', 'no installed key decrypts the stream', {
      sizeBytes: envelope.length,
      keys: keys.length,
    });
  }

  #readCompressed(pieces: Uint8Array[]): boolean {
    const inflater = this.#inflater as Inflater;
    const piece = inflater.step();
    if (piece !== null) pieces.push(piece);
    if (inflater.isEnded) return this.#complete();
    if (!inflater.hasMore && this.#keyFingerprint !== null) {
      throw truncatedError('compressed message of a stream');
    }
    return false;
  }

  #complete(): false {
    this.#isComplete = true;
    this.#step = 'done';
    this.#release();
    return false;
  }

  #release(): void {
    this.#queue.clear();
    this.#envelope.clear();
    this.#opening = null;
    this.#inflater = null;
  }

  /** Reads the peer's unauthenticated refusal and throws an error with it as a hint. */
  #readHint(): boolean {
    const { label } = this.#role;
    this.#hint ??= new GoStreamOpener({
      label,
      hasLabelHeader: false,
      plain: () => 'accept',
      keys: () => [],
    });
    const bytes = this.#queue.take(this.#queue.length);
    this.#hintBytes += bytes.length;
    if (this.#hintBytes > MAX_HINT_BYTES) throw notSealedError(null);
    try {
      for (const piece of this.#hint.push(bytes)) this.#hintReader.push(piece);
    } catch {
      throw notSealedError(null);
    }
    const { message } = this.#hintReader;
    if (message?.type === 'error') {
      throw notSealedError({ reason: message.reason, text: message.text });
    }
    if (message !== null) throw notSealedError(null);
    return false;
  }
}

function notSealedError(
  hint: { readonly reason: string; readonly text: string } | null,
): CryptoError {
  const text = 'the answer is not sealed, and we have keys';
  return new CryptoError('ERR_NOT_SEALED', text, hint === null ? {} : { hint });
}

function otherWireError(): CodecError {
  return new CodecError('ERR_CODEC_OTHER_WIRE', 'a stream uses the protobuf wire');
}
