import { concatBytes, copyBytes } from '../bytes/bytes.ts';
import {
  addChecksum,
  CHECKSUM_HEADER_BYTES,
  DatagramCodec,
  isPacketType,
  labelHeader,
  SEALED_MARK,
  sealingKey,
  takeChecksum,
} from '../framing/datagram.ts';
import { hasNamedFields, isMsgpackBody, isProtobufBody } from '../framing/detect-wire.ts';
import type {
  PacketEnvelope,
  PacketOptions,
  ReadPacket,
  StreamEnvelopeOptions,
} from '../envelope.ts';
import { NOT_SEALED, otherWireError, Refusal, refuseKey, SEALED } from '../errors.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import type { EnvelopeVersion } from '../ciphers/aes-gcm.ts';
import {
  AES_NONCE_BYTES,
  envelopeOverheadBytes,
  findEnvelopeFault,
  openEnvelope,
  sealEnvelope,
} from '../ciphers/aes-gcm.ts';
import { compressIfSmaller } from './compressed-message.ts';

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
export class GoPacketCodec extends DatagramCodec implements PacketEnvelope {
  readonly #options: StreamEnvelopeOptions;
  readonly #label: Uint8Array;
  readonly #header: Uint8Array;
  readonly #version: EnvelopeVersion;

  constructor(options: StreamEnvelopeOptions) {
    super(options);
    this.#options = options;
    this.#label = copyBytes(options.label);
    this.#header = labelHeader(options.label);
    this.#version = envelopeVersionOf(options);
  }

  /** Returns the most bytes that {@link seal} adds. Padding may need up to 15 fewer. */
  overheadBytes(options: PacketOptions = {}): number {
    const checksum = hasChecksum(options) ? CHECKSUM_HEADER_BYTES : 0;
    const envelope = sealingKey(this.#options) !== null ? envelopeOverheadBytes(this.#version) : 0;
    return this.#header.length + envelope + checksum;
  }

  /** Wraps a message in a datagram. */
  seal(message: Uint8Array, options: PacketOptions = {}): Uint8Array {
    const { compression, entropy, keyring } = this.#options;
    let bytes = compression ? compressIfSmaller(message) : message;
    if (hasChecksum(options)) bytes = addChecksum(bytes);
    const key = sealingKey(this.#options);
    if (key !== null) {
      entropy.fill(scratchNonce);
      const secret = { key: key.bytes, nonce: scratchNonce, bound: this.#label };
      bytes = sealEnvelope(this.#version, bytes, secret);
      keyring.countSealed(key);
    }
    // Each step above returns a new array, so no further copy is needed.
    if (this.#header.length === 0 && bytes !== message) return bytes;
    return concatBytes([this.#header, bytes]);
  }

  /** @internal */
  protected decrypt(bytes: Uint8Array): ReadPacket | Refusal | null {
    const first = bytes[0] as number;
    if (first === SEALED_MARK) return OTHER_WIRE;
    if (!this.#options.keyring.isEnabled) {
      return first <= MESSAGE_TYPE.indirectPing && !isMsgpackBody(bytes, 1) ? SEALED : null;
    }
    const opened = this.#openSealed(bytes);
    if (!(opened instanceof Refusal)) return opened;
    return this.#options.verifyIncoming ? reasonFor(bytes, opened) : null;
  }

  #openSealed(bytes: Uint8Array): ReadPacket | Refusal {
    const fault = findEnvelopeFault(bytes[0], bytes.length);
    if (fault !== null) return fault;
    const { keyring } = this.#options;
    for (const { bytes: key, fingerprint } of keyring.openers()) {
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

/** Explains a decryption failure: the packet may use the other wire, or not be encrypted at all. */
function reasonFor(bytes: Uint8Array, refusal: Refusal): Refusal {
  const message = takeChecksum(bytes);
  if (message instanceof Refusal) return refusal;
  const first = message[0] ?? NO_TYPE;
  const isChecked = message !== bytes;
  if (isChecked && isPacketType(first) && isProtobufBody(message, 1)) return OTHER_WIRE;
  const isPlain = first >= MESSAGE_TYPE.ack ? first < MESSAGE_TYPE.framed : hasNamedFields(message);
  return isPlain ? NOT_SEALED : refusal;
}

const NO_TYPE = 0xff;
const OTHER_WIRE = new Refusal('ERR_CODEC_OTHER_WIRE', () => otherWireError('packet', 'protobuf'));
