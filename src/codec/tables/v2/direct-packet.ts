import { ByteWriter } from '../../bytes/byte-writer.ts';
import { NO_BYTES } from '../../bytes/bytes.ts';
import { CopyingReader } from '../../bytes/protobuf.ts';
import { asCodecError } from '../../errors.ts';
import { requireName } from '../../field-checks.ts';
import { GOSSIP_TYPE, wrapGossip } from '../envelope.ts';

/*
 * The small writes of a member of 2.0, and their acknowledgements. The fields are protobuf's:
 *
 *   0a from   12 to   1a via   20 number   (28 acknowledged)*   32 writes
 */

/** A direct packet. Empty fields are left out. */
export interface DirectPacket {
  readonly from: string;
  /** If not empty, the receiver only passes the packet on to this member, with its own name as `via`. */
  readonly to: string;
  readonly via: string;
  /** A uint32 that the acknowledgement repeats. 0 if there are no writes. */
  readonly number: number;
  readonly acknowledged: readonly number[];
  /** A table event or a compound of them, in its envelope. When decoded, a view of the input. */
  readonly writes: Uint8Array;
}

const [FROM, TO, VIA, NUMBER, ACKNOWLEDGED, WRITES] = [0x0a, 0x12, 0x1a, 0x20, 0x28, 0x32];

const writer = new ByteWriter();

/** Encodes a direct packet in its envelope. */
export function encodeDirectPacket(packet: DirectPacket): Uint8Array {
  const out = writer.begin().textField(FROM, packet.from);
  out.textField(TO, packet.to).textField(VIA, packet.via).numberField(NUMBER, packet.number);
  for (const number of packet.acknowledged) out.numberField(ACKNOWLEDGED, number);
  return wrapGossip(GOSSIP_TYPE.direct, out.bytesField(WRITES, packet.writes).finish());
}

/** @throws CodecError for invalid input */
export function decodeDirectPacket(data: Uint8Array): DirectPacket {
  const acknowledged: number[] = [];
  const packet = { from: '', to: '', via: '', number: 0, acknowledged, writes: NO_BYTES };
  try {
    for (const reader = new CopyingReader(data); reader.pos < reader.len;) {
      const tag = reader.tag();
      if (tag === FROM) packet.from = reader.stringVerify();
      else if (tag === TO) packet.to = reader.stringVerify();
      else if (tag === VIA) packet.via = reader.stringVerify();
      else if (tag === NUMBER) packet.number = reader.uint32();
      else if (tag === ACKNOWLEDGED) acknowledged.push(reader.uint32());
      else if (tag === WRITES) packet.writes = data.subarray(reader.pass(), reader.pos);
      else reader.skipField(tag);
    }
    requireName(packet.from);
  } catch (error) {
    throw asCodecError('direct packet', error);
  }
  return packet;
}
