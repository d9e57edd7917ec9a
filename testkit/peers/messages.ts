import { accepted } from '../../src/codec/errors.ts';
import { takeChecksum } from '../../src/codec/framing/datagram.ts';
import type { AttachmentEntry, NetworkPushPull, WireTime } from '../../src/codec/index.ts';
import {
  asKeyspace,
  bytesOf,
  ByteWriter,
  CompoundReader,
  encodeAttachments,
  joinNetworkPushPull,
  plainBytes,
  readPushPull,
  TableEventReader,
} from '../../src/codec/index.ts';
import { writeTableEvent } from '../../src/codec/tables/table-event.ts';

/* Whole messages as plain objects. Members write and read them in parts, and these functions call the same code. */

/** A write by the owner of an entry. */
export interface TableEvent {
  readonly kind: 'create' | 'update' | 'delete' | 'invalid';
  readonly time: WireTime;
  readonly owner: string;
  readonly network: string;
  readonly table: string;
  readonly key: string;
  /** Present on delete too. */
  readonly value: Uint8Array;
  /** int32. Whole seconds until a tombstone may be reaped; 0 on live entries. */
  readonly residualReapSeconds: number;
  /** Our extension for blind writes to lasting tables; otherwise 0 or absent. */
  readonly seenBefore?: number;
  /** For a blind write that follows others to its key: the time of the first. Otherwise 0 or absent. */
  readonly blindSince?: number;
  /** Our extension for expiring tables: a later deadline of a write that this one replaced. Otherwise 0 or absent. */
  readonly outlasts?: number;
  /** Our extension for lasting tables: the number of this write or touch. Otherwise 0 or absent. */
  readonly serial?: number;
  /** Our extension for lasting tables: the time of the write that this one repeats. Otherwise 0 or absent. */
  readonly sameSince?: number;
  /** Our extension: identifies the `create()` that this write is, or descends from. Otherwise 0 or absent. */
  readonly createId?: number;
  /** If that `create()` replaced a deleted or expired entry, the time after that entry's. Otherwise 0 or absent. */
  readonly absentSince?: number;
}

/**
 * Encodes the body of a table event.
 *
 * @throws CodecError `ERR_CODEC_MALFORMED` for text without a UTF-8 form or a number out of range
 */
export function encodeTableEvent(event: TableEvent): Uint8Array {
  const history = {
    seenBefore: event.seenBefore ?? 0,
    blindSince: event.blindSince ?? 0,
    outlasts: event.outlasts ?? 0,
    sameSince: event.sameSince ?? 0,
    createId: event.createId ?? 0,
    absentSince: event.absentSince ?? 0,
  };
  const kept = {
    ...event,
    keyspace: asKeyspace(event.network),
    history,
    serial: event.serial ?? 0,
  };
  return writeTableEvent(kept, (bodyBytes) => new ByteWriter(new Uint8Array(bodyBytes))).bytes;
}

/**
 * Reads a table event.
 *
 * @returns the event, with a copied value
 * @throws CodecError for invalid input
 */
export function decodeTableEvent(data: Uint8Array): TableEvent {
  const reader = new TableEventReader().read(plainBytes(data), 0, data.length);
  const { kind, time, owner, keyspace, table, key, residualReapSeconds } = reader;
  const value = bytesOf(reader.value);
  const plain = { kind, time, owner, network: keyspace, table, key, value, residualReapSeconds };
  const { history, serial } = reader;
  const { seenBefore, blindSince, outlasts, sameSince, createId, absentSince } = history;
  const created =
    createId === 0 ? plain : { ...plain, createId, ...(absentSince > 0 && { absentSince }) };
  const numbered = serial === 0 ? created : { ...created, serial };
  const repeated = sameSince === 0 ? numbered : { ...numbered, sameSince };
  const event = outlasts === 0 ? repeated : { ...repeated, outlasts };
  if (seenBefore === 0) return event;
  return blindSince === 0 ? { ...event, seenBefore } : { ...event, seenBefore, blindSince };
}

/** Encodes the body of a push/pull. */
export function encodeNetworkPushPull(message: NetworkPushPull): Uint8Array {
  return joinNetworkPushPull(message, [encodeAttachments(message.networks)]);
}

/** @throws CodecError for invalid input, `ERR_CODEC_LIMIT` for too many attachments */
export function decodeNetworkPushPull(data: Uint8Array): NetworkPushPull {
  const networks: AttachmentEntry[] = [];
  const walk = readPushPull(data, null);
  for (let step = walk.next(); ; step = walk.next()) {
    if (step.done === true) return { ...step.value, networks };
    networks.push(step.value);
  }
}

/** Yields views of a compound's parts. @throws CodecError on reaching an invalid part */
export function* compoundParts(data: Uint8Array): Generator<Uint8Array, void, void> {
  const parts = new CompoundReader(data);
  while (parts.next()) yield parts.view();
}

/** @throws CodecError `ERR_CODEC_CHECKSUM` on a mismatch, `ERR_CODEC_TRUNCATED` for a truncated header */
export function removeChecksum(bytes: Uint8Array): Uint8Array {
  return accepted(takeChecksum(bytes));
}
