// Go's structs by field name, as the recorded vectors give them. The codec passes the values as tuples.
import { COMPRESS_STRUCT } from '../../src/codec/memberlist-wire/compressed-message.ts';
import type { GoStruct } from '../../src/codec/memberlist-wire/go-struct.ts';
import { decodeStruct, encodeStruct } from '../../src/codec/memberlist-wire/go-struct.ts';
import { GO_STRUCTS } from '../../src/codec/memberlist-wire/messages.ts';

export type GoShape = GoStruct;
export type GoBody = Readonly<Record<string, string | number | boolean | Uint8Array | null>>;

type PacketName = 'ping' | 'indirectPing' | 'ack' | 'nack' | 'accusation' | 'alive' | 'compress';
type Shapes = Record<
  PacketName | 'error' | 'pushPullHeader' | 'pushPullNode' | 'userHeader',
  GoShape
>;

export const GO_SHAPES: Shapes = { ...(GO_STRUCTS as Shapes), compress: COMPRESS_STRUCT };

/** Encodes a body without validating it. */
export function encodeBody(type: number | null, shape: GoShape, body: GoBody): Uint8Array {
  const values = shape.map(({ key, isOptional }) => {
    const value = body[key] ?? null;
    return isOptional && value instanceof Uint8Array && value.length === 0 ? null : value;
  });
  return encodeStruct(type, shape, values);
}

export function decodeBody(shape: GoShape, bytes: Uint8Array): GoBody {
  const values = decodeStruct(shape, bytes);
  return Object.fromEntries(shape.map(({ key }, at) => [key, values[at] ?? null]));
}
