import { named } from '../asking.ts';
import type { Answered } from '../surveyed.ts';

/**
 * The notes on keys in a verdict. There are none if a process can join only with the key in use. The key before each
 * `rotateKey()` could have fetched the next, which matters only after a leak, so only `networkdb keys` goes on saying that.
 */
export function describeKeys(members: readonly Answered[]): string[] {
  const isPlain = admittingOf(members).every((key) =>
    members.every(({ status }) => status.keys[0]?.fingerprint === key),
  );
  const removed = members.some(({ status }) => status.isRetiring) ? describeRemoved(members) : [];
  return [
    ...(isPlain ? [] : [describeAdmitting(members)]),
    ...removed.map((line) => `${line}; ${adviceOnRemoved(members)}`),
    ...describeRevokedInFiles(members),
  ];
}

/** Says with which keys a process can join now, and which others the members accept. */
export function describeAdmitting(members: readonly Answered[]): string {
  if (members.every(({ status }) => status.keys.length === 0))
    return 'any process can join, because the members have no key';
  const joining: string[] = [];
  const accepted: string[] = [];
  for (const key of admittingOf(members).slice(0, MAX_KEYS)) {
    const accepting = members.filter(({ status }) => status.admits.includes(key));
    const names = accepting.map(({ name }) => name);
    const list = accepting.some(({ status }) => isEnoughToJoin(key, status)) ? joining : accepted;
    list.push(names.length === members.length ? key : `${key} (at ${named(names)})`);
  }
  const text = `a process can join with ${joining.join(' or ') || 'the key in use'}`;
  if (accepted.length === 0) return text;
  const them = accepted.length === 1 ? 'it' : 'them';
  return `${text}; the members also accept ${accepted.join(' and ')}, but do not encrypt with ${them}`;
}

/** A member hands out a rotated key. If it encrypts with a key from its operator, a process needs that very key. */
function isEnoughToJoin(key: string, { given, keys }: Answered['status']): boolean {
  const primary = keys.find(({ isPrimary }) => isPrimary)?.fingerprint;
  return primary === undefined || primary === key || !given.includes(primary);
}

/** Names the removed keys that could have fetched a key which the members still have. */
export function describeRemoved(members: readonly Answered[]): string[] {
  const admitting = admittingOf(members);
  const exposedTo = new Set(members.flatMap(({ status }) => status.exposedTo));
  const removed = [...exposedTo].filter((key) => !admitting.includes(key)).sort();
  if (removed.length === 0) return [];
  return [`${named(removed)} no longer admits, but could have fetched a key that is still valid`];
}

/** What to do about the keys that {@link describeRemoved} names. */
export function adviceOnRemoved(members: readonly Answered[]): string {
  // Otherwise the key that was fetched came from `rotateKey()` and is the only way in, so the members cannot give it up.
  return members.some(({ status }) => status.isRetiring)
    ? 'wait half a minute, in which the members give up that key, and check again'
    : 'if the removed key has leaked, change the key in the three steps of docs/run/keys.md';
}

/** Names the revoked keys that key files still list, if there are any. */
export function describeRevokedInFiles(members: readonly Answered[]): string[] {
  const late = members.filter(({ status }) => status.revokedInFile.length > 0);
  if (late.length === 0) return [];
  const keys = [...new Set(late.flatMap(({ status }) => status.revokedInFile))].sort();
  return [
    `the key file of ${named(late.map(({ name }) => name))} still lists the revoked key ${named(keys)}, which admits again if all members restart: take it out of that file`,
  ];
}

/**
 * The fingerprints in a member's keyring that should be the same on all members, primary first. If the operator gave all
 * members the same keys, those decrypt everywhere, so it does not matter whether a keyring still lists them.
 */
export function comparedKeys(
  { given, keys }: Answered['status'],
  members: readonly Answered[],
): string[] {
  const isGivenToAll = members.every(({ status }) => status.given.join() === given.join());
  const decrypting = isGivenToAll && given.length > 1 ? given : [];
  return keys.flatMap(({ fingerprint, isPrimary }) =>
    isPrimary || !decrypting.includes(fingerprint) ? fingerprint : [],
  );
}

function admittingOf(members: readonly Answered[]): string[] {
  return [...new Set(members.flatMap(({ status }) => status.admits))].sort();
}

const MAX_KEYS = 32;
