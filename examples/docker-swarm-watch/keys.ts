import { readFileSync, statSync } from 'node:fs';

/*
 * Reads Docker's gossip keys: lines of hex in the file that NETWORKDBKEYLOGFILE names (Docker 25
 * and later), or lists of numbers in the debug log of an older daemon.
 */

/**
 * A swarm keeps three keys: previous, primary and next. At startup a daemon writes the primary first and the next key
 * last. Each rotation appends a key, drops the oldest and promotes the next. So the last line is always the newest key,
 * which every node has and will keep longest, and the three current keys are among the last four lines.
 */
const LAST_KEYS = 4;
/** A larger file is assumed to be a log and is read only once, because new keys are not logged. */
const FOLLOWED_BYTES = 65_536;
const HEX_LINE = /^[0-9a-f]{32}$/;
/** What Docker 28 or older logs when it starts its member: `Keys:[[247 97 …] [137 59 …]]`. */
const LOGGED_KEYS = /Keys:\[((?:\[[\d ]+\] ?)+)\]/g;

/**
 * Reads the gossip keys. All of them decrypt, and the first encrypts.
 *
 * @param hexKeys - keys given one by one
 * @param file - path of a key file or of a log
 * @throws Error if a key is malformed
 */
export function readKeys(hexKeys: readonly string[], file?: string): Uint8Array[] {
  const given = hexKeys.map((text) => {
    if (!HEX_LINE.test(text.toLowerCase()))
      throw new Error(`expected a key of 32 hex digits, got ${text.length} characters`);
    return new Uint8Array(Buffer.from(text, 'hex'));
  });
  return file === undefined ? given : [...given, ...keysOfText(readFileSync(file, 'utf8'))];
}

/**
 * Reloads the keys when their file changes. A daemon updates its key file every 12 hours.
 *
 * @param hexKeys - keys from the command line, placed before those from the file
 * @returns a function that returns the keys if they changed since its last call. It returns null if they did not, if
 *   the file is missing, or if there are no keys
 */
export function followKeys(hexKeys: readonly string[], file: string): () => Uint8Array[] | null {
  let known = textOf(readKeys(hexKeys, file));
  let changedMs = changeOf(file);
  return () => {
    const nowMs = changeOf(file);
    if (nowMs === changedMs || nowMs === null) return null;
    changedMs = nowMs;
    const keys = readKeys(hexKeys, file);
    if (keys.length === 0 || textOf(keys) === known) return null;
    known = textOf(keys);
    return keys;
  };
}

function textOf(keys: readonly Uint8Array[]): string {
  return keys.map((key) => Buffer.from(key).toString('hex')).join();
}

/** The file's modification time, or null if it is missing or too large for a key file. */
function changeOf(file: string): number | null {
  const found = statSync(file, { throwIfNoEntry: false });
  return found !== undefined && found.size <= FOLLOWED_BYTES ? found.mtimeMs : null;
}

/** Parses a key file (newest key first) or a log (primary key first). */
export function keysOfText(text: string): Uint8Array[] {
  const logged = [...text.matchAll(LOGGED_KEYS)].at(-1)?.[1];
  if (logged !== undefined) {
    const lists = [...logged.matchAll(/\[([\d ]+)\]/g)];
    return lists.map(([, list = '']) => Uint8Array.from(list.split(' ').map(Number)));
  }
  const lines = text.split('\n').map((line) => line.trim().toLowerCase());
  const newestFirst = new Set(lines.filter((line) => HEX_LINE.test(line)).reverse());
  return [...newestFirst]
    .slice(0, LAST_KEYS)
    .map((line) => new Uint8Array(Buffer.from(line, 'hex')));
}
