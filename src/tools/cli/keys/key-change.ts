import type { Answered } from '../../survey/index.ts';
import { adviceOnRemoved, describeRemoved } from '../../survey/index.ts';

/*
 * How far a change of key has come ("Change the key" in `docs/run/keys.md`). Each member reports the keys that its operator
 * gave it, in order, and each step has its own list:
 *
 *   step 0: old      step 1: old,new      step 2: new,old      step 3: new
 *
 * The lists do not say which key is the new one. Members know that if it came through `keyring.add()` or a key file,
 * but a member that was restarted with `a,b` cannot tell step 1 towards b from step 2 towards a. Unless the operator
 * names the new key, we then show both readings and do not guess, because a wrong guess would advise the operator to keep
 * a key that has leaked.
 */

/** The steps that the members have reached if `newKey` is the new key. */
export interface Reading {
  readonly newKey: string;
  /** By name: 0 to 3. */
  readonly steps: ReadonlyMap<string, number>;
}

/** A change of key, as far as the members show it. */
export interface KeyChange {
  /** Empty outside a change. Two if the members have two keys from their operator, and nobody says which is new. */
  readonly readings: readonly Reading[];
  /** Whether the members have several keys from their operator, and not all have the same list. */
  readonly isHalfDone: boolean;
  /** Whether the members have yet to give up a rotated key that a removed key could have fetched. */
  readonly isRetirementDue: boolean;
  /** What the operator should do next, in one line for each reading. */
  readonly next: readonly string[];
}

/**
 * @param unknown - the members and seeds whose keys could not be checked
 * @param named - the fingerprint of the new key, if the operator has given it
 */
export function readKeyChange(
  members: readonly Answered[],
  unknown: readonly string[],
  named: string | null,
): KeyChange {
  const lists = members.map(({ status }) => status.given);
  const keys = [...new Set(lists.flat())].sort();
  const readings = newKeysAmong(keys, members, named).map((newKey) => ({
    newKey,
    steps: new Map(members.map(({ name, status }) => [name, stepOf(status, newKey)])),
  }));
  const isHalfDone = keys.length > 1 && new Set(lists.map((list) => list.join())).size > 1;
  const progress = { isHalfDone, isRetirementDue: isRetirementDue(members) };
  const removals = adviceOnReturned(members);
  if (removals.length > 0) return { ...progress, readings: [], next: removals };
  const adviceTowards = (reading: Reading): string => {
    const oldKeys = keys.filter((key) => key !== reading.newKey);
    if (oldKeys.length > 0) return adviceFor(reading, listed(oldKeys), unknown);
    return (
      adviceAfterChange(members, unknown) ?? `nothing, the change to ${reading.newKey} is done`
    );
  };
  const next =
    readings.length === 0
      ? [`next: ${adviceOutsideChange(members, keys, unknown, named)}`]
      : readings.map((reading) => {
          const condition = readings.length === 1 ? '' : `, if ${reading.newKey} is the new key`;
          return `next${condition}: ${adviceTowards(reading)}`;
        });
  return { ...progress, readings, next };
}

/** Whether step 2 in a key file still waits: a member has put a new key first, but only decrypts with it so far. */
export function isWaitingForKey(members: readonly Answered[]): boolean {
  return members.some(({ status: { added, given, keys } }) =>
    keys.some(
      ({ fingerprint, isPrimary }) =>
        !isPrimary && fingerprint === given[0] && added.includes(fingerprint),
    ),
  );
}

/** Advice for an operator who may not know that a process can still join with a key from before a rotation. */
export const AFTER_A_LEAK =
  'if a key that admits has leaked, change it in the three steps of docs/run/keys.md';

/** The keys that may be the new one. @param keys - all that the members have from their operator */
function newKeysAmong(
  keys: readonly string[],
  members: readonly Answered[],
  named: string | null,
): readonly string[] {
  // Beside a single key, a key that no member has is the target of step 1. Beside several, it is probably mistyped.
  if (named !== null) return keys.length === 1 || keys.includes(named) ? [named] : [];
  if (keys.length !== 2) return [];
  const added = keys.filter((key) => members.some(({ status }) => status.added.includes(key)));
  return added.length === 1 ? added : keys;
}

function stepOf(status: Answered['status'], newKey: string): number {
  const { given } = status;
  if (given[0] === newKey) return given.length === 1 && !isStep3Due(status) ? 3 : 2;
  return given.includes(newKey) ? 1 : 0;
}

/** Step 2 in a key file revokes the old key, but a member cannot take that key out of a read-only file. */
function isStep3Due({ revokedInFile, validInFile }: Answered['status']): boolean {
  return revokedInFile.length > 0 && validInFile.length > 0;
}

function adviceFor(
  { newKey, steps }: Reading,
  oldKeys: string,
  unknown: readonly string[],
): string {
  const reached = Math.min(...steps.values());
  const late = [...steps].flatMap(([name, step]) => (step === reached ? name : []));
  const actions = [`add ${newKey}`, `make ${newKey} the first key`, `remove ${oldKeys}`];
  const action = `step ${reached + 1}, ${actions[reached] ?? ''}`;
  const isAnyAhead = [...steps.values()].some((step) => step > reached);
  if (isAnyAhead) return `finish ${action}, on ${listed(late)}`;
  if (unknown.length === 0) return `take ${action}, on all members`;
  return `make sure that step ${reached} is done on ${listed(unknown)}; then take ${action}`;
}

/** A revoked key that is back is not taken for the new key of a change, until the operator puts it first somewhere. */
function adviceOnReturned(members: readonly Answered[]): string[] {
  const returned = new Set(members.flatMap(({ status }) => status.returned));
  for (const { status } of members) returned.delete(status.given[0] ?? '');
  return [...returned].sort().map((key) => {
    const names = members.flatMap(({ name, status }) => (status.given.includes(key) ? name : []));
    return `next: remove ${key} on ${listed(names)}, because that key was revoked and has been added again`;
  });
}

function adviceOutsideChange(
  members: readonly Answered[],
  keys: readonly string[],
  unknown: readonly string[],
  named: string | null,
): string {
  if (members.every(({ status }) => status.keys.length === 0))
    return 'turn on encryption, as docs/run/keys.md describes';
  if (named !== null && keys.length > 1)
    return `check the fingerprint after --new, because the members were given ${listed(keys)}, and not ${named}`;
  if (keys.length > 2)
    return `the members were given ${keys.length} keys; put the one to keep first on all members, and then remove the others`;
  return (
    adviceAfterChange(members, unknown) ?? `nothing, no change of key is under way; ${AFTER_A_LEAK}`
  );
}

/** What is left to do once all members that answer have the same single key, or null if nothing is. */
function adviceAfterChange(
  members: readonly Answered[],
  unknown: readonly string[],
): string | null {
  const due = members.filter(({ status }) => isStep3Due(status));
  if (due.length > 0) {
    const keys = [...new Set(due.flatMap(({ status }) => status.revokedInFile))].sort();
    return `take step 3, remove ${listed(keys)}, in the key file of ${listed(due.map(({ name }) => name))}`;
  }
  if (unknown.length > 0)
    return `check the keys of ${listed(unknown)}, which did not report them, or run networkdb forget for a member that is gone or shut out`;
  if (isRetirementDue(members) || describeRemoved(members).length > 0)
    return adviceOnRemoved(members);
  const outdated = members.flatMap(({ name, status }) =>
    status.revokedInFile.length > 0 ? name : [],
  );
  if (outdated.length > 0)
    return `replace the revoked key with the new one in the key file of ${listed(outdated)}`;
  return null;
}

function isRetirementDue(members: readonly Answered[]): boolean {
  return members.some(({ status }) => status.isRetiring);
}

function listed(names: readonly string[]): string {
  const more = names.length - MAX_NAMES;
  return `${names.slice(0, MAX_NAMES).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

const MAX_NAMES = 5;
