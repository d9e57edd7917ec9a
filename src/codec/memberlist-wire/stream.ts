import { StateError } from '../../runtime/errors.ts';
import type { Parser } from '../bytes/byte-queue.ts';
import { ByteQueue } from '../bytes/byte-queue.ts';
import { ByteWriter } from '../bytes/byte-writer.ts';
import {
  concatBytes,
  copyBytes,
  NO_BYTES,
  readUint32,
  slicesOf,
  totalBytes,
  writeUint32,
} from '../bytes/bytes.ts';
import { fitText } from '../bytes/text.ts';
import type { EnvelopeVersion } from '../ciphers/aes-gcm.ts';
import {
  AES_NONCE_BYTES,
  envelopeBytes,
  readEnvelope,
  sealEnvelopeInPieces,
} from '../ciphers/aes-gcm.ts';
import type {
  AcceptedStream,
  InitiatedStream,
  StreamEnvelopeOptions,
  StreamSealer,
} from '../envelope.ts';
import {
  notSealedError,
  otherWireError,
  requireWithin,
  sealedError,
  truncatedError,
} from '../errors.ts';
import { labelHeader, refusesPlain, SEALED_MARK, sealingKey } from '../framing/datagram.ts';
import { StreamMessageReader } from '../framing/stream-messages.ts';
import { BaseStreamOpener, plainReplyError, readStreamLabel } from '../framing/stream-opener.ts';
import type { RingKey } from '../keys/keyring.ts';
import {
  MAX_GO_SEALED_BYTES,
  MAX_GO_STREAM_BYTES,
  MAX_REFUSAL_BYTES,
  MAX_STREAM_PIECE_BYTES,
} from '../limits.ts';
import { LzwEncoder } from '../lzw/encoder.ts';
import type { ErrorMessage, StreamMessage } from '../messages.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { compressedHeader, inflateStream } from './compressed-message.ts';
import { GO_FORMAT } from './messages.ts';
import { envelopeVersionOf } from './packet.ts';

/*
 * As in Go, a memberlist stream carries at most one message in each direction:
 *
 *   dialler -> acceptor   [f4 length label]  [0a length(4) envelope]  [09 compressed]  message
 *   acceptor -> dialler   the same without a label
 *
 * In both directions, the authenticated data is the envelope's type byte and length, then the label. With
 * compression on, even tiny messages are compressed. Encrypted or compressed messages are buffered in full
 * before sending. Others are sent as they come, and the message reader finds their end.
 */

/** Size of the type byte and length before a sealed message. */
const SEAL_HEADER_BYTES = 5;
/** Maximum size of a refusal, including its framing. */
const MAX_HINT_BYTES = 4 * MAX_REFUSAL_BYTES;

/** Frames, compresses and seals streams as Go memberlist does. */
export class GoStreamCodec {
  readonly #options: StreamEnvelopeOptions;
  readonly #label: Uint8Array;

  constructor(options: StreamEnvelopeOptions) {
    this.#options = options;
    this.#label = copyBytes(options.label);
  }

  initiate(): InitiatedStream {
    return {
      request: new GoStreamSealer(this.#options, labelHeader(this.#label)),
      reply: new GoStreamOpener(this.#options, this.#label, 'reply'),
    };
  }

  accept(): AcceptedStream {
    return {
      request: new GoStreamOpener(this.#options, this.#label, 'request'),
      reply: new GoStreamSealer(this.#options, NO_BYTES),
      refuse: (error) => this.#refuse(error),
    };
  }

  /** Like Go, closes a stream with the wrong label without replying. */
  #refuse(error: ErrorMessage): Uint8Array[] {
    if (error.reason === 'label') return [];
    const text = fitText(error.text.slice(0, MAX_REFUSAL_BYTES >> 2), MAX_REFUSAL_BYTES);
    const sealer = new GoStreamSealer(this.#options, NO_BYTES);
    return [...sealer.push(GO_FORMAT.encodeHead({ ...error, text })), ...sealer.finish()];
  }
}

/**
 * Chooses the key when the stream's first bytes are pushed.
 *
 * The compressed and encrypted lengths depend on the whole message, so it cannot be sent until complete.
 * Each piece is compressed on the way in and encrypted on the way out, which keeps every step short.
 */
class GoStreamSealer implements StreamSealer {
  readonly #options: StreamEnvelopeOptions;
  readonly #header: Uint8Array;
  /** The uncompressed message, kept if it may have to be sent that way. */
  readonly #gathered: Uint8Array[] = [];
  readonly #compressed: Uint8Array[] = [];
  readonly #codes = new ByteWriter(NO_BYTES);
  #encoder: LzwEncoder | null = null;
  #messageBytes = 0;
  #key: RingKey | null = null;
  #hasBegun = false;
  #isFinished = false;

  constructor(options: StreamEnvelopeOptions, header: Uint8Array) {
    this.#options = options;
    this.#header = header;
  }

  push(plaintext: Uint8Array): Uint8Array[] {
    const ready = this.#begin();
    if (this.#key === null && this.#encoder === null) return [...ready, copyBytes(plaintext)];
    this.#messageBytes += plaintext.length;
    requireWithin('message of a stream', this.#messageBytes, MAX_GO_STREAM_BYTES);
    if (this.#key !== null) this.#gathered.push(copyBytes(plaintext));
    if (this.#encoder !== null) {
      this.#encoder.write(plaintext);
      this.#compressed.push(this.#codes.bytes.slice(0, this.#codes.at));
      this.#codes.at = 0;
    }
    return ready;
  }

  finish(): Uint8Array[] {
    return [...this.finishInSteps()].flat();
  }

  *finishInSteps(): Generator<Uint8Array[], void, void> {
    const ready = this.#begin();
    this.#isFinished = true;
    if (this.#messageBytes === 0) {
      if (ready.length > 0) yield ready;
      return;
    }
    const version = envelopeVersionOf(this.#options);
    const message = this.#pack(version).flatMap((p) => [...slicesOf(p, MAX_STREAM_PIECE_BYTES)]);
    let pieces: Iterable<Uint8Array> = message;
    if (this.#key !== null) {
      const { entropy, keyring, label } = this.#options;
      const sizeBytes = envelopeBytes(version, totalBytes(message));
      requireWithin('sealed message of a stream', sizeBytes, MAX_GO_SEALED_BYTES);
      const header = new Uint8Array(SEAL_HEADER_BYTES);
      header[0] = MESSAGE_TYPE.sealed;
      writeUint32(header, 1, sizeBytes);
      ready.push(header);
      const nonce = new Uint8Array(AES_NONCE_BYTES);
      entropy.fill(nonce);
      keyring.countSealed(this.#key);
      const secret = { key: this.#key.bytes, nonce, bound: concatBytes([header, label]) };
      pieces = sealEnvelopeInPieces(version, message, secret);
    }
    for (const piece of pieces) yield [...ready.splice(0), piece];
  }

  #begin(): Uint8Array[] {
    if (this.#isFinished) throw new StateError('ERR_INTERNAL', 'the stream is already finished');
    if (this.#hasBegun) return [];
    this.#hasBegun = true;
    this.#key = sealingKey(this.#options);
    if (this.#options.compression) this.#encoder = new LzwEncoder(this.#codes);
    return this.#header.length === 0 ? [] : [this.#header];
  }

  #pack(version: EnvelopeVersion): Uint8Array[] {
    if (this.#encoder === null) return this.#gathered;
    this.#encoder.end();
    const codes = [...this.#compressed, this.#codes.finish()];
    const message = [compressedHeader(totalBytes(codes)), ...codes];
    // Random data grows when compressed, and that must not push it over the peer's limit.
    const fits = envelopeBytes(version, totalBytes(message)) <= MAX_GO_SEALED_BYTES;
    if (!fits && this.#key !== null) return this.#gathered;
    this.#gathered.length = 0;
    return message;
  }
}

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
class GoStreamOpener extends BaseStreamOpener {
  readonly #options: StreamEnvelopeOptions;
  readonly #label: Uint8Array;
  readonly #role: Role;

  constructor(options: StreamEnvelopeOptions, label: Uint8Array, role: Role) {
    super();
    this.#options = options;
    this.#label = label;
    this.#role = role;
  }

  protected *read(queue: ByteQueue): Parser {
    const hasLabel = this.#role === 'request' && this.#options.skipInboundLabelCheck !== true;
    yield* readStreamLabel(queue, hasLabel ? this.#label : null);
    yield* queue.need(1);
    const first = queue.byteAt(0);
    if (first === MESSAGE_TYPE.framed || first === MESSAGE_TYPE.noise)
      throw otherWireError('stream', 'protobuf');
    if (first === MESSAGE_TYPE.sealed) {
      yield* this.#unpack(yield* this.#decrypt(queue));
    } else if (this.#role !== 'hint' && refusesPlain(this.#options)) {
      if (this.#role === 'request') throw notSealedError('stream');
      const reply = yield* this.#readHint(queue);
      throw plainReplyError(
        'the answer is not encrypted, but this node requires encryption',
        reply,
      );
    } else if (first === MESSAGE_TYPE.compress) {
      queue.take(1);
      yield* inflateStream(queue, MAX_GO_STREAM_BYTES, this.pieces);
    } else {
      this.hasEnd = false;
      for (let bytes = queue.take(); ; bytes = yield) this.pieces.push(copyBytes(bytes));
    }
  }

  *#decrypt(queue: ByteQueue): Parser<Uint8Array[]> {
    const { keyring } = this.#options;
    yield* queue.need(2);
    // As a length this would be far above the limit.
    if (queue.byteAt(1) === SEALED_MARK) throw otherWireError('stream', 'protobuf');
    yield* queue.need(SEAL_HEADER_BYTES);
    if (!keyring.isEnabled) throw sealedError('stream');
    const bound = concatBytes([queue.take(SEAL_HEADER_BYTES), this.#label]);
    const sizeBytes = readUint32(bound, 1);
    requireWithin('sealed message of a stream', sizeBytes, MAX_GO_SEALED_BYTES);
    const { plaintext, key, nonce } = yield* readEnvelope(queue, sizeBytes, keyring, bound);
    this.keyFingerprint = key.fingerprint;
    this.nonce = nonce;
    return plaintext;
  }

  /** Returns a decrypted message to the caller, decompressing it if necessary. */
  *#unpack(message: Uint8Array[]): Parser {
    if (!message[0]?.length) throw truncatedError('sealed message of a stream');
    if (message[0][0] !== MESSAGE_TYPE.compress) {
      this.pieces.push(...message.filter((piece) => piece.length > 0));
      return;
    }
    const inflater = inflateStream(new ByteQueue(), MAX_GO_STREAM_BYTES, this.pieces);
    inflater.next();
    message[0] = message[0].subarray(1);
    // Free the input as the output grows, because both can be megabytes.
    while (message.length > 0) {
      let step = inflater.next(message.shift() as Uint8Array);
      for (; step.value === 'pause'; step = inflater.next(NO_BYTES)) yield 'pause';
      if (step.done === true) return;
      if (message.length > 0) yield 'pause';
    }
    throw truncatedError('compressed message of a stream');
  }

  /** Reads the peer's unauthenticated refusal. Returns null if it is invalid or too long. */
  *#readHint(queue: ByteQueue): Parser<StreamMessage | null> {
    const opener = new GoStreamOpener(this.#options, this.#label, 'hint');
    const reader = new StreamMessageReader(GO_FORMAT);
    let hintBytes = 0;
    for (let bytes = queue.take(); ; bytes = yield) {
      hintBytes += bytes.length;
      if (hintBytes > MAX_HINT_BYTES) return null;
      try {
        for (const piece of opener.push(bytes)) reader.push(piece);
      } catch {
        return null;
      }
      if (reader.message !== null) return reader.message;
    }
  }
}

/** What an opener reads. A hint is a plaintext reply where a sealed one was due. */
type Role = 'request' | 'reply' | 'hint';
