import { CodecError } from '../../runtime/errors.ts';
import type { EnvelopeVersion } from './aes-gcm.ts';
import {
  AES_NONCE_BYTES,
  envelopeOverheadBytes,
  findEnvelopeFault,
  openEnvelope,
  sealEnvelope,
} from './aes-gcm.ts';
import { concatBytes, copyBytes, plainBytes } from '../bytes/bytes.ts';
import {
  addChecksum,
  CHECKSUM_HEADER_BYTES,
  labelHeader,
  takeChecksum,
  takeLabel,
} from '../common/headers.ts';
import { compressIfSmaller } from './compressed-message.ts';
import type {
  OpenedPacket,
  PacketEnvelope,
  PacketOptions,
  ReadPacket,
  StreamEnvelopeOptions,
} from '../envelope.ts';
import { isProtobufBody } from './message-shapes.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import {
  accepted,
  EMPTY_PACKET,
  NOT_SEALED,
  Refusal,
  refuseKey,
  SEALED,
  TRUNCATED_PACKET,
} from '../common/refusal.ts';
import { isMsgpackBody } from '../protobuf-wire/packet-messages.ts';
import { SEALED_MARK } from '../protobuf-wire/secretbox.ts';

/*
 * A memberlist datagram, outermost layer first. Every layer except the message is optional:
 *
 *   [f4 length label]  [version nonce(12) ciphertext tag(16)]  [0c CRC-32(4)]  [09 compressed]  message
 *
 * An envelope has no marker: it starts with its version, 0 or 1, which are also the ping type bytes. A node
 * with keys assumes encryption; a node without keys detects it because the packet is not a valid ping. The
 * sender adds a checksum only if it knows that the destination supports protocol 5. The dispatcher
 * decompresses messages, within a budget.
 */

/** First protocol version that supports the checksum. */
const CHECKSUM_VERSION = 5;
/** Refilled for every packet, because passing a new array to the cipher costs an off-heap allocation. */
const scratchNonce = new Uint8Array(AES_NONCE_BYTES);

/** Seals and opens datagrams as Go memberlist does. */
export class GoPacketCodec implements PacketEnvelope {
  readonly #options: StreamEnvelopeOptions;
  readonly #version: EnvelopeVersion;
  readonly #label: Uint8Array;
  readonly #header: Uint8Array;

  /** @throws CodecError `ERR_CODEC_LIMIT` for a label of more than 255 bytes */
  constructor(options: StreamEnvelopeOptions) {
    this.#options = options;
    this.#version = envelopeVersionOf(options);
    this.#label = copyBytes(options.label);
    this.#header = labelHeader(this.#label);
  }

  /** Returns the most bytes that {@link seal} adds. Padding may need up to 15 fewer. */
  overheadBytes(options: PacketOptions = {}): number {
    const checksum = hasChecksum(options) ? CHECKSUM_HEADER_BYTES : 0;
    const envelope = this.#seals() ? envelopeOverheadBytes(this.#version) : 0;
    return this.#header.length + envelope + checksum;
  }

  /** Wraps a message in a datagram. */
  seal(message: Uint8Array, options: PacketOptions = {}): Uint8Array {
    const { compression, entropy, keyring } = this.#options;
    let bytes = compression ? compressIfSmaller(message) : message;
    if (hasChecksum(options)) bytes = addChecksum(bytes);
    if (this.#seals()) {
      entropy.fill(scratchNonce);
      const key = keyring.primary;
      const secret = { key: key.bytes, nonce: scratchNonce, bound: this.#label };
      bytes = sealEnvelope(this.#version, bytes, secret);
      keyring.countSealed(key);
    }
    // Each step above returns a new array, so no further copy is needed.
    if (this.#header.length === 0 && bytes !== message) return bytes;
    return concatBytes([this.#header, bytes]);
  }

  /**
   * Extracts the message, which may be a view of the datagram and may still be compressed.
   *
   * @throws CodecError `ERR_LABEL_MISMATCH` for another cluster's packet, `ERR_CODEC_OTHER_WIRE` for one
   * from the protobuf wire, `ERR_CODEC_CHECKSUM`, `ERR_CODEC_TRUNCATED` if it is truncated or empty,
   * `ERR_CODEC_MALFORMED` for an empty label or invalid padding
   * @throws CryptoError `ERR_KEY_MISMATCH` when no key opens it, `ERR_SEALED` when it is sealed and we have
   * no key, `ERR_NOT_SEALED` when we have keys and it is not sealed
   */
  open(datagram: Uint8Array): OpenedPacket {
    const { message, keyFingerprint } = accepted(this.read(datagram));
    return { message, keyFingerprint };
  }

  /** Like {@link open}, but returns a Refusal instead of throwing. @internal */
  read(datagram: Uint8Array): ReadPacket | Refusal {
    const isStripped = this.#options.skipInboundLabelCheck === true;
    const rest = takeLabel(plainBytes(datagram), { expected: this.#label, isStripped });
    if (rest instanceof Refusal) return rest;
    if (rest.length === 0) return TRUNCATED_PACKET;
    if (rest[0] === SEALED_MARK) return OTHER_WIRE;
    const { keyring } = this.#options;
    const opened = keyring.isEnabled ? this.#openWithKeys(rest) : openWithoutKeys(rest);
    if (opened instanceof Refusal) return opened;
    const message = takeChecksum(opened.message);
    if (message instanceof Refusal) return message;
    if (message.length === 0) return EMPTY_PACKET;
    return message === opened.message ? opened : { ...opened, message };
  }

  #seals(): boolean {
    return this.#options.verifyOutgoing && this.#options.keyring.isEnabled;
  }

  #openWithKeys(bytes: Uint8Array): ReadPacket | Refusal {
    const opened = this.#openSealed(bytes);
    if (!(opened instanceof Refusal)) return opened;
    return this.#options.verifyIncoming ? reasonFor(bytes, opened) : plainPacket(bytes);
  }

  #openSealed(bytes: Uint8Array): ReadPacket | Refusal {
    const fault = findEnvelopeFault(bytes[0], bytes.length);
    if (fault !== null) return fault;
    const { keyring } = this.#options;
    for (const { bytes: key, fingerprint } of keyring.entries()) {
      const message = openEnvelope(bytes, key, this.#label);
      if (message instanceof Refusal) return message;
      const nonce = bytes.subarray(1, 1 + AES_NONCE_BYTES);
      if (message !== null) return { message, keyFingerprint: fingerprint, nonce };
    }
    return refuseKey(bytes.length, keyring.size);
  }
}

/** Returns the envelope version to send for the configured protocol version. */
export function envelopeVersionOf(options: StreamEnvelopeOptions): EnvelopeVersion {
  return options.protocolVersion === 1 ? 0 : 1;
}

function hasChecksum({ peerMaxVersion = 0 }: PacketOptions): boolean {
  return peerMaxVersion >= CHECKSUM_VERSION;
}

function openWithoutKeys(bytes: Uint8Array): ReadPacket | Refusal {
  const isSealed = (bytes[0] as number) <= MESSAGE_TYPE.indirectPing && !isMsgpackBody(bytes, 1);
  return isSealed ? SEALED : plainPacket(bytes);
}

function plainPacket(message: Uint8Array): ReadPacket {
  return { message, keyFingerprint: null, nonce: null };
}

/** Explains a decryption failure: the packet may use the other wire, or not be encrypted at all. */
function reasonFor(bytes: Uint8Array, refusal: Refusal): Refusal {
  const message = takeChecksum(bytes);
  if (message instanceof Refusal) return refusal;
  const first = message[0] ?? NO_TYPE;
  const hasBody = first <= MESSAGE_TYPE.dead || first === MESSAGE_TYPE.nack;
  const isChecked = message !== bytes;
  if (isChecked && hasBody && isProtobufBody(message.subarray(1))) return OTHER_WIRE;
  const isPlain = first >= MESSAGE_TYPE.ack ? first < MESSAGE_TYPE.framed : hasNamedFields(message);
  return isPlain ? NOT_SEALED : refusal;
}

/**
 * Whether the body starts like a Go message: a short map whose first key is a word. A nonce almost
 * never does.
 */
function hasNamedFields(message: Uint8Array): boolean {
  const letters = (message[2] ?? 0) - 0xa0;
  if (!isMsgpackBody(message, 1) || letters < MIN_KEY_LETTERS || letters > 0x1f) return false;
  for (let i = 3; i < 3 + letters; i += 1) if (!isLetter(message[i])) return false;
  return true;
}

function isLetter(byte = 0): boolean {
  const lower = byte | 0x20;
  return lower >= 0x61 && lower <= 0x7a;
}

/** No message starts with a key shorter than `Addr`, `Node` or `From`. */
const MIN_KEY_LETTERS = 4;
const NO_TYPE = 0xff;
const OTHER_WIRE = new Refusal('ERR_CODEC_OTHER_WIRE', () => {
  return new CodecError('ERR_CODEC_OTHER_WIRE', 'a packet uses the protobuf wire');
});
