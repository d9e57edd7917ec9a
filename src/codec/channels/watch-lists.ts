import { ByteWriter } from '../bytes/byte-writer.ts';
import { NO_BYTES } from '../bytes/bytes.ts';
import { FieldReader } from '../bytes/field-reader.ts';
import { decodeText, encodeText } from '../bytes/text.ts';
import { asCodecError, malformedError } from '../errors.ts';
import { readCount } from '../links/records.ts';

/*
 * A sender that routes to watchers subscribes to each member's list of what it watches in a network:
 *
 *   01                                                    subscribe
 *   02 | flags | version | (01 or 00 | length | key)*     keys that are listed, or no longer
 *   03 | version                                          the sender has applied this version
 */

const [SUBSCRIBE, CHANGES, APPLIED] = [1, 2, 3];
const [STARTS, ENDS, LATE] = [1, 2, 4];

/** Changes to a list. A whole list is a run of these, from one that `startsList` to one that `endsList`. */
export interface WatchListChanges {
  readonly kind: 'changes';
  /** The list's version after these changes, or 0 if more of them follow. */
  readonly version: number;
  readonly startsList: boolean;
  readonly endsList: boolean;
  /** Whether a watch became ready before the subscriber knew of it. */
  readonly isLate: boolean;
  readonly keys: readonly (readonly [key: string, isListed: boolean])[];
}

/** One item on the lane of a network's watch lists. */
export type WatchListMessage =
  | { readonly kind: 'subscribe' }
  | WatchListChanges
  | { readonly kind: 'applied'; readonly version: number };

export function encodeWatchListMessage(message: WatchListMessage): Uint8Array {
  const out = new ByteWriter(NO_BYTES);
  if (message.kind === 'subscribe') return out.byte(SUBSCRIBE).finish();
  if (message.kind === 'applied') return out.byte(APPLIED).varint(message.version).finish();
  const { startsList, endsList, isLate, version, keys } = message;
  out.byte(CHANGES).byte((startsList ? STARTS : 0) | (endsList ? ENDS : 0) | (isLate ? LATE : 0));
  out.varint(version);
  for (const [key, isListed] of keys) {
    const text = encodeText(key);
    out.byte(Number(isListed)).varint(text.length).put(text);
  }
  return out.finish();
}

/** @throws CodecError */
export function decodeWatchListMessage(item: Uint8Array): WatchListMessage {
  try {
    const reader = new FieldReader(item);
    if (item[0] === SUBSCRIBE) return { kind: 'subscribe' };
    if (item[0] === APPLIED) return { kind: 'applied', version: readCount(reader.reset(item, 1)) };
    if (item[0] !== CHANGES) throw malformedError('unknown message about a list of watches');
    const has = (flag: number): boolean => ((item[1] ?? 0) & flag) !== 0;
    const version = readCount(reader.reset(item, 2));
    const keys: [string, boolean][] = [];
    while (reader.pos < reader.len) {
      const isListed = readCount(reader) === 1;
      keys.push([decodeText(item.subarray(reader.pass(), reader.pos)), isListed]);
    }
    const [startsList, endsList, isLate] = [has(STARTS), has(ENDS), has(LATE)];
    return { kind: 'changes', version, startsList, endsList, isLate, keys };
  } catch (error) {
    throw asCodecError('list of watches', error);
  }
}
