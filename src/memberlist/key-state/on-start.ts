import type { RingKey } from '../../codec/index.ts';
import { isUnderWay, NO_ROTATION } from './key-message.ts';
import type { KeyState, Moment } from './state.ts';
import {
  admittingKeys,
  includesKey,
  isSendable,
  keysWith,
  namesOf,
  NO_KEYS,
  operatorKeys,
  primaryKey,
  without,
} from './state.ts';
import {
  allowSending,
  expose,
  markAdded,
  markNarrow,
  move,
  putFirst,
  setRing,
  settle,
  takeRevocations,
  tidy,
} from './moves.ts';
import { enter } from './on-rotation.ts';
import type { StoredKeys } from './stored-keys.ts';

/*
 * Decides which keys a process starts with. Without a key file, it remembers nothing, not even revocations. Where the
 * file and the configuration disagree, the keys that lose are kept as spare keys: the member may still encrypt a
 * request for the current key with them. `key-table.ts` defines the other terms.
 *
 *   key file                      the member starts with                     spare keys
 *   none                          the configured keys                        none
 *   written by hand               the file's keys                            configured keys that the file lacks
 *   written by a member           the file's keys, with the changes that     configured keys that the file lacks and
 *                                 the configuration has had since            that those changes do not bring
 *   written by a member that      the configured keys, until a seed          the file's keys
 *   knew no configured key        accepts only the file's
 */

/** What a process finds when it starts. */
export interface Start {
  /** `encryption.keys`. */
  readonly configured: readonly RingKey[];
  /** The key file; null if there is none yet. */
  readonly saved: StoredKeys | null;
}

/** Returns the keys of a process that starts. */
export function onStart({ configured, saved }: Start, moment: Moment): KeyState {
  let keys: KeyState = { ...NO_KEYS, configured: namesOf(configured) };
  if (saved === null) keys = admitRing(setRing(keys, configured, moment));
  else if (replacesFile(configured, saved)) {
    keys = takeRevocations(setRing(keys, configured, moment), saved.revocations);
    keys = replaceSpareKeys(admitRing({ ...keys, fallbackFile: saved }), [
      ...saved.ring,
      ...saved.admitting,
    ]);
  } else {
    keys = replaceSpareKeys(startFromFile(keys, saved, moment), configured);
    keys = followConfiguration(keys, saved.configured, configured, moment);
  }
  const hasHandWrittenStart = saved?.version === 1;
  const listed = namesOf(hasHandWrittenStart ? saved.ring : operatorKeys(keys));
  const lastEdit = [...listed, ...(saved?.listed ?? [])];
  return tidy(NO_KEYS, { ...keys, lastEdit, hasHandWrittenStart });
}

/**
 * Switches from the configured keys to those of the key file, which the member has kept as a fallback. It is called
 * when a peer has answered under one of the file's keys.
 */
export function returnToFile(before: KeyState, moment: Moment): KeyState {
  const { fallbackFile: saved } = before;
  if (saved === null) return before;
  const configured = operatorKeys(before);
  let keys = move(before, 'unconfigure', configured);
  keys = startFromFile(
    { ...keys, fallbackFile: null, configured: saved.configured },
    saved,
    moment,
  );
  return settle(before, replaceSpareKeys(keys, configured));
}

/** Forgets all keys and rotations, as if the process had started with these keys. It revokes nothing. */
export function startOver(before: KeyState, ring: readonly RingKey[], moment: Moment): KeyState {
  let keys = move(before, 'unconfigure', admittingKeys(before));
  keys = move(setRing(keys, ring, moment), 'configure', ring);
  return settle(before, enter({ ...keys, lineage: [] }, NO_ROTATION));
}

/** Takes the keyring, the roles and the rotation from a key file. */
export function loadFile(before: KeyState, saved: StoredKeys, moment: Moment): KeyState {
  const { admitting, isByHand, lineage, own, ring, state, usedAt } = saved;
  const sendable = [...ring, ...admitting].filter((key) =>
    saved.sendable.includes(key.fingerprint),
  );
  const fromOperator = own.flatMap(
    (name) => admitting.find((key) => key.fingerprint === name) ?? [],
  );
  let keys = allowSending(setRing(before, ring, moment), sendable);
  keys = takeRevocations(keys, saved.revocations);
  keys = move(move(keys, 'configure', fromOperator), 'makeAdmitting', admitting);
  keys = markNarrow(expose(markAdded(keys, saved.added), saved.exposedTo), saved.narrow);
  const ageMs = usedAt === null ? 0 : Math.max(0, (moment.date ?? 0) - usedAt);
  const isUrgent = saved.isUrgent && isUnderWay(state);
  return { ...keys, state, lineage, isByHand, isUrgent, usedSince: moment.now - ageMs };
}

function startFromFile(before: KeyState, saved: StoredKeys, moment: Moment): KeyState {
  const keys = loadFile(before, saved, moment);
  const { newKey, rotation } = saved.state;
  if (rotation === 0) return admitRing(keys);
  // Version 1 does not say which keys came from rotations, so none of its keys is taken for the operator's.
  const ring = saved.version === 1 ? [] : keys.ring.filter((key) => key.fingerprint !== newKey);
  return admitRing(keys, ring);
}

/** Makes the secret keys in `ring` the operator's keys. If the primary key is secret, it becomes the first of them. */
function admitRing(before: KeyState, ring: readonly RingKey[] = before.ring): KeyState {
  const keys = move(before, 'makeAdmitting', without(ring, before.sendable));
  const [primary] = keys.ring;
  return primary === undefined || isSendable(keys, primary) ? keys : putFirst(keys, primary);
}

/** Makes these the only spare keys. A key that is in the keyring or has another role stays as it is. */
function replaceSpareKeys(keys: KeyState, spare: readonly RingKey[]): KeyState {
  const cleared = move(keys, 'dropSpare', keysWith(keys, 'spare'));
  return move(cleared, 'makeSpare', without(spare, keys.ring));
}

/** Whether the operator has replaced all configured keys by keys of which the key file knows nothing. */
function replacesFile(configured: readonly RingKey[], saved: StoredKeys): boolean {
  if (saved.configured.length === 0 || configured.length === 0) return false;
  const held = namesOf([...saved.ring, ...saved.admitting]);
  const known = [...held, ...saved.configured, ...saved.revocations.keys()];
  return namesOf(configured).every((name) => !known.includes(name));
}

/**
 * Applies to the keys from a key file the changes that the operator has made to `encryption.keys` since the member
 * wrote that file. Each step of a change of key keeps at least one key of the previous list. So a list that keeps none
 * is outdated, and is ignored.
 *
 * @param before - fingerprints of the keys that were configured then; empty if the file does not say
 */
function followConfiguration(
  saved: KeyState,
  before: readonly string[],
  now: readonly RingKey[],
  moment: Moment,
): KeyState {
  const [first] = now;
  const wasThere = ({ fingerprint }: RingKey): boolean => before.includes(fingerprint);
  const isChanged = before.length > 0 && namesOf(now).join() !== before.join();
  const keepsOne = now.some((key) => wasThere(key) || includesKey(operatorKeys(saved), key));
  if (first === undefined || !isChanged || !keepsOne) return saved;

  const gained = now.filter((key) => !wasThere(key));
  let keys = move(saved, 'configure', gained);
  if (first.fingerprint !== before[0]) keys = putFirst(move(keys, 'configure', [first]), first);
  const lost = now.some(wasThere) ? without(operatorKeys(keys).filter(wasThere), now) : [];
  if (lost.length === operatorKeys(keys).length) return keys;
  keys = move(keys, 'unconfigure', lost);
  // A rotated key stays in use until it is retired.
  const primary = primaryKey(keys);
  const front = isSendable(keys, primary) ? [primary] : operatorKeys(keys);
  return setRing(keys, [...front, ...without(keys.ring, lost)], moment);
}
