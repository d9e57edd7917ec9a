import { named } from '../asking.ts';
import type { Answered } from '../surveyed.ts';

/**
 * Says which keys let a process in, and which removed keys are not worthless yet. It says nothing if
 * the key in use is the only one.
 */
export function describeKeys(members: readonly Answered[]): string[] {
  const admitting = [...new Set(members.flatMap(({ status }) => status.admits ?? []))].sort();
  const at = (key: string): string => {
    const names = members.flatMap(({ name, status }) => (status.admits?.includes(key) ? name : []));
    return names.length === members.length ? key : `${key} (at ${named(names)})`;
  };
  const isPlain = admitting.every((key) =>
    members.every(({ status }) => status.keys[0]?.fingerprint === key),
  );
  const removed = [...new Set(members.flatMap(({ status }) => status.exposedTo))]
    .filter((key) => !admitting.includes(key))
    .sort();
  return [
    ...(isPlain
      ? []
      : [`a process can join with ${admitting.slice(0, MAX_KEYS).map(at).join(' or ')}`]),
    ...(removed.length === 0
      ? []
      : [`${named(removed)} no longer admits, but could have fetched a key that is still valid`]),
  ];
}

const MAX_KEYS = 32;
