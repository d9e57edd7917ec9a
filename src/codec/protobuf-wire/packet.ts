import { concatBytes, copyBytes, copyInto } from '../bytes/bytes.ts';
import { slabAlloc } from '../bytes/slab.ts';
import {
  BOX_OVERHEAD_BYTES,
  keyDeriver,
  NONCE_BYTES,
  openBoxAt,
  sealBox,
} from '../ciphers/secretbox.ts';
import type { EnvelopeOptions, PacketEnvelope, ReadPacket } from '../envelope.ts';
import {
  NOT_SEALED,
  otherWireError,
  Refusal,
  refuseKey,
  refuseTruncated,
  SEALED,
} from '../errors.ts';
import {
  addChecksum,
  CHECKSUM_HEADER_BYTES,
  DatagramCodec,
  labelHeader,
  SEALED_MARK,
  sealingKey,
} from '../framing/datagram.ts';
import { isGoPacket } from '../framing/detect-wire.ts';
import type { RingKey } from '../keys/keyring.ts';

/*
 * A datagram, outermost layer first:
 *
 *   [f4 length label]  e2 nonce(24) box(message)         sealed
 *   [f4 length label]  0c CRC-32(4) message              not sealed
 *
 * Sealed packets are already authenticated, so only plaintext packets get a checksum. The receiver
 * verifies a checksum if there is one, and accepts packets without one.
 */

/** Scratch nonce; a view per packet would cost as much as filling it. Safe, as all use is synchronous. */
const nonce = new Uint8Array(NONCE_BYTES);
const SEALED_PACKET_BYTES = 1 + NONCE_BYTES + BOX_OVERHEAD_BYTES;
const TRUNCATED_BOX = refuseTruncated('sealed packet');
const GO_PACKET = new Refusal('ERR_CODEC_OTHER_WIRE', () => otherWireError('packet', 'memberlist'));

/** Seals and opens datagrams with secretbox. */
export class PacketCodec extends DatagramCodec implements PacketEnvelope {
  readonly #options: EnvelopeOptions;
  readonly #header: Uint8Array;
  readonly #keyOf: (key: RingKey) => Uint8Array;

  /** @throws CodecError `ERR_CODEC_LIMIT` for a label of more than 255 bytes */
  constructor(options: EnvelopeOptions) {
    super(options);
    this.#options = options;
    this.#header = labelHeader(options.label);
    this.#keyOf = keyDeriver('packet', copyBytes(options.label));
  }

  /** Returns the exact number of bytes that {@link seal} currently adds to a message. */
  overheadBytes(): number {
    const isSealed = sealingKey(this.#options) !== null;
    return this.#header.length + (isSealed ? SEALED_PACKET_BYTES : CHECKSUM_HEADER_BYTES);
  }

  /** Wraps a message in a datagram. */
  seal(message: Uint8Array): Uint8Array {
    const header = this.#header;
    const key = sealingKey(this.#options);
    if (key === null) {
      const checked = addChecksum(message);
      return header.length === 0 ? checked : concatBytes([header, checked]);
    }
    this.#options.entropy.fill(nonce);
    const out = slabAlloc(header.length + SEALED_PACKET_BYTES + message.length);
    if (header.length > 0) out.set(header);
    out[header.length] = SEALED_MARK;
    out.set(nonce, header.length + 1);
    sealBox(out, message, nonce, this.#keyOf(key));
    this.#options.keyring.countSealed(key);
    return out;
  }

  /** @internal */
  protected decrypt(bytes: Uint8Array): ReadPacket | Refusal | null {
    const { keyring, verifyIncoming } = this.#options;
    if (!keyring.isEnabled) return bytes[0] === SEALED_MARK ? SEALED : null;
    if (bytes[0] !== SEALED_MARK) {
      if (isGoPacket(bytes)) return GO_PACKET;
      return verifyIncoming ? NOT_SEALED : null;
    }
    if (bytes.length < SEALED_PACKET_BYTES) return TRUNCATED_BOX;
    copyInto(nonce, 0, bytes, 1, 1 + NONCE_BYTES);
    for (const key of keyring.openers()) {
      const message = openBoxAt(bytes, 1 + NONCE_BYTES, nonce, this.#keyOf(key));
      if (message !== null) return { message, keyFingerprint: key.fingerprint, nonce };
    }
    return refuseKey(bytes.length, keyring.size);
  }
}
