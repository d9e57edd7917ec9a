// Go's structs by field name, as the recorded vectors give them. Unlike messages, they tell nil from empty.
import { decodeStruct, KEY } from '../../src/codec/memberlist-wire/go-struct.ts';
import { MsgpackReader, MsgpackWriter } from '../../src/codec/memberlist-wire/msgpack.ts';

interface GoField {
  readonly key: keyof typeof KEY;
  readonly kind: 'text' | 'bytes' | 'boolean' | 'int' | 'uint8' | 'uint16' | 'uint32';
  readonly isOptional: boolean;
}

export type GoShape = readonly GoField[];
export type GoBody = Readonly<Record<string, string | number | boolean | Uint8Array | null>>;

type PacketName = 'ping' | 'indirectPing' | 'ack' | 'nack' | 'accusation' | 'alive' | 'compress';
type Shapes = Record<
  PacketName | 'error' | 'pushPullHeader' | 'pushPullNode' | 'userHeader',
  GoShape
>;

function goField(key: GoField['key'], kind: GoField['kind'], use?: 'optional'): GoField {
  return { key, kind, isOptional: use === 'optional' };
}

const NODE = goField('Node', 'text');
const SEQ = goField('SeqNo', 'uint32');
const PAYLOAD = goField('Payload', 'bytes');
const PORT = goField('Port', 'uint16');
const INCARNATION = goField('Incarnation', 'uint32');
const VERSIONS = goField('Vsn', 'bytes');
const MEMBER = [goField('Addr', 'bytes'), INCARNATION, goField('Meta', 'bytes')];
const SOURCE = [
  goField('SourceAddr', 'bytes', 'optional'),
  goField('SourceNode', 'text', 'optional'),
  goField('SourcePort', 'uint16', 'optional'),
];

export const GO_SHAPES: Shapes = {
  compress: [goField('Algo', 'uint8'), goField('Buf', 'bytes')],
  ping: [NODE, SEQ, ...SOURCE],
  indirectPing: [
    goField('Nack', 'boolean'),
    NODE,
    PORT,
    SEQ,
    ...SOURCE,
    goField('Target', 'bytes'),
  ],
  ack: [PAYLOAD, SEQ],
  nack: [SEQ],
  error: [goField('Error', 'text')],
  accusation: [goField('From', 'text'), INCARNATION, NODE],
  alive: [...MEMBER, NODE, PORT, VERSIONS],
  pushPullHeader: [
    goField('Join', 'boolean'),
    goField('Nodes', 'int'),
    goField('UserStateLen', 'int'),
  ],
  pushPullNode: [...MEMBER, goField('Name', 'text'), PORT, goField('State', 'int'), VERSIONS],
  userHeader: [goField('UserMsgLen', 'int')],
};

/** Encodes a body without validating it. */
export function encodeBody(type: number | null, shape: GoShape, body: GoBody): Uint8Array {
  const fields = shape.filter(({ key, isOptional }) => {
    const value = body[key];
    return !isOptional || Boolean(value instanceof Uint8Array ? value.length : value);
  });
  const out = new MsgpackWriter(new Uint8Array(0));
  if (type !== null) out.byte(type);
  out.map(fields.length);
  for (const { key } of fields) {
    const value = body[key] ?? null;
    out.key(KEY[key]);
    if (typeof value === 'string') out.text(value);
    else if (typeof value === 'number') out.integer(value);
    else if (typeof value === 'object') out.raw(value);
    else out.boolean(value);
  }
  return out.finish();
}

export function decodeBody(shape: GoShape, bytes: Uint8Array): GoBody {
  return decodeStruct(bytes, 0, (struct) =>
    Object.fromEntries(shape.map(({ key, kind }) => [key, readValue(struct.find(KEY[key]), kind)])),
  );
}

function readValue(found: MsgpackReader | null, kind: GoField['kind']): GoBody[string] {
  const reader = found ?? new MsgpackReader(Uint8Array.of(0xc0));
  if (kind === 'text' || kind === 'bytes' || kind === 'boolean') return reader[kind]();
  return kind === 'int' ? reader.integer() : reader.unsigned(2 ** Number(kind.slice(4)) - 1);
}
