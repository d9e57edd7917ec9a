import type { GoShape } from '../../codec/go-bodies.ts';
import { decodeBody, encodeBody, GO_SHAPES } from '../../codec/go-bodies.ts';
import {
  decodeGoPacketMessage,
  encodeGoPacketMessage,
} from '../../../src/codec/memberlist-wire/messages.ts';
import type { Outcome, Vector } from './check.ts';
import { bytesOf, bytesOrNull, compare, hexOf, vectorsOf } from './check.ts';

/*
 * Encodes and decodes Go memberlist's message bodies, including unusual and corrupt ones. Bodies are
 * compared by Go field name, distinguishing nil from empty bytes. Packet messages are also re-encoded.
 */

const SHAPES: Readonly<Record<string, GoShape>> = {
  ping: GO_SHAPES.ping,
  indirectPing: GO_SHAPES.indirectPing,
  indirectPingReq: GO_SHAPES.indirectPing,
  ack: GO_SHAPES.ack,
  ackResp: GO_SHAPES.ack,
  nack: GO_SHAPES.nack,
  err: GO_SHAPES.error,
  suspect: GO_SHAPES.accusation,
  dead: GO_SHAPES.accusation,
  alive: GO_SHAPES.alive,
  pushNodeState: GO_SHAPES.pushPullNode,
  pushPullHeader: GO_SHAPES.pushPullHeader,
  userMsgHeader: GO_SHAPES.userHeader,
  compress: GO_SHAPES.compress,
};

/** Types that can form a packet on their own. */
const PACKET_TYPES = [0, 1, 2, 3, 4, 5, 11];

/** Bodies that a sender writes. */
export function checkMessages(): Outcome[] {
  return vectorsOf('memberlist-messages.json').map((vector) =>
    compare(vector.name, (comparison) => {
      const shape = shapeOf(vector.name.split('/')[0] as string);
      const type = vector.fields['type'] as number | null;
      const body = bodyOf(shape, vector.fields['body']);
      const written = hexOf(encodeBody(type, shape, body));
      // The newest codec encodes signed numbers differently. We use the older form, which all read.
      const recorded = [vector, ...(vector.alternatives ?? [])].map(({ hex }) => hex);
      comparison.equal('written', () => recorded.includes(written) || written, true);
      for (const hex of recorded) {
        const bytes = bytesOf(hex).subarray(type === null ? 0 : 1);
        comparison.equal('read', () => decodeBody(shape, bytes), {
          ...body,
          ...withoutOptionalEmpties(shape, body),
        });
      }
      if (type === null || !PACKET_TYPES.includes(type)) return;
      const again = (): string =>
        hexOf(encodeGoPacketMessage(decodeGoPacketMessage(bytesOf(vector.hex))));
      comparison.equal('read and written again', again, vector.hex);
    }),
  );
}

/** Bodies that no sender writes, compared with how Go decodes them. */
export function checkDecoding(): Outcome[] {
  return vectorsOf('memberlist-decode.json').map((vector) =>
    compare(vector.name, (comparison) => {
      const shape = shapeOf(vector.fields['struct'] as string);
      const read = (): unknown => decodeBody(shape, bytesOf(vector.hex));
      if (typeof vector.fields['error'] === 'string') comparison.refused('read', read);
      else comparison.equal('read', read, bodyOf(shape, vector.fields['body']));
    }),
  );
}

function shapeOf(name: string): GoShape {
  const shape = SHAPES[name];
  if (shape === undefined) throw new Error(`unknown shape ${name}`);
  return shape;
}

type Body = Record<string, never>;

/** Decodes the hex fields of a recorded body. Missing fields get zero values. */
function bodyOf(shape: GoShape, recorded: unknown): Body {
  const given = recorded as Vector['fields'];
  const fields = shape.map(({ key, kind }) => {
    const value = given[key];
    if (kind === 'bytes') return [key, bytesOrNull(value)];
    return [key, value ?? (kind === 'text' ? '' : 0)];
  });
  return Object.fromEntries(fields) as Body;
}

/** An empty optional field is omitted, so it decodes as null. */
function withoutOptionalEmpties(shape: GoShape, body: Body): Record<string, null> {
  const gone = shape.filter(
    ({ key, kind, isOptional }) =>
      isOptional && kind === 'bytes' && (body[key] as unknown as Uint8Array | null)?.length === 0,
  );
  return Object.fromEntries(gone.map(({ key }) => [key, null]));
}
