import type { RingKey } from '../../codec/index.ts';

/*
 * What members tell each other about their keys. `key-table.ts` defines the roles of keys, and terms such as "admit"
 * and "sendable". A rotation goes through the steps below, which are neither the operator's numbered steps nor roles.
 * At the step `added`, for example, a random key has the role absent.
 *
 *   added     the new key decrypts; the old key still encrypts
 *   stopped   aborted before the new key was used (final)
 *   used      the new key encrypts; the old key still decrypts
 *   removed   only the new key is left (final)
 */

/** The steps of a rotation, in their order. They are numbers on the wire and words in key files. */
export const KEY_STEPS = ['added', 'stopped', 'used', 'removed'] as const;

/** The latest rotation. */
export interface RotationState {
  /** The number of rotations ever started in this cluster. */
  readonly rotation: number;
  readonly step: (typeof KEY_STEPS)[number];
  /** Fingerprint of this rotation's new key; empty before the first rotation. */
  readonly newKey: string;
  /**
   * Whether the new key is secret, so that each member must have it already. The name comes from the usual cause, an edit
   * of the key file. A retirement sets it too, also on members without a file. Comments call both a rotation by file.
   */
  readonly isByFile: boolean;
  /**
   * Whether all other keys are revoked when this rotation ends. It is false for a retirement (`key-table.ts`), which
   * revokes only the sendable keys with which a process can join.
   */
  readonly isRevoking: boolean;
  /**
   * Whether processes can still join with the new key after later rotations. That is so for every key but a random one,
   * and for a random one if the rotation revokes all others.
   */
  readonly isGiven: boolean;
}

/** The state of a cluster that has never rotated its key. */
export const NO_ROTATION: RotationState = Object.freeze({
  rotation: 0,
  step: 'removed',
  newKey: '',
  isByFile: false,
  isRevoking: false,
  isGiven: false,
});

/** A key in a message. `bytes` is null if the sender may not send the key, and gives only its fingerprint. */
export interface NamedKey {
  readonly fingerprint: string;
  readonly bytes: Uint8Array | null;
}

/** How often each key, by fingerprint, was revoked or installed again. An odd count means revoked. */
export type Revocations = ReadonlyMap<string, number>;

/** The facts that decide whose keys prevail when the two sides of a partition meet again. */
export interface Side {
  readonly state: RotationState;
  /**
   * The history of the keys that rotations put into use, oldest first, by {@link lineageName}. It shows which side has
   * missed rotations.
   */
  readonly lineage: readonly string[];
  /** The most members that this side has had since its last step. */
  readonly members: number;
}

/** What a member tells about the keys that its operator gave it, by fingerprint. */
export interface Inventory {
  /** The keys with the role own or added, in the operator's order. */
  readonly operatorKeys: readonly string[];
  /**
   * The operator's keys that have the role added, followed by the revoked keys that the key file lists again. Those are
   * not in `operatorKeys`.
   */
  readonly added: readonly string[];
  /** The keys that could have fetched the member's sendable keys. */
  readonly exposedTo: readonly string[];
  /**
   * The rotated keys in the message that were made while no change of key by the operator was under way (`key-table.ts`
   * calls them narrow).
   */
  readonly narrow: readonly string[];
}

/** A member's keys, as it shows them to another. */
export interface KeyView extends Side {
  readonly primary: NamedKey;
  /** During a rotation, the new key before it is used and the old key afterwards. */
  readonly other: NamedKey | null;
  /** The sendable keys with which a process can join. The receiver lets processes join with them too. */
  readonly admitting: readonly RingKey[];
  readonly revocations: Revocations;
  /** How long the primary key has been in use. */
  readonly ageMs: number;
  readonly inventory: Inventory;
}

/**
 * The kinds of message, in the order of their numbers on the wire. `ask` requests the current key and holds no key.
 * `step` takes a member through a rotation. Both get an `answer`. `tell` spreads revocations and the key's age, and gets none.
 */
export const KEY_MESSAGE_KINDS = ['ask', 'step', 'answer', 'tell'] as const;

/** The contents of a key datagram. */
export interface KeyMessage extends KeyView {
  readonly kind: (typeof KEY_MESSAGE_KINDS)[number];
  /** Chosen by the requester and echoed in the answer. */
  readonly token: number;
  /** In an answer: the sender sees no majority. A member that joined during a partition cannot know that by itself. */
  readonly isOutnumbered?: boolean;
}

/** An `ask` has a token from this value up. Lower tokens belong to steps. */
export const FIRST_REQUEST_TOKEN: number = 2 ** 31;
/** Maximum admitting keys (`KeyView.admitting`), revocations and lineage entries in a datagram. */
export const MAX_SENT_KEYS = 5;
export const MAX_SENT_REVOCATIONS = 16;
export const MAX_LINEAGE = 16;
/** The highest rotation number that a datagram can hold. */
export const MAX_ROTATION: number = 2 ** 48 - 1;

/** Whether a rotation has begun and not ended. */
export function isUnderWay({ step }: Pick<RotationState, 'step'>): boolean {
  return step === 'added' || step === 'used';
}

/**
 * Whether a retirement is under way: the members are going back to the operator's first key, in order to give up the
 * rotated keys that a holder of a removed key could have fetched.
 */
export function isRetiring(state: RotationState): boolean {
  return isUnderWay(state) && state.isByFile && !state.isRevoking;
}

/**
 * Orders the states of members that share a current key: by number, then by step. Rotations started at the same
 * time get the same number, and the new key's fingerprint breaks the tie.
 *
 * @returns a positive number if `a` is newer
 */
export function compareRotations(a: RotationState, b: RotationState): number {
  const byNumber = a.rotation - b.rotation || KEY_STEPS.indexOf(a.step) - KEY_STEPS.indexOf(b.step);
  return byNumber || compareText(a.newKey, b.newKey);
}

/**
 * Decides whose keys prevail when two sides of a partition share no current key. A side that has only missed rotations
 * loses, whatever its size. Size would mislead there, because a single member that was paused still counts all the
 * others as its side. If both sides have rotated since they parted, the larger one prevails.
 *
 * @returns a positive number if the keys of `a` prevail
 */
export function compareSides(a: Side, b: Side): number {
  const byNumber = compareRotations(a.state, b.state);
  const [aFollows, bFollows] = [follows(a.lineage, b.lineage), follows(b.lineage, a.lineage)];
  if (aFollows !== bFollows) return aFollows ? 1 : -1;
  // The history of keys is bounded, so after many rotations it no longer holds the last key of a side that is far
  // behind. If both histories begin with the same key, the rotation numbers decide in that case.
  const isForgotten = Math.abs(a.state.rotation - b.state.rotation) >= MAX_LINEAGE - 1;
  if (aFollows || (isForgotten && a.lineage[0] === b.lineage[0])) return byNumber;
  return a.members - b.members || compareText(a.lineage.at(-1) ?? '', b.lineage.at(-1) ?? '');
}

/** A key's name in the history of keys (`Side.lineage`): half of its fingerprint. */
export function lineageName(fingerprint: string): string {
  return fingerprint.slice(0, 4);
}

/**
 * Shortens a list to `limit` items by keeping the first item and the newest ones. The first stays because it stands for
 * the oldest key, which configurations often still hold.
 */
export function newest<Item>(items: readonly Item[], limit: number): readonly Item[] {
  return items.length <= limit ? items : [...items.slice(0, 1), ...items.slice(1 - limit)];
}

/**
 * Whether the history `later` contains the last key of `earlier`. If so, the side with `earlier` has only missed
 * rotations, and has made none of its own.
 */
function follows(later: readonly string[], earlier: readonly string[]): boolean {
  const last = earlier.at(-1);
  return last === undefined || later.includes(last);
}

function compareText(a: string, b: string): number {
  return a === b ? 0 : a > b ? 1 : -1;
}

/** Whether a message answers a request for the current key, and not a step of a rotation. */
export function answersRequest({ kind, token }: Pick<KeyMessage, 'kind' | 'token'>): boolean {
  return kind === 'answer' && token >= FIRST_REQUEST_TOKEN;
}
