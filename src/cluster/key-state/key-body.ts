import type { RingKey } from '../../codec/index.ts';
import { KEY_BODY_BYTES, ringKeyOf, toHex } from '../../codec/index.ts';
import type { Inventory, KeyMessage, NamedKey } from './key-message.ts';
import {
  KEY_MESSAGE_KINDS,
  KEY_STEPS,
  MAX_LINEAGE,
  MAX_SENT_KEYS,
  MAX_SENT_REVOCATIONS,
} from './key-message.ts';

/*
 * The body of a key datagram, version 2. Every field has a fixed offset, and unused bytes are zero. `key-message.ts`
 * describes the fields. The inventory describes the keys that the sender has from its operator, and the lineage is the
 * history of the keys that rotations put into use. Offsets and sizes are in bytes:
 *
 *     0  82              the version, in hex
 *     1  kind, step, flags
 *     4  rotation(6) age(6) token(4) new key(4) members(2)
 *    26  counts of admitting keys, revocations and lineage entries
 *    29  primary and other key:  2 × fingerprint(4) length key(32); length 0 for a key that is not sent
 *   103  admitting keys:         5 × length key(32)
 *   268  inventory:              8 × fingerprint(4), the operator's keys first
 *   300  a bit for each key that is narrow: the primary key, the other key, and the five admitting ones
 *   301  revocations:           16 × fingerprint(4) count
 *   381  lineage:               16 × name(2)
 *   413  of the inventory: number of operator's keys, a bit for each key that could have fetched the sendable ones,
 *        and a bit for each that was added at run time
 */

/** Whether a body is in version 2 of the format. */
export function isKeyBody(body: Uint8Array): boolean {
  return body[0] === VERSION || body[0] === VERSION_WITH_IDS;
}

/** Encodes a message whose lists are within their limits. */
export function encodeKeyBody(message: KeyMessage): Uint8Array {
  const { admitting, inventory, lineage, other, primary, revocations, state } = message;
  const body = new Uint8Array(KEY_BODY_BYTES);
  const view = new DataView(body.buffer);
  const setName = (at: number, name: string): void =>
    view.setUint32(at, Number.parseInt(name || '0', 16));
  const setKey = (at: number, bytes: Uint8Array | null): void => {
    if (bytes === null) return;
    body[at] = bytes.length;
    body.set(bytes, at + 1);
  };
  const flags =
    (state.isByFile ? FLAG.isByFile : 0) |
    (state.isRevoking ? FLAG.isRevoking : 0) |
    (state.isGiven ? FLAG.isGiven : 0) |
    (other === null ? 0 : FLAG.hasOther) |
    (message.isOutnumbered === true ? FLAG.isOutnumbered : 0) |
    FLAG.hasInventory;
  body.set([
    VERSION,
    KEY_MESSAGE_KINDS.indexOf(message.kind),
    KEY_STEPS.indexOf(state.step),
    flags,
  ]);
  setUint48(view, 4, state.rotation);
  setUint48(view, 10, message.ageMs);
  view.setUint32(16, message.token);
  setName(20, state.newKey);
  view.setUint16(24, Math.min(message.members, 0xffff));
  body.set([admitting.length, revocations.size, lineage.length], COUNTS_AT);
  for (const [i, key] of [primary, other].entries()) {
    setName(PAIR_AT + i * NAMED_BYTES, key?.fingerprint ?? '');
    setKey(PAIR_AT + i * NAMED_BYTES + 4, key?.bytes ?? null);
  }
  for (const [i, { bytes }] of admitting.entries()) setKey(ADMITTING_AT + i * KEY_BYTES, bytes);
  for (const [i, [fingerprint, count]] of [...revocations].entries()) {
    setName(REVOKED_AT + i * 5, fingerprint);
    body[REVOKED_AT + i * 5 + 4] = count;
  }
  for (const [i, name] of lineage.entries()) {
    view.setUint16(LINEAGE_AT + i * 2, Number.parseInt(name, 16));
  }
  const own = inventory.operatorKeys.slice(0, MAX_SENT_OWN);
  const others = [...new Set([...inventory.exposedTo, ...inventory.added])].filter(
    (name) => !inventory.operatorKeys.includes(name),
  );
  const names = [...own, ...others].slice(0, INVENTORY_NAMES);
  for (const [i, name] of names.entries()) setName(INVENTORY_AT + i * 4, name);
  body.set(
    [own.length, bitsOf(names, inventory.exposedTo), bitsOf(names, inventory.added)],
    INVENTORY_SHAPE_AT,
  );
  body[NARROW_AT] = bitsOf(
    [primary, other, ...admitting].map((key) => key?.fingerprint ?? ''),
    inventory.narrow,
  );
  return body;
}

/** Decodes a body, or returns null if it is malformed. @param lengths - key sizes that the cipher accepts */
export function decodeKeyBody(body: Uint8Array, lengths: readonly number[]): KeyMessage | null {
  if (body.length !== KEY_BODY_BYTES || !isKeyBody(body)) return null;
  const view = new DataView(body.buffer, body.byteOffset, body.length);
  const [kind, step] = [KEY_MESSAGE_KINDS[view.getUint8(1)], KEY_STEPS[view.getUint8(2)]];
  const [former = 0, revoked = 0, lineage = 0] = body.subarray(COUNTS_AT);
  const has = (flag: number): boolean => (view.getUint8(FLAGS_AT) & flag) !== 0;
  if (kind === undefined || step === undefined || !has(FLAG.hasInventory)) return null;
  if (former > MAX_SENT_KEYS || revoked > MAX_SENT_REVOCATIONS || lineage > MAX_LINEAGE)
    return null;
  const nameAt = (at: number, bytes = 4): string => toHex(body.subarray(at, at + bytes));
  const keyAt = (at: number): RingKey | undefined => {
    const length = view.getUint8(at);
    return lengths.includes(length) ? ringKeyOf(body.subarray(at + 1, at + 1 + length)) : undefined;
  };
  const namedAt = (at: number): NamedKey | undefined =>
    body[at + 4] === 0 ? { fingerprint: nameAt(at), bytes: null } : keyAt(at + 4);
  const primary = namedAt(PAIR_AT);
  const other = has(FLAG.hasOther) ? namedAt(PAIR_AT + NAMED_BYTES) : null;
  const admitting = offsets(ADMITTING_AT, KEY_BYTES, former).flatMap((at) => keyAt(at) ?? []);
  if (primary === undefined || other === undefined || admitting.length < former) return null;
  const rotation = uint48(view, 4);
  const revocations = offsets(REVOKED_AT, 5, revoked).map((at): [string, number] => {
    return [nameAt(at), view.getUint8(at + 4)];
  });
  const [ownCount = 0, exposedBits = 0, addedBits = 0] = body.subarray(INVENTORY_SHAPE_AT);
  const names = offsets(INVENTORY_AT, 4, INVENTORY_NAMES).map((at) => nameAt(at));
  const inventory: Inventory = {
    operatorKeys: names.slice(0, Math.min(ownCount, MAX_SENT_OWN)),
    added: withBits(names, addedBits),
    exposedTo: withBits(names, exposedBits),
    narrow: withBits([primary, other, ...admitting], view.getUint8(NARROW_AT)).flatMap(
      (key) => key?.fingerprint ?? [],
    ),
  };
  return {
    ...(has(FLAG.isOutnumbered) && { isOutnumbered: true }),
    inventory,
    kind,
    token: view.getUint32(16),
    state: {
      rotation,
      step,
      newKey: rotation === 0 ? '' : nameAt(20),
      isByFile: has(FLAG.isByFile),
      isRevoking: has(FLAG.isRevoking),
      isGiven: has(FLAG.isGiven),
    },
    primary,
    other,
    admitting,
    revocations: new Map(revocations),
    lineage: offsets(LINEAGE_AT, 2, lineage).map((at) => nameAt(at, 2)),
    members: view.getUint16(24),
    ageMs: uint48(view, 10),
  };
}

/** Writes six bytes. A value out of range becomes the nearest one that fits. */
function setUint48(view: DataView, at: number, given: number): void {
  const value = Math.min(2 ** 48 - 1, Math.max(0, Math.floor(given)));
  view.setUint16(at, Math.floor(value / 2 ** 32));
  view.setUint32(at + 2, value % 2 ** 32);
}

/** Reads six bytes. */
function uint48(view: DataView, at: number): number {
  return view.getUint16(at) * 2 ** 32 + view.getUint32(at + 2);
}

/** Returns a bit mask in which bit `i` is set if `names[i]` is in `some`. */
function bitsOf(names: readonly string[], some: readonly string[]): number {
  return names.reduce((bits, name, i) => (some.includes(name) ? bits | (1 << i) : bits), 0);
}

function withBits<Item>(items: readonly Item[], bits: number): Item[] {
  return items.filter((_, i) => (bits & (1 << i)) !== 0);
}

function offsets(first: number, bytes: number, count: number): number[] {
  const all: number[] = [];
  for (let i = 0; i < count; i += 1) all.push(first + i * bytes);
  return all;
}

export const VERSION = 0x82;
/** Each key is replaced by its id (`key-ids.ts`). */
export const VERSION_WITH_IDS = 0x83;
export const FLAGS_AT = 3;
const FLAG = {
  isByFile: 1,
  isRevoking: 2,
  isGiven: 4,
  hasOther: 8,
  hasInventory: 16,
  isOutnumbered: 32,
} as const;
const KEY_BYTES = 33;
const NAMED_BYTES = 4 + KEY_BYTES;
const COUNTS_AT = 26;
const PAIR_AT = 29;
const ADMITTING_AT = PAIR_AT + 2 * NAMED_BYTES;
/** Where the length of each key stands, with the key after it. */
export const KEY_PLACES: readonly number[] = [
  ...offsets(PAIR_AT + 4, NAMED_BYTES, 2),
  ...offsets(ADMITTING_AT, KEY_BYTES, MAX_SENT_KEYS),
];
const INVENTORY_NAMES = 8;
const INVENTORY_AT = ADMITTING_AT + MAX_SENT_KEYS * KEY_BYTES;
const NARROW_AT = INVENTORY_AT + INVENTORY_NAMES * 4;
const REVOKED_AT = NARROW_AT + 1;
const LINEAGE_AT = REVOKED_AT + MAX_SENT_REVOCATIONS * 5;
const INVENTORY_SHAPE_AT = LINEAGE_AT + MAX_LINEAGE * 2;
/**
 * An inventory lists at most this many of the operator's keys. That leaves two of its eight slots for keys that the
 * operator has removed. One removed key is enough to show a peer that a retirement (`key-table.ts`) is due.
 */
const MAX_SENT_OWN = 6;
