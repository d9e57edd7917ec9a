import { varintBytes, writeVarint } from '../bytes/byte-writer.ts';
import { NO_BYTES } from '../bytes/bytes.ts';
import { FieldReader } from '../bytes/field-reader.ts';
import { slabAlloc } from '../bytes/slab.ts';
import { asCodecError, malformedError } from '../errors.ts';
import { readCount } from './records.ts';

/*
 * An item on the lanes of a service. The numbers are varints:
 *
 *   kind | number of the call | timeout in ms, or 0 | body
 */

/** In the order of their codes, from 1. Append only. */
const KINDS = [
  'request',
  'cancel',
  'reply',
  'empty',
  'failed',
  'unserved',
  'busy',
  'unreadable',
  'reconcile',
  'waiting',
  'lost',
  'running',
] as const;

/** One message of a call. */
export interface CallMessage {
  /** `empty` is a reply without a value. The body of `failed` and `unreadable` is an error as JSON. */
  readonly kind: (typeof KINDS)[number];
  readonly id: number;
  /** How long the caller waits. Only requests have it. */
  readonly timeoutMs: number;
  readonly body: Uint8Array;
}

/** A message that has no more than its kind and the number of its call. */
export function callNotice(kind: CallMessage['kind'], id: number): CallMessage {
  return { kind, id, timeoutMs: 0, body: NO_BYTES };
}

/** Copies the body, which may be a buffer of the application. @returns the parts of the item */
export function encodeCallMessage({ kind, id, timeoutMs, body }: CallMessage): Uint8Array[] {
  const out = slabAlloc(1 + varintBytes(id) + varintBytes(timeoutMs) + body.length);
  out[0] = KINDS.indexOf(kind) + 1;
  const at = writeVarint(out, writeVarint(out, 1, id), timeoutMs);
  out.set(body, at);
  return [out];
}

const reader = new FieldReader(new Uint8Array(0));

/** @throws CodecError */
export function decodeCallMessage(item: Uint8Array): CallMessage {
  const kind = KINDS[(item[0] ?? 0) - 1];
  if (kind === undefined) throw malformedError('unknown message of a call');
  try {
    const id = readCount(reader.reset(item, 1));
    const timeoutMs = readCount(reader);
    return { kind, id, timeoutMs, body: item.subarray(reader.pos) };
  } catch (error) {
    throw asCodecError('message of a call', error);
  }
}
