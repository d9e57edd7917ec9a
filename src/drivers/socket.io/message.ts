import { types } from 'node:util';

import { Buffer } from 'node:buffer';

import type { BroadcastFlags } from 'socket.io-adapter';
import { MessageType } from 'socket.io-adapter';

import type { TableCodec } from '../../networkdb/index.ts';

/*
 * The wire format of messages between socket.io servers:
 *
 *   length of the text (4) | text | binary parts
 *
 * The text is JSON: `[message, [path, length]...]`. socket.io also sends JSON to clients, so local and
 * remote clients receive the same data. Binary values are extracted and later restored at their paths.
 */

/** Which sockets a message concerns. */
export interface Selection {
  readonly rooms: readonly string[];
  readonly except: readonly string[];
  readonly flags?: BroadcastFlags | undefined;
}

/** A packet of socket.io's protocol. */
export interface Packet {
  readonly type: number;
  readonly data: readonly unknown[];
  readonly id?: number;
  readonly nsp?: string;
}

/** What a custom parser makes of a packet. */
export type Frames = readonly unknown[];

/** Why a server could not send its answer. */
export interface Failure {
  readonly code: 'ERR_TABLE_CODEC' | 'ERR_MESSAGE_TOO_LARGE';
  readonly message: string;
}

interface DataByType {
  [MessageType.BROADCAST]: {
    opts: Selection;
    packet?: Packet | undefined;
    frames?: Frames | undefined;
    requestId?: string | undefined;
  };
  [MessageType.SOCKETS_JOIN]: { opts: Selection; rooms: string[] };
  [MessageType.SOCKETS_LEAVE]: { opts: Selection; rooms: string[] };
  [MessageType.DISCONNECT_SOCKETS]: { opts: Selection; close: boolean };
  [MessageType.FETCH_SOCKETS]: { opts: Selection; requestId: string };
  [MessageType.FETCH_SOCKETS_RESPONSE]: { requestId: string; sockets: readonly unknown[] };
  [MessageType.SERVER_SIDE_EMIT]: { packet: readonly unknown[]; requestId?: string };
  [MessageType.SERVER_SIDE_EMIT_RESPONSE]: { requestId: string; packet: unknown };
  [MessageType.BROADCAST_CLIENT_COUNT]: { requestId: string; clientCount: number };
  [MessageType.BROADCAST_ACK]: { requestId: string; packet: unknown; frames?: Frames | undefined };
  /** No answer will come: the server lacks the namespace, or has the given failure. */
  [MessageType.ADAPTER_CLOSE]: { requestId: string; failure?: Failure };
}

/** A message without its namespace. */
export type Content = {
  [Type in keyof DataByType]: { readonly type: Type; readonly data: Readonly<DataByType[Type]> };
}[keyof DataByType];

/** A message between servers. The channel names the sender. */
export type Message = Content & { readonly nsp: string };

type Path = readonly (string | number)[];
type Fields = Readonly<Record<string, unknown>>;

interface Part {
  readonly path: Path;
  readonly bytes: Buffer;
}

/** The message codec. It validates the shape that `socket.io-adapter` assumes. */
export const messages: TableCodec<Message> = {
  encode(message) {
    const parts: Part[] = [];
    const { type, nsp, data } = message;
    const rest = { type, nsp, data: cutOut(data, ['data'], parts, Infinity) };
    const list = parts.map(({ path, bytes }) => [path, bytes.length]);
    const text = Buffer.from(JSON.stringify([rest, ...list]));
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32BE(text.length);
    return Buffer.concat([length, text, ...parts.map(({ bytes }) => bytes)]);
  },
  decode(bytes) {
    const buffer = bufferOf(bytes);
    let at = LENGTH_BYTES + buffer.readUInt32BE(0);
    const parsed: unknown = JSON.parse(buffer.toString('utf8', LENGTH_BYTES, at));
    if (!Array.isArray(parsed)) throw new TypeError('not a list');
    const [message, ...parts] = parsed as [unknown, ...[Path, number][]];
    for (const [path, length] of parts) {
      putBack(message, path, buffer.subarray(at, at + length));
      at += length;
    }
    if (at !== buffer.length || !isMessage(message)) throw new TypeError('not a message');
    return message;
  },
};

/** Whether a value can be part of a message, with room to spare on the stack. */
export function isSendable(value: unknown): boolean {
  try {
    JSON.stringify(cutOut(value, [], [], SAFE_DEPTH));
    return true;
  } catch {
    return false;
  }
}

/**
 * Replaces binary parts with null, copying only objects that change. Traverses like `JSON.stringify`.
 *
 * @param path - the path to `value`; one array is reused throughout
 * @param depth - levels that may follow
 */
function cutOut(value: unknown, path: (string | number)[], parts: Part[], depth: number): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (depth === 0) throw new RangeError('a value is nested too deeply');
  if (types.isArrayBuffer(value) || ArrayBuffer.isView(value)) {
    parts.push({ path: [...path], bytes: bufferOf(value) });
    return null;
  }
  const fields = value as Record<string | number, unknown>;
  const { toJSON } = fields;
  if (typeof toJSON === 'function')
    return cutOut(Reflect.apply(toJSON, value, []), path, parts, depth - 1);
  let copy: typeof fields | null = null;
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    path.push(key);
    const rest = cutOut(fields[key], path, parts, depth - 1);
    path.pop();
    if (Object.is(rest, fields[key])) continue;
    copy ??= Array.isArray(value) ? (value.slice() as never) : { ...fields };
    copy[key] = rest;
  }
  return copy ?? value;
}

function putBack(message: unknown, path: Path, bytes: Buffer): void {
  let at = message as Record<string | number, unknown>;
  for (const [depth, key] of path.entries()) {
    if (!Object.hasOwn(at, key)) throw new TypeError('a binary attachment has an invalid path');
    if (depth === path.length - 1) at[key] = bytes;
    else at = at[key] as typeof at;
  }
}

function bufferOf(value: ArrayBuffer | ArrayBufferView): Buffer {
  if (!ArrayBuffer.isView(value)) return Buffer.from(value);
  return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
}

function isMessage(value: unknown): value is Message {
  if (!isFields(value) || typeof value['nsp'] !== 'string') return false;
  const data = value['data'];
  return isFields(data) && CHECKS[value['type'] as MessageType]?.(data) === true;
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null;
}

function isRequest({ requestId }: Fields): boolean {
  return typeof requestId === 'string';
}

/** Checks the target rooms and flags. */
function hasOptions({ opts }: Fields): boolean {
  if (!isFields(opts) || !Array.isArray(opts['rooms']) || !Array.isArray(opts['except'])) {
    return false;
  }
  return opts['flags'] === undefined || isFields(opts['flags']);
}

function hasRooms(data: Fields): boolean {
  return hasOptions(data) && Array.isArray(data['rooms']);
}

function hasFrames({ frames }: Fields): boolean {
  return frames === undefined || Array.isArray(frames);
}

function hasPacket(data: Fields): boolean {
  const { packet, frames } = data;
  if (packet === undefined) return Array.isArray(frames);
  return isFields(packet) && Array.isArray(packet['data']) && hasFrames(data);
}

function hasFailure({ failure }: Fields): boolean {
  if (failure === undefined) return true;
  if (!isFields(failure) || typeof failure['message'] !== 'string') return false;
  return failure['code'] === 'ERR_TABLE_CODEC' || failure['code'] === 'ERR_MESSAGE_TOO_LARGE';
}

const CHECKS: Readonly<Partial<Record<MessageType, (data: Fields) => boolean>>> = {
  [MessageType.BROADCAST]: (data) => hasOptions(data) && hasPacket(data),
  [MessageType.SOCKETS_JOIN]: hasRooms,
  [MessageType.SOCKETS_LEAVE]: hasRooms,
  [MessageType.DISCONNECT_SOCKETS]: hasOptions,
  [MessageType.FETCH_SOCKETS]: (data) => isRequest(data) && hasOptions(data),
  [MessageType.FETCH_SOCKETS_RESPONSE]: (data) =>
    isRequest(data) && Array.isArray(data['sockets']) && data['sockets'].every(isFields),
  [MessageType.SERVER_SIDE_EMIT]: ({ packet }) => Array.isArray(packet),
  [MessageType.SERVER_SIDE_EMIT_RESPONSE]: isRequest,
  [MessageType.BROADCAST_CLIENT_COUNT]: (data) =>
    isRequest(data) && Number.isInteger(data['clientCount']),
  [MessageType.BROADCAST_ACK]: (data) => isRequest(data) && hasFrames(data),
  [MessageType.ADAPTER_CLOSE]: (data) => isRequest(data) && hasFailure(data),
};
const LENGTH_BYTES = 4;
const SAFE_DEPTH = 256;
