import { MsgpackReader, MsgpackWriter } from '../../../src/codec/memberlist-wire/msgpack.ts';

/*
 * The part of Serf's protocol that the scenarios need. It is opaque to memberlist: tags are
 * metadata, events and leave intents are user messages.
 */

const TAGS_MARK = 0xff;
const LEAVE_INTENT = 0;
const USER_EVENT = 3;

export type Tags = Readonly<Record<string, string>>;

/** Encodes tags as Serf 0.4 and later does: a marker byte, then a map of strings. */
export function encodeTags(tags: Tags): Uint8Array {
  const writer = new MsgpackWriter();
  writer.begin();
  writer.byte(TAGS_MARK);
  const entries = Object.entries(tags);
  writer.map(entries.length);
  for (const [tag, value] of entries) {
    writer.text(tag);
    writer.text(value);
  }
  return writer.finish();
}

/** @throws Error if the metadata is not Serf's; CodecError if its map is malformed */
export function decodeTags(metadata: Uint8Array): Tags {
  if (metadata[0] !== TAGS_MARK) throw new Error('not the metadata of a Serf member');
  const reader = new MsgpackReader(metadata.subarray(1));
  const tags: Record<string, string> = {};
  for (let left = reader.mapEntries(); left > 0; left -= 1) tags[reader.text()] = reader.text();
  return tags;
}

/** A user event, to be gossiped. */
export function encodeUserEvent(event: {
  readonly time: number;
  readonly name: string;
  readonly payload: Uint8Array;
}): Uint8Array {
  const writer = begin(USER_EVENT, 4);
  writer.text('CC');
  writer.boolean(false);
  writer.text('LTime');
  writer.integer(event.time);
  writer.text('Name');
  writer.text(event.name);
  writer.text('Payload');
  writer.raw(event.payload);
  return writer.finish();
}

/** Encodes the intent that a member gossips before it leaves. */
export function encodeLeaveIntent(intent: {
  readonly time: number;
  readonly node: string;
}): Uint8Array {
  const writer = begin(LEAVE_INTENT, 3);
  writer.text('LTime');
  writer.integer(intent.time);
  writer.text('Node');
  writer.text(intent.node);
  writer.text('Prune');
  writer.boolean(false);
  return writer.finish();
}

/** The name of a user event, or null for any other message of Serf. */
export function userEventName(message: Uint8Array): string | null {
  if (message[0] !== USER_EVENT) return null;
  const reader = new MsgpackReader(message.subarray(1));
  let name: string | null = null;
  for (let left = reader.mapEntries(); left > 0; left -= 1) {
    if (reader.key() === 'Name') name = reader.text();
    else reader.skip();
  }
  return name;
}

function begin(type: number, entries: number): MsgpackWriter {
  const writer = new MsgpackWriter();
  writer.begin();
  writer.byte(type);
  writer.map(entries);
  return writer;
}
