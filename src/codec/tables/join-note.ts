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

const TIMED_ITEM_BYTES = 9;

/** Encodes a note as an item of the lane `joins`. @param time - that of the join, if the note is about one */
export function encodeJoinItem(note: number, time?: number): Uint8Array {
  if (time === undefined) return Uint8Array.of(note);
  const item = new Uint8Array(TIMED_ITEM_BYTES).fill(note, 0, 1);
  new DataView(item.buffer).setFloat64(1, time);
  return item;
}

/** Decodes such an item. An empty one has the note 0. */
export function decodeJoinItem(item: Uint8Array): { note: number; time: number | undefined } {
  const view = new DataView(item.buffer, item.byteOffset, item.length);
  return {
    note: item[0] ?? 0,
    time: item.length < TIMED_ITEM_BYTES ? undefined : view.getFloat64(1),
  };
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
