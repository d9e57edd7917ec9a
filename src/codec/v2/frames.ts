import { CryptoError } from '../../runtime/errors.ts';
import type { ByteQueue, Parser } from '../bytes/byte-queue.ts';
import { concatBytes, NO_BYTES, readUint32, writeUint32 } from '../bytes/bytes.ts';
import { BOX_OVERHEAD_BYTES, NONCE_BYTES, openBox, sealBox } from '../ciphers/secretbox.ts';
import type { EntropySource } from '../envelope.ts';
import { keyMismatchError, malformedError, notSealedError, requireWithin } from '../errors.ts';
import { SEALED_MARK } from '../framing/datagram.ts';
import { plainReplyError, readStreamLabel } from '../framing/stream-opener.ts';
import type { RingKey } from '../keys/keyring.ts';
import { MAX_FRAME_BYTES } from '../limits.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import type { ArrivedFrame, Frame, FrameCompression } from '../protobuf-wire/frames.ts';
import { FrameOpener, FrameSealer } from '../protobuf-wire/frames.ts';
import { readHint, refuseGoStream } from '../protobuf-wire/refusals.ts';

/*
 * One frame of a stream of release 2.0:
 *
 *   length (4 bytes, big-endian; the top bit marks the last frame) | box, or the body when not sealed
 *
 * The nonce is the stream's salt plus the frame number, whose top bit also marks the last frame. So frames cannot be
 * reordered, and the end marker cannot be altered.
 *
 * 2.0 accepts an empty last frame, but never sends one. A sender that also speaks Noise says so with such a frame, which
 * nobody without the key can add or remove.
 */

export const SALT_BYTES = 16;
const LENGTH_BYTES = 4;
/** The mark of the last frame, in the length and in the high half of the frame's number. */
const LAST_FRAME_BIT = 0x8000_0000;

/** The derived key and the salt for one direction of a stream. */
export interface FrameSecret {
  readonly key: Uint8Array;
  readonly salt: Uint8Array;
  /** Decides the padding, which must be as unpredictable as the salt. */
  readonly entropy: EntropySource;
}

/** Seals frames with secretbox. */
export class BoxSealer extends FrameSealer {
  /** Whether to end with an empty frame. */
  offersNoise = false;
  readonly #header: Uint8Array;
  readonly #begin: () => FrameSecret | null;
  #secret: FrameSecret | null | undefined;

  /** @param begin - called before the first frame; returns null if the frames are not sealed */
  constructor(header: Uint8Array, begin: () => FrameSecret | null, compression: FrameCompression) {
    super(compression);
    this.#header = header;
    this.#begin = begin;
  }

  override finish(): Uint8Array[] {
    const ready = this.push(NO_BYTES);
    if (this.offersNoise) this.emit(ready, false);
    return [...ready, ...super.finish()];
  }

  protected padding(): EntropySource | null {
    if (this.#secret === undefined) this.#secret = this.#begin();
    return this.#secret?.entropy ?? null;
  }

  protected seal({ body, isLast }: Frame, index: number): Uint8Array[] {
    const secret = this.#secret;
    const length = body.length + (secret ? BOX_OVERHEAD_BYTES : 0);
    const frame = new Uint8Array(LENGTH_BYTES + length);
    writeUint32(frame, 0, length + (isLast ? LAST_FRAME_BIT : 0));
    if (secret) sealBox(frame, body, nonceOf(secret.salt, index, isLast), secret.key);
    else frame.set(body, LENGTH_BYTES);
    if (index > 0) return [frame];
    const marks = secret ? [MESSAGE_TYPE.sealed, SEALED_MARK] : [MESSAGE_TYPE.framed];
    return [concatBytes([this.#header, new Uint8Array(marks), secret?.salt ?? NO_BYTES]), frame];
  }
}

/** The rules for one direction of a stream. */
export interface OpenerRole {
  /** The expected label, or null if no label header is allowed. */
  readonly label: Uint8Array | null;
  /** How to handle unencrypted frames. `hint` reads a refusal from them and then throws. */
  plain(): 'accept' | 'refuse' | 'hint';
  /** The keys to try on an encrypted stream. Throws if the stream should not be encrypted. */
  keys(): readonly RingKey[];
  derive(key: RingKey): Uint8Array;
  /** Reports which key opened the first frame, or null if it was not encrypted. */
  opened?(key: RingKey | null): void;
}

/** Opens frames with secretbox. The first frame determines the key for the rest. */
export class BoxOpener extends FrameOpener {
  /** Whether the sender has ended with an empty frame. */
  offersNoise = false;
  readonly #role: OpenerRole;
  #key: Uint8Array | null = null;
  /** Null if the stream is not sealed. */
  #salt: Uint8Array | null = null;

  constructor(role: OpenerRole) {
    super();
    this.#role = role;
  }

  protected *readPreamble(queue: ByteQueue): Parser {
    yield* refuseGoStream(queue);
    yield* readStreamLabel(queue, this.#role.label);
    yield* refuseGoStream(queue);
    const mark = queue.take(1)[0] as number;
    if (mark === MESSAGE_TYPE.sealed) {
      this.#salt = (yield* queue.read(1 + SALT_BYTES)).slice(1);
      return;
    }
    if (mark !== MESSAGE_TYPE.framed) throw malformedError(`a stream begins with byte ${mark}`);
    const rule = this.#role.plain();
    if (rule === 'accept') return;
    if (rule === 'refuse') throw notSealedError('stream');
    throw plainReplyError('the answer to a sealed request is not sealed', yield* readHint(queue));
  }

  protected *readFrame(queue: ByteQueue, index: number): Parser<ArrivedFrame> {
    const salt = this.#salt;
    const minBytes = 1 + (salt === null ? 0 : BOX_OVERHEAD_BYTES);
    const marked = readUint32(yield* queue.read(LENGTH_BYTES), 0);
    const sizeBytes = marked & ~LAST_FRAME_BIT;
    const isLast = marked >= LAST_FRAME_BIT;
    if (sizeBytes < minBytes) throw malformedError('a frame is too short');
    requireWithin('frame of a stream', sizeBytes, minBytes + MAX_FRAME_BYTES);
    yield* queue.need(sizeBytes);
    const open = (): Frame => {
      let body = queue.take(sizeBytes);
      if (salt !== null) body = this.#decrypt(body, salt, index, isLast);
      else if (index === 0) this.#role.opened?.(null);
      this.offersNoise = index > 0 && body.length === 1;
      return { body, isLast };
    };
    return { sizeBytes, open };
  }

  #decrypt(box: Uint8Array, salt: Uint8Array, frame: number, isLast: boolean): Uint8Array {
    const nonce = nonceOf(salt, frame, isLast);
    const fields = { frame, sizeBytes: box.length };
    if (this.#key !== null) {
      const plaintext = openBox(box, nonce, this.#key);
      if (plaintext !== null) return plaintext;
      throw new CryptoError(
        'ERR_KEY_MISMATCH',
        'a stream frame is corrupt or out of order',
        fields,
      );
    }
    const keys = this.#role.keys();
    for (const ringKey of keys) {
      const key = this.#role.derive(ringKey);
      const plaintext = openBox(box, nonce, key);
      if (plaintext === null) continue;
      this.#key = key;
      this.keyFingerprint = ringKey.fingerprint;
      this.nonce = salt;
      this.#role.opened?.(ringKey);
      return plaintext;
    }
    throw keyMismatchError('stream', { ...fields, keys: keys.length });
  }
}

function nonceOf(salt: Uint8Array, index: number, isLast: boolean): Uint8Array {
  const nonce = new Uint8Array(NONCE_BYTES);
  nonce.set(salt);
  const high = Math.floor(index / 0x1_0000_0000) + (isLast ? LAST_FRAME_BIT : 0);
  writeUint32(nonce, SALT_BYTES, high);
  writeUint32(nonce, SALT_BYTES + 4, index % 0x1_0000_0000);
  return nonce;
}
