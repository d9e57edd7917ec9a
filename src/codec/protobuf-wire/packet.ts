import { CodecError } from '../../runtime/errors.ts';
import { concatBytes, copyBytes, plainBytes, slabAlloc } from '../bytes/bytes.ts';
import { hasMessageForm } from '../bytes/protobuf.ts';
import {
  addChecksum,
  CHECKSUM_HEADER_BYTES,
  labelHeader,
  takeChecksum,
  takeLabel,
} from '../common/headers.ts';
import type { EnvelopeOptions, OpenedPacket, PacketEnvelope, ReadPacket } from '../envelope.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import {
  accepted,
  EMPTY_PACKET,
  NOT_SEALED,
  Refusal,
  refuseKey,
  refuseTruncated,
  SEALED,
  TRUNCATED_PACKET,
} from '../common/refusal.ts';
import {
  BOX_OVERHEAD_BYTES,
  NONCE_BYTES,
  openPacketBox,
  SEALED_MARK,
  SealingKeys,
  sealPacketBox,
} from './secretbox.ts';
import { isMsgpackBody } from './packet-messages.ts';

/*
 * A datagram, outermost layer first:
 *
 *   [f4 length label]  e2 nonce(24) box(message)         sealed
 *   [f4 length label]  0c CRC-32(4) message              not sealed
 *
 * Sealed packets are already authenticated, so only plaintext packets get a checksum. The receiver
 * verifies a checksum if there is one, and accepts packets without one.
 */

/** The smallest AES-GCM envelope of the memberlist wire: version, nonce and tag. */
const AES_ENVELOPE_BYTES = 29;
/** Scratch nonce; a view per packet would cost as much as filling it. Safe, as all use is synchronous. */
const nonce = new Uint8Array(NONCE_BYTES);

/** Seals and opens datagrams with secretbox. */
export class PacketCodec implements PacketEnvelope {
  readonly #options: EnvelopeOptions;
  readonly #label: Uint8Array;
  readonly #header: Uint8Array;
  readonly #keys: SealingKeys;

  /** @throws CodecError `ERR_CODEC_LIMIT` for a label of more than 255 bytes */
  constructor(options: EnvelopeOptions) {
    this.#options = options;
    this.#label = copyBytes(options.label);
    this.#header = labelHeader(this.#label);
    this.#keys = new SealingKeys(this.#label);
  }

  /** Returns the exact number of bytes that {@link seal} currently adds to a message. */
  overheadBytes(): number {
    const layer = this.#seals() ? 1 + NONCE_BYTES + BOX_OVERHEAD_BYTES : CHECKSUM_HEADER_BYTES;
    return this.#header.length + layer;
  }

  /** Wraps a message in a datagram. */
  seal(message: Uint8Array): Uint8Array {
    const header = this.#header;
    if (!this.#seals()) {
      const checked = addChecksum(message);
      return header.length === 0 ? checked : concatBytes([header, checked]);
    }
    const nonceAt = header.length + 1;
    const out = slabAlloc(nonceAt + NONCE_BYTES + BOX_OVERHEAD_BYTES + message.length);
    out.set(header);
    out[header.length] = SEALED_MARK;
    this.#options.entropy.fill(nonce);
    out.set(nonce, nonceAt);
    const { keyring } = this.#options;
    const { primary } = keyring;
    const key = this.#keys.packet(primary);
    sealPacketBox(out, nonceAt + NONCE_BYTES, { message, nonce, key });
    keyring.countSealed(primary);
    return out;
  }

  /**
   * Extracts the message, which may be a view of the datagram.
   *
   * @throws CodecError `ERR_LABEL_MISMATCH` for another cluster's packet, `ERR_CODEC_OTHER_WIRE` for one
   * from the memberlist wire, `ERR_CODEC_CHECKSUM`, `ERR_CODEC_TRUNCATED` if it is truncated or empty,
   * `ERR_CODEC_MALFORMED` for an empty label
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
    const opened = rest[0] === SEALED_MARK ? this.#openSealed(rest) : this.#openPlain(rest);
    if (opened instanceof Refusal) return opened;
    const message = takeChecksum(opened.message);
    if (message instanceof Refusal) return message;
    if (message.length === 0) return EMPTY_PACKET;
    return message === opened.message ? opened : { ...opened, message };
  }

  #seals(): boolean {
    return this.#options.verifyOutgoing && this.#options.keyring.isEnabled;
  }

  #openSealed(bytes: Uint8Array): ReadPacket | Refusal {
    const { keyring } = this.#options;
    if (!keyring.isEnabled) return SEALED;
    if (bytes.length < 1 + NONCE_BYTES + BOX_OVERHEAD_BYTES) return TRUNCATED_BOX;
    for (let i = 0; i < NONCE_BYTES; i += 1) nonce[i] = bytes[1 + i] as number;
    for (const key of keyring.entries()) {
      const message = openPacketBox(bytes, 1 + NONCE_BYTES, { nonce, key: this.#keys.packet(key) });
      if (message !== null) return { message, keyFingerprint: key.fingerprint, nonce };
    }
    return refuseKey(bytes.length, keyring.size);
  }

  #openPlain(bytes: Uint8Array): ReadPacket | Refusal {
    if (this.#options.keyring.isEnabled) {
      if (isOtherWire(bytes)) return OTHER_WIRE;
      if (this.#options.verifyIncoming) return NOT_SEALED;
    }
    return { message: bytes, keyFingerprint: null, nonce: null };
  }
}

/** Whether bytes look like Go's: an AES-GCM envelope, compression, or a msgpack body in the clear. */
function isOtherWire(bytes: Uint8Array): boolean {
  const first = bytes[0] as number;
  if (first === MESSAGE_TYPE.compress) return true;
  if (first <= MESSAGE_TYPE.dead && isMsgpackBody(bytes, 1)) return true;
  return first <= 1 && bytes.length >= AES_ENVELOPE_BYTES && !hasMessageForm(bytes, 1);
}

const TRUNCATED_BOX = refuseTruncated('sealed packet');
const OTHER_WIRE = new Refusal('ERR_CODEC_OTHER_WIRE', () => {
  return new CodecError('ERR_CODEC_OTHER_WIRE', 'a packet uses the memberlist wire');
});
