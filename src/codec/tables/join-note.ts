import { copyBytes } from '../bytes/bytes.ts';
import { decodeBody, encodeView } from '../bytes/protobuf.ts';
import type { WireTime } from '../bytes/wire-time.ts';
import { fromWireTime, toWireTime } from '../bytes/wire-time.ts';
import { networkdb as schema } from '../generated/networkdb.js';

/** An item of the lane `joins`, in a packet. Packets can overtake each other, so it names its join. */
export interface JoinNote {
  /** A value of `JOIN_NOTE`. */
  readonly note: number;
  /** The time of the attachment that began the join. */
  readonly time: WireTime;
  /** The sender. */
  readonly node: string;
  readonly network: string;
}

/** Encodes the body of a join note. */
export function encodeJoinNote({ note, time, node, network }: JoinNote): Uint8Array {
  const fields = { note, lTime: toWireTime(time), nodeName: node, networkId: network };
  return copyBytes(encodeView(schema.JoinNote, fields));
}

/** Decodes a join note. @throws CodecError for invalid input */
export function decodeJoinNote(data: Uint8Array): JoinNote {
  const { note, lTime, nodeName, networkId } = decodeBody('join note', schema.JoinNote, data);
  return { note, time: fromWireTime(lTime), node: nodeName, network: networkId };
}
