import { ByteWriter } from '../bytes/byte-writer.ts';
import { NO_BYTES } from '../bytes/bytes.ts';
import { crc32 } from '../bytes/crc32.ts';
import { FieldReader } from '../bytes/field-reader.ts';
import { encodeText } from '../bytes/text.ts';
import { asCodecError } from '../errors.ts';
import { requireName } from '../field-checks.ts';
import { GOSSIP_TYPE, wrapGossip } from './envelope.ts';
import type { Keyspace } from './keyspace.ts';
import { asKeyspace } from './keyspace.ts';

/*
 * Writes that go straight to each member, and the messages that mend their loss. The fields are protobuf's:
 *
 *   0a from   12 keyspace   1a ids   22 writes   28 kind   35 deputies   3a writer
 */

/** What a straight packet is for. */
export const STRAIGHT_KIND = {
  /** Carries writes. The first id is its own, and the others are a digest. */
  writes: 0,
  /** Names packets that its sender has. */
  digest: 1,
  /** Asks for the named packets. */
  request: 2,
  /** Asks the receiver to pass on the packets of `writer`, or to stop that. They have no keyspace. */
  follow: 3,
  unfollow: 4,
} as const;

export interface StraightPacket {
  /** One of {@link STRAIGHT_KIND}, or a kind of a later release. */
  readonly kind: number;
  readonly from: string;
  readonly keyspace: Keyspace;
  /** Packet ids, each an int32. */
  readonly ids: readonly number[];
  /** The {@link deputyMark} of the first deputy in the low 16 bits, and that of the second above. 0 stands for none. */
  readonly deputies: number;
  /** A table event or a compound of them, in its envelope. When decoded, a view of the input. */
  readonly writes: Uint8Array;
  /** For `follow` and `unfollow`. If empty there, the sender gets no packets, and asks for all writes by link. */
  readonly writer: string;
}

export const PACKET_ID_BYTES = 4;

/** The most ids in a packet. */
export const MAX_PACKET_IDS = 256;

/** The most that a packet takes beyond its two texts, its ids and its writes. */
export const STRAIGHT_OVERHEAD_BYTES = 26;

const [FROM, KEYSPACE, IDS, WRITES] = [0x0a, 0x12, 0x1a, 0x22];
const [KIND, DEPUTIES, WRITER] = [0x28, 0x35, 0x3a];

const writer = new ByteWriter();
const reader = new FieldReader(NO_BYTES);

/** Stands for a member's name: 1 to 65,535. If two members share one, a packet merely has a deputy too many. */
export function deputyMark(name: string): number {
  return 1 + (crc32(encodeText(name)) % 0xffff);
}

/** Encodes a straight packet in its envelope. Omitted fields are empty. */
export function encodeStraightPacket(
  packet: Pick<StraightPacket, 'from' | 'kind'> & Partial<StraightPacket>,
): Uint8Array {
  const { from, keyspace = '', ids = [], writes = NO_BYTES, kind, deputies = 0 } = packet;
  const out = writer.begin().textField(FROM, from).textField(KEYSPACE, keyspace);
  out.numberField(IDS, PACKET_ID_BYTES * ids.length);
  for (const id of ids) writeInt32(out, id);
  out.bytesField(WRITES, writes).numberField(KIND, kind);
  if (deputies !== 0) writeInt32(out.byte(DEPUTIES), deputies);
  return wrapGossip(GOSSIP_TYPE.straight, out.textField(WRITER, packet.writer ?? '').finish());
}

/** @throws CodecError for invalid input */
export function decodeStraightPacket(data: Uint8Array): StraightPacket {
  const ids: number[] = [];
  const packet = {
    kind: 0,
    from: '',
    keyspace: asKeyspace(''),
    ids,
    deputies: 0,
    writes: NO_BYTES,
    writer: '',
  };
  try {
    for (reader.reset(data); reader.pos < reader.len;) {
      const tag = reader.tag();
      if (tag === FROM) packet.from = reader.stringVerify();
      else if (tag === KEYSPACE) packet.keyspace = asKeyspace(reader.stringVerify());
      else if (tag === IDS) readIds(ids);
      else if (tag === WRITES) packet.writes = data.subarray(reader.pass(), reader.pos);
      else if (tag === KIND) packet.kind = reader.uint32();
      else if (tag === DEPUTIES) packet.deputies = reader.sfixed32();
      else if (tag === WRITER) packet.writer = reader.stringVerify();
      else reader.skipField(tag);
    }
    requireName(packet.from);
  } catch (error) {
    throw asCodecError('straight packet', error);
  } finally {
    reader.reset(NO_BYTES);
  }
  return packet;
}

function readIds(ids: number[]): void {
  const start = reader.pass();
  const end = reader.pos;
  const count = (end - start) / PACKET_ID_BYTES;
  if (!Number.isInteger(count) || ids.length + count > MAX_PACKET_IDS)
    throw new RangeError('the ids are cut short, or too many');
  for (reader.pos = start; reader.pos < end;) ids.push(reader.sfixed32());
}

/** Writes protobuf's sfixed32. */
function writeInt32(out: ByteWriter, value: number): void {
  for (let shift = 0; shift < 32; shift += 8) out.byte((value >>> shift) & 0xff);
}
