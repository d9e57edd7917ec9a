import { ByteWriter } from '../bytes/byte-writer.ts';
import { NO_BYTES } from '../bytes/bytes.ts';
import { encodeText } from '../bytes/text.ts';
import { malformedError } from '../errors.ts';

/*
 * A lane is named by its kind, a network and a name. On the wire that is one text:
 *
 *   kind (one character) | length of the network's name in UTF-16 units, decimal | ":" | network | name
 */

/** The kinds of lanes. Append only. A member skips items of a kind that it does not know. */
export const LANE = {
  channel: 1,
  /** What members tell each other about channels: losses and lists of watches. */
  notices: 2,
  calls: 3,
  replies: 4,
  writes: 5,
  confirmations: 6,
  /** Between a member that flushes and one that joins. An item is one byte: a {@link JOIN_NOTE}. */
  joins: 7,
  /** The headers of the item that begins in the next frame. */
  headers: 8,
} as const;

/** The items of the lane `joins`. Append only. A member skips those that it does not know. */
export const JOIN_NOTE = {
  ask: 1,
  joining: 2,
  joined: 3,
  closing: 4,
  caughtUp: 5,
  catchingUp: 6,
  /** These two travel only in packets, behind their sender's attachment. */
  presenceQuestion: 7,
  presenceAnswer: 8,
} as const;

/** A value of {@link LANE}. */
export type LaneKind = (typeof LANE)[keyof typeof LANE];

/** Identifies a lane on any link. */
export interface LaneId {
  readonly kind: number;
  readonly network: string;
  readonly name: string;
  /** All three in one text, for maps. */
  readonly key: string;
  /** The key with its length, as frames carry it. */
  readonly bytes: Uint8Array;
}

/** Fits a network, a name and a few bytes more. */
export const MAX_LANE_BYTES = 1_024;

/** Creates the id of a lane. Callers keep it, because it holds the encoded names. */
export function laneId(kind: number, network: string, name = ''): LaneId {
  const key = `${String.fromCharCode(kind)}${network.length}:${network}${name}`;
  const text = encodeText(key);
  const bytes = new ByteWriter(NO_BYTES).varint(text.length).put(text).finish();
  return { kind, network, name, key, bytes };
}

/** The inverse of a lane's `key`. @throws CodecError */
export function parseLaneKey(key: string): LaneId {
  const digits = /^(?:0|[1-9]\d{0,3})(?=:)/.exec(key.slice(1, 7))?.[0];
  const start = (digits?.length ?? 0) + 2;
  const end = start + Number(digits);
  if (!(end <= key.length)) throw malformedError('a lane has no network');
  return laneId(key.charCodeAt(0), key.slice(start, end), key.slice(end));
}
