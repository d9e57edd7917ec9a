import { CodecError } from '../../runtime/errors.ts';
import {
  copyBytes,
  equalBytes,
  NO_BYTES,
  plainBytes,
  readUint32,
  writeUint32,
} from '../bytes/bytes.ts';
import { crc32 } from '../bytes/crc32.ts';
import type { EnvelopeOptions, OpenedPacket, ReadPacket } from '../envelope.ts';
import { accepted, Refusal, refuseMalformed, refuseTruncated, requireWithin } from '../errors.ts';
import type { RingKey } from '../keys/keyring.ts';
import { MAX_LABEL_BYTES } from '../limits.ts';
import { MESSAGE_TYPE } from '../messages.ts';

/*
 * The layers of a datagram that both wires share, outermost first. All but the message are optional:
 *
 *   f4 length(1) label | the wire's encryption | 0c CRC-32(4) | message
 *
 * A label separates clusters that share a network. It is not secret, but encryption authenticates it.
 * On a stream, the dialling side sends the same label header once.
 */

/** On the default wire, the first byte of a sealed packet and the second byte of a sealed stream. */
export const SEALED_MARK = 0xe2;
/** First byte of a key message. No packet on either wire starts with it. */
export const KEY_MARK = 0xe3;

/** Whether a datagram is a key message, in any format version. */
export function isKeyMessage(datagram: Uint8Array): boolean {
  return datagram[0] === KEY_MARK;
}

/** Whether a type byte belongs to a `PacketMessage`. */
export function isPacketType(type: number): boolean {
  return (type >= MESSAGE_TYPE.ping && type <= MESSAGE_TYPE.dead) || type === MESSAGE_TYPE.nack;
}

/** Returns the key for outgoing traffic, or null if that traffic is not encrypted. */
export function sealingKey({ keyring, verifyOutgoing }: EnvelopeOptions): RingKey | null {
  return verifyOutgoing ? (keyring.entries()[0] ?? null) : null;
}

/** Whether unencrypted traffic is rejected. */
export function refusesPlain({ keyring, verifyIncoming }: EnvelopeOptions): boolean {
  return verifyIncoming && keyring.isEnabled;
}

/** Opens datagrams. Each wire adds its cipher. */
export abstract class DatagramCodec {
  readonly #label: Uint8Array;
  readonly #isLabelStripped: boolean;

  constructor(options: EnvelopeOptions) {
    this.#label = copyBytes(options.label);
    this.#isLabelStripped = options.skipInboundLabelCheck === true;
  }

  /**
   * Extracts the message, which may be a view of the datagram and may still be compressed.
   *
   * @throws CodecError `ERR_LABEL_MISMATCH` for another cluster's packet, `ERR_CODEC_OTHER_WIRE` for one
   * from the other wire, `ERR_CODEC_CHECKSUM`, `ERR_CODEC_TRUNCATED` if it is truncated or empty,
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
    const rest = this.#takeLabel(plainBytes(datagram));
    if (rest instanceof Refusal) return rest;
    if (rest.length === 0) return TRUNCATED_PACKET;
    const opened = this.decrypt(rest) ?? { message: rest, keyFingerprint: null, nonce: null };
    if (opened instanceof Refusal) return opened;
    const message = takeChecksum(opened.message);
    if (message instanceof Refusal) return message;
    if (message.length === 0) return EMPTY_PACKET;
    return message === opened.message ? opened : { ...opened, message };
  }

  /** Returns null to accept the bytes as plaintext. @internal */
  protected abstract decrypt(bytes: Uint8Array): ReadPacket | Refusal | null;

  #takeLabel(bytes: Uint8Array): Uint8Array | Refusal {
    if (this.#label.length === 0 && bytes[0] !== MESSAGE_TYPE.label) return bytes;
    const split = readLabel(bytes);
    if (split instanceof Refusal) return split;
    if (this.#isLabelStripped) return split.label.length === 0 ? bytes : MISPLACED_LABEL;
    return equalBytes(split.label, this.#label) ? split.rest : otherLabel(split.label, this.#label);
  }
}

/** Encodes a label header. An empty label has no header. */
export function labelHeader(label: Uint8Array): Uint8Array {
  if (label.length === 0) return new Uint8Array(0);
  requireWithin('label', label.length, MAX_LABEL_BYTES);
  return Uint8Array.of(MESSAGE_TYPE.label, label.length, ...label);
}

/** Views of a label and the bytes after it. */
export interface SplitLabel {
  /** Empty when there was no header. */
  readonly label: Uint8Array;
  readonly rest: Uint8Array;
}

/**
 * Splits a packet into its label and the rest.
 *
 * @throws CodecError `ERR_CODEC_TRUNCATED` for a truncated header, `ERR_CODEC_MALFORMED` for an empty label
 */
export function splitLabel(bytes: Uint8Array): SplitLabel {
  return accepted(readLabel(bytes));
}

function readLabel(bytes: Uint8Array): SplitLabel | Refusal {
  if (bytes[0] !== MESSAGE_TYPE.label) return { label: NO_BYTES, rest: bytes };
  const length = bytes[1];
  if (length === undefined || bytes.length < 2 + length) return TRUNCATED_HEADER;
  if (length === 0) return EMPTY_LABEL;
  return { label: bytes.subarray(2, 2 + length), rest: bytes.subarray(2 + length) };
}

/** @throws CodecError `ERR_LABEL_MISMATCH` unless both labels are equal */
export function requireLabel(received: Uint8Array, expected: Uint8Array): void {
  if (!equalBytes(received, expected)) throw otherLabel(received, expected).explain();
}

function otherLabel(received: Uint8Array, expected: Uint8Array): Refusal {
  return new Refusal('ERR_LABEL_MISMATCH', () => {
    const fields = { received: copyBytes(received), expected: copyBytes(expected) };
    return new CodecError('ERR_LABEL_MISMATCH', 'the label does not match this cluster', fields);
  });
}

/** Bytes that the checksum adds to a message. */
export const CHECKSUM_HEADER_BYTES = 5;

/** Prefixes a message with its checksum. */
export function addChecksum(message: Uint8Array): Uint8Array {
  const out = new Uint8Array(CHECKSUM_HEADER_BYTES + message.length);
  out[0] = MESSAGE_TYPE.checksum;
  writeUint32(out, 1, crc32(message));
  out.set(message, CHECKSUM_HEADER_BYTES);
  return out;
}

/**
 * Verifies and removes the checksum in front of a message, if there is one.
 *
 * @returns a view of the message, the input if it has no checksum, or a Refusal for a mismatch or a truncated header
 */
export function takeChecksum(bytes: Uint8Array): Uint8Array | Refusal {
  if (bytes[0] !== MESSAGE_TYPE.checksum) return bytes;
  if (bytes.length < CHECKSUM_HEADER_BYTES) return TRUNCATED_CHECKSUM;
  const message = bytes.subarray(CHECKSUM_HEADER_BYTES);
  const expected = readUint32(bytes, 1);
  const actual = crc32(message);
  if (actual === expected) return message;
  return new Refusal('ERR_CODEC_CHECKSUM', () => {
    const fields = { expected, actual, sizeBytes: bytes.length };
    const text = 'the checksum of a packet does not match';
    return new CodecError('ERR_CODEC_CHECKSUM', text, fields);
  });
}

const TRUNCATED_CHECKSUM = refuseTruncated('checksum');
const TRUNCATED_PACKET = refuseTruncated('packet');
const EMPTY_PACKET = refuseTruncated('message of a packet');
const TRUNCATED_HEADER = refuseTruncated('label header');
const EMPTY_LABEL = refuseMalformed('a label header must not be empty');
export const MISPLACED_LABEL: Refusal = refuseMalformed('unexpected label header');
