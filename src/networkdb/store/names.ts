import { StateError, utf8Length } from '../../runtime/index.ts';

/*
 * Names of networks, tables, channels and keys. They are sent as UTF-8 and matched exactly, so they
 * must be non-empty, well-formed and within a size limit.
 */

/** The kind of name, which determines its size limit. */
export type NameKind = 'network' | 'table' | 'channel' | 'key';

/** Maximum UTF-8 size of each kind of name. */
export const MAX_NAME_BYTES: Readonly<Record<NameKind, number>> = Object.freeze({
  network: 255,
  table: 255,
  channel: 255,
  key: 1024,
});

/** Whether a received name is valid. */
export function isValidName(kind: NameKind, name: string): boolean {
  return problemOf(kind, name) === null;
}

/**
 * Validates a name from the library's caller.
 *
 * @param allowSlash - false in clusters with Go nodes, which split paths at slashes
 * @throws StateError with `ERR_NAME_INVALID`
 */
export function checkName(kind: NameKind, name: string, allowSlash = true): void {
  const problem = typeof name === 'string' ? problemOf(kind, name, allowSlash) : 'must be text';
  if (problem === null) return;
  throw new StateError('ERR_NAME_INVALID', `the name of a ${kind} ${problem}`, {
    kind,
    name,
    limitBytes: MAX_NAME_BYTES[kind],
  });
}

function problemOf(kind: NameKind, name: string, allowSlash = true): string | null {
  if (name.length === 0) return 'must not be empty';
  const limitBytes = MAX_NAME_BYTES[kind];
  // A UTF-16 unit takes at most three bytes, so most names need no byte count.
  if (name.length * 3 > limitBytes && utf8Length(name) > limitBytes) {
    return `must have at most ${limitBytes} bytes`;
  }
  if (kind === 'network' && isLasting(name)) return 'must not end with a zero byte';
  if (!allowSlash && name.includes('/'))
    return 'must not contain a slash in a cluster with Go nodes';
  if (!name.isWellFormed()) return 'must be well-formed text, without lone surrogates';
  return null;
}

/*
 * The order of names. All nodes must agree on it, and Go compares strings as UTF-8 bytes,
 * so we do too. JavaScript compares UTF-16 units, which differs exactly where surrogates meet
 * U+E000 to U+FFFF.
 */

/** Compares well-formed texts as their UTF-8 bytes would compare: negative, zero or positive. */
export function compareText(a: string, b: string): number {
  if (a === b) return 0;
  let at = 0;
  while (rankAt(a, at) === rankAt(b, at)) at += 1;
  return rankAt(a, at) - rankAt(b, at);
}

/** Returns a new array of the strings in UTF-8 byte order. */
export function sortedTexts(texts: Iterable<string>): string[] {
  return [...texts].sort(compareText);
}

/** The rank of a UTF-16 unit in that order, which puts surrogates last. 0 after the end of the text. */
export function rankAt(text: string, at: number): number {
  const unit = at < text.length ? text.charCodeAt(at) : -1;
  return unit >= 0xd800 && unit < 0xe000 ? unit + 0x10000 : unit + 1;
}

/*
 * A network has two spaces of entries. Entries in the first belong to their writers and disappear with
 * them. Entries in the second belong to the network and last until deleted (`lifetime: 'network'`).
 *
 * The second space's name is the network name plus a zero byte, both here and on the wire. Users cannot
 * join a network with such a name. So everything keyed by network name (index, gossip, streams) works for
 * both spaces. A member is in the second space if it is on the network and announces
 * `FEATURE.lastingEntries`. No other member receives those entries.
 */

const LASTING_END = '\0';

/** How long an entry lives: as long as its owner, or as long as its network. */
export type TableLifetime = 'owner' | 'network';

/** Base reaper time for permanent tombstones. One is added per 65,536 events, to order them by age. */
const NEVER = 2 ** 52;
const EVENTS_PER_STEP = 65_536;

/** Returns the name of a network's space for the given lifetime. */
export function spaceOf(network: string, lifetime: TableLifetime): string {
  return lifetime === 'network' ? network + LASTING_END : network;
}

/** Both spaces of a network. */
export function spacesOf(network: string): readonly string[] {
  return [network, network + LASTING_END];
}

/** Whether the entries of a space belong to the network. */
export function isLasting(space: string): boolean {
  return space.charCodeAt(space.length - 1) === 0;
}

/** Returns the name of the network that a space belongs to. */
export function networkOf(space: string): string {
  return isLasting(space) ? space.slice(0, -LASTING_END.length) : space;
}

/**
 * Returns the expiry of a network-owned tombstone. This time is never reached, because a member or file
 * may return with the deleted entry at any point. Only a full store evicts these, oldest first.
 *
 * @param time - Lamport time of the delete
 */
export function lastingExpiry(time: number): number {
  return NEVER + Math.floor(time / EVENTS_PER_STEP);
}

/** Combines network, table and key into one map key. */
export function placeKey(place: Readonly<Record<'network' | 'table' | 'key', string>>): string {
  return tupleKey(place.network, tupleKey(place.table, place.key));
}

/** Combines two strings into a collision-free map key. */
export function tupleKey(first: string, second: string): string {
  return `${first.length}:${first}${second}`;
}

/** Changes the count of a name, and forgets the name at zero. */
export function tally(counts: Map<string, number>, name: string, change: number): void {
  const count = (counts.get(name) ?? 0) + change;
  if (count > 0) counts.set(name, count);
  else counts.delete(name);
}
