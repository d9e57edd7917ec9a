/*
 * The table of keys. At each member, every key has exactly one role:
 *
 *   role     admits  meaning
 *   absent   no      The member does not have the key, or has it only in its keyring.
 *   spare    no      The key file and the configuration disagreed at the start, and this key is from the side that
 *                    lost. The member may ask others under it, and answers nobody who asks under it.
 *   learnt   yes     The key was given to `rotateKey({ key })` somewhere, and reached this member in a message.
 *   own      yes     The operator gave the key to this member.
 *   added    yes     Like own, but the key came at run time and has not replaced another yet. Removing it is a rollback.
 *   revoked  no      The member remembers the key's fingerprint, refuses the key, and tells the other members.
 *
 * A key *admits* if the member answers a request for the current key that is sealed with it. The answer holds the
 * current key if that is sendable, so the admitting key alone is then enough to join. If the current key is secret, a
 * process needs that key too before it can read the members.
 *
 * Own and added keys are together the *operator's keys*. Two facts about a key are independent of its role:
 *
 *   keyring   The first key of the keyring encrypts, and all of its keys decrypt and admit. Rotations move random
 *             keys through the keyring, and these keep the role absent.
 *   sendable  A key that a rotation made or was given may be sent to other members. Every other key is *secret*.
 *
 * One rule suspends the column "admits": while an operator moves a member to a new key (`awaitedKey()`), only the
 * keys in the keyring admit.
 *
 * `nextKeys()` in `next-keys.ts` is the only way in which a member's keys change. It is a pure function. It picks the
 * rows and the keys that an event concerns, and `move()` in `moves.ts` looks up each new role here.
 *
 * Invariants, which `sim/key-orders/` checks in every order of events:
 *
 *   1. A secret key is never part of a message.
 *   2. A revoked key does not admit, and stays revoked until an operator installs it again. It decrypts only while the
 *      member still encrypts with it or awaits it.
 *   3. Members that follow the procedure in `docs/keys.md` can read each other once messages arrive again.
 *   4. When all members have taken step 3 and messages arrive, neither the old key nor any key that it could have
 *      fetched admits or decrypts. The members cannot ensure that if the only one that knew of an exposure has restarted
 *      without saving it. They then still encrypt with a rotated key, so the operator's check after step 3 fails.
 */

/** The columns of the table. */
export const KEY_ROLES = ['absent', 'spare', 'learnt', 'own', 'added', 'revoked'] as const;

/** What a key is to one member. */
export type KeyRole = (typeof KEY_ROLES)[number];

/** The rows of the table: what can happen to one key. */
export type KeyCause =
  /** `keyring.add()`, or an edit of the key file, brings a key that is not in the keyring. */
  | 'add'
  /** `keyring.use()` or `replaceKeys()` makes the key the first, or `replaceKeys()` brings it. */
  | 'choose'
  /** `keyring.remove()`, or an edit of the key file, takes away a key that decrypts or admits. */
  | 'remove'
  /** At a start, the configuration has gained the key, or the key file lists it as the operator's. */
  | 'configure'
  /** At a start, the configuration has lost the key. This concerns one member, and revokes nothing. */
  | 'unconfigure'
  /** At a start, the key is in the configuration or the key file, and the member runs on the other of the two. */
  | 'setAside'
  /** The member runs on the configured keys for good, so it no longer needs the keys of the file. */
  | 'forget'
  /** The member starts with the key, a rotation to a given key puts it into use, or a peer says that it admits. */
  | 'admit'
  /** The key file, or a peer with the same operator's keys, says that the key was added at run time. */
  | 'markAdded'
  /** The key is the first of the operator's keys, and another of them has gone. */
  | 'confirm'
  /** A call or the end of a rotation replaces the key, or a peer or the key file says that it is revoked. */
  | 'revoke'
  /** A rotation to the key begins, or a peer says that an operator has installed the key again. */
  | 'reinstate';

/** The next role. Of two roles, the first is for a secret key and the second for a sendable one. */
type Cell = KeyRole | readonly [secret: KeyRole, sendable: KeyRole];

// prettier-ignore
const TABLE: Readonly<Record<KeyCause, readonly [Cell, Cell, Cell, Cell, Cell, Cell]>> = {
  //            absent             spare              learnt     own        added                  revoked
  // Calls, and edits of the key file
  add:         ['added',           'added',           'added',   'own',     'added',               'own'    ],
  choose:      ['own',             'own',             'own',     'own',     'added',               'own'    ],
  remove:      ['revoked',         'revoked',         'revoked', 'revoked', ['absent', 'revoked'], 'revoked'],
  // Starts and restarts
  configure:   ['own',             'own',             'own',     'own',     'added',               'revoked'],
  unconfigure: ['absent',          'spare',           'absent',  'absent',  'absent',              'revoked'],
  setAside:    ['spare',           'spare',           'learnt',  'own',     'added',               'revoked'],
  forget:      ['absent',          'absent',          'learnt',  'own',     'added',               'revoked'],
  // Rotations, news from peers, and consequences of the rows above
  admit:       [['own', 'learnt'], ['own', 'learnt'], 'learnt',  'own',     'added',               'revoked'],
  markAdded:   ['absent',          'spare',           'learnt',  'added',   'added',               'revoked'],
  confirm:     ['absent',          'spare',           'learnt',  'own',     'own',                 'revoked'],
  revoke:      ['revoked',         'revoked',         'revoked', 'revoked', 'revoked',             'revoked'],
  reinstate:   ['absent',          'spare',           'learnt',  'own',     'added',               'absent' ],
};

/** Returns the role that a key has after something has happened to it. */
export function nextRole(role: KeyRole, cause: KeyCause, isSendable: boolean): KeyRole {
  const cell = TABLE[cause][KEY_ROLES.indexOf(role)] as Cell;
  return typeof cell === 'string' ? cell : cell[isSendable ? 1 : 0];
}
