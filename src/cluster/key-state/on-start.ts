import type { RingKey } from '../../codec/index.ts';
import { isUnderWay } from './key-message.ts';
import type { KeyState, Moment } from './state.ts';
import {
  isRevoked,
  isSendable,
  keysWith,
  namesOf,
  NO_KEYS,
  operatorKeys,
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
  takeRevocations,
  tidy,
} from './moves.ts';
import type { StoredKeys } from './stored-keys.ts';

/*
 * Decides which keys a process starts with. It goes on from its saved state, unless the operator's list has changed since.
 * It then starts with that list, as a process without a state does, and remembers only which keys are revoked.
 *
 * A revoked key in a list stands for the keys that have replaced it (its heirs). So the operator's three steps also work
 * after `rotateKey()` has revoked the listed key for one that only the members know. A new list without
 * the revoked key may be a mistake, and the state has the only copy of the heirs. So they are kept for a rollback.
 */

/** What a process finds when it starts. */
export interface Start {
  /** The operator's list: the key file, or else `encryption.keys`. It may be empty if there is a saved state. */
  readonly list: readonly RingKey[];
  /** Whether the list is that of the key file. */
  readonly isHandWritten: boolean;
  readonly saved: StoredKeys | null;
}

/** Returns the keys of a process that starts. */
export function onStart({ isHandWritten, list, saved }: Start, moment: Moment): KeyState {
  const kept = saved === null ? NO_KEYS : loadState(saved, moment);
  const lastList = namesOf(list);
  const heirs = keysWith(kept, 'own').filter((key) => !kept.lastList.includes(key.fingerprint));
  const { former } = kept;
  const back = former !== null && former.of === lastList[0] ? former.keys : [];
  const isBack = back.length > 0 && !namesOf(back).some((name) => isRevoked(kept, name));
  const ring = list.flatMap((key) =>
    isRevoked(kept, key.fingerprint) ? (isBack ? back : heirs) : key,
  );
  const [first = ''] = lastList;
  const goesBack = first !== kept.lastList[0] && isRevoked(kept, first) && !isBack;
  if (ring.length === 0 || goesBack) return tidy(NO_KEYS, kept);
  const before = kept.lastList.flatMap((name) => (isRevoked(kept, name) ? namesOf(heirs) : name));
  const isSame = [...new Set(before)].join() === [...new Set(namesOf(ring))].join();
  // A state that does not say what was configured shows no difference, and may be far ahead of the configuration.
  const isUntold = saved?.configured.length === 0 && !isHandWritten;
  if (isSame || isUntold) return tidy(NO_KEYS, { ...kept, lastList });
  const keys = takeRevocations(setRing(NO_KEYS, ring, moment), kept.revocations);
  const [of = ''] = kept.lastList;
  const lost = isRevoked(kept, of) ? without(heirs, ring) : [];
  const next = lost.length > 0 ? { of, keys: lost } : isBack ? null : former;
  return tidy(NO_KEYS, {
    ...admitRing(keys),
    lastList,
    former: next,
    hasHandWrittenStart: isHandWritten,
  });
}

/** Takes the keyring, the roles and the rotation from a saved state. */
function loadState(saved: StoredKeys, moment: Moment): KeyState {
  const { admitting, isByHand, lineage, own, ring, state, usedAt } = saved;
  const sendable = [...ring, ...admitting].filter((key) =>
    saved.sendable.includes(key.fingerprint),
  );
  const fromOperator = own.flatMap(
    (name) => admitting.find((key) => key.fingerprint === name) ?? [],
  );
  let keys = allowSending(setRing(NO_KEYS, ring, moment), sendable);
  keys = takeRevocations(keys, saved.revocations);
  keys = move(move(keys, 'configure', fromOperator), 'makeAdmitting', admitting);
  keys = markNarrow(expose(markAdded(keys, saved.added), saved.exposedTo), saved.narrow);
  const ageMs = usedAt === null ? 0 : Math.max(0, (moment.date ?? 0) - usedAt);
  const isUrgent = saved.isUrgent && isUnderWay(state);
  keys = { ...keys, state, lineage, isByHand, isUrgent, usedSince: moment.now - ageMs };
  // Version 1 does not say which keys came from rotations, so none of its keys is taken for the operator's.
  const isUnsure = saved.version === 1 && state.rotation > 0;
  keys = admitRing(keys, isUnsure ? [] : ring.filter((key) => key.fingerprint !== state.newKey));
  const typed = [...namesOf(operatorKeys(keys)), ...(saved.listed ?? [])];
  const lastList = saved.configured.length > 0 ? saved.configured : typed;
  return { ...keys, lastList, former: saved.former };
}

/** Makes the secret keys in `ring` the operator's keys. If the primary key is secret, it becomes the first of them. */
function admitRing(before: KeyState, ring: readonly RingKey[] = before.ring): KeyState {
  const keys = move(before, 'makeAdmitting', without(ring, before.sendable));
  const [primary] = keys.ring;
  return primary === undefined || isSendable(keys, primary) ? keys : putFirst(keys, primary);
}
