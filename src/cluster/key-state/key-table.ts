/*
 * The table of keys: which role each key has at a member, and what changes that role. In the ordinary case, the operator
 * replaces the key with three calls on every member:
 *
 *   call                 encrypts  the old key's role  the new key's role
 *   (the start)          old       own                 absent
 *   keyring.add(new)     old       own                 added
 *   keyring.use(new)     new       own                 added
 *   keyring.remove(old)  new       revoked             own
 *
 * The other roles serve restarts, and keys that the members make themselves. Two procedures change keys, and both have steps:
 *
 *   a change of key  The operator takes step 1 (the member has `old,new`), step 2 (`new,old`) and step 3 (`new`) on every
 *                    member, as `docs/run/keys.md` describes. A step with a number is always one of these.
 *   a rotation       One member takes all others to a new key. Its steps have names, which `key-message.ts` lists.
 *
 * A key *admits* if the member answers a request for the current key that is sealed with it. The answer holds the
 * current key if that is sendable, so the admitting key alone is then enough to join. If the current key is secret, a
 * process needs that key too before it can read the members.
 *
 * A key admits if it is in the keyring, or if its role says so. At each member, every key has exactly one role:
 *
 *   role     admits outside  meaning
 *            the keyring
 *   absent   no              The key has none of the other roles. The member may not know it at all, or it may be a
 *                            random key that a rotation has put into the keyring.
 *   learnt   yes             A rotation made the key one that new members may join with, as `rotateKey({ key })` does.
 *   own      yes             The operator gave the key to this member, or it is a learnt key that has replaced those.
 *   added    yes             Like own, but the key came at run time. It becomes own when it is the operator's first key
 *                            and the operator removes another, so `keyring.use()` alone leaves it added. Until then,
 *                            removing it is a rollback if it is secret: this member drops it, and nobody revokes it.
 *   revoked  no              The member remembers the key's fingerprint, refuses the key, and tells the other members.
 *
 * A message is *sealed with* a key, or sent *under* it, if that key encrypts it. A key *could have fetched* another if
 * a process that held the first could have got the second from a member.
 *
 * Own and added keys are together the *operator's keys*. Four facts about a key are independent of its role:
 *
 *   keyring   The first key of the keyring encrypts, and all of its keys decrypt and admit.
 *   sendable  A random key of a rotation, and a key passed to `rotateKey()`, may be sent to other members. Every other
 *             key is *secret*.
 *   exposed   A sendable key is exposed to each secret key that could have fetched it.
 *   narrow    A sendable key is narrow if the member that made it knew of no change of key: that member had one operator's
 *             key, and its sendable keys were exposed to at most one. Messages say which keys are narrow. Any
 *             other sendable key is exposed to the old and the new key from its start, so all of its holders know that
 *             step 3 ends it.
 *
 * Five rules reach beyond the one member or the one key that a row changes:
 *
 *   target key  While an operator moves a member to a new key (`targetKey()`), only the keys in the keyring admit.
 *   retirement  Once no member has a key to which the sendable keys are exposed, the members rotate back to the
 *               operator's first key, and drop or revoke all sendable keys (`retirementKey()`). So the rows `remove`
 *               and `unconfigure` can end other keys on all members, some seconds later.
 *   withholding During a change, a member sends a narrow key only under the operator's first announced key, an added key,
 *               the target key or a narrow key of the keyring (`isWithheld()`). If a process has none of those, the member
 *               rotates, and sends it the next key, which is not narrow. It is not enough to send the narrow key and record
 *               that it is exposed: the member could restart and forget that before it has told any other, and step 3 would
 *               then leave the key in use. A key that is own or added is not withheld by this rule.
 *   announcing  A process may start with an own key to which the sendable keys are not exposed (`isUnannounced()`). It sends
 *               no key under that one, so its leave brings no retirement. It announces the key when it begins a rotation,
 *               as for a process that has no other key, or when it finds that the operator is taking step 2 to it.
 *   dropping    A key that leaves one member's key file is only *dropped* there. It is revoked once a majority has answered
 *               a survey, and no member has it (`revokeDropped()`).
 *
 * `nextKeys()` in `next-keys.ts` is the only way in which a member's keys change. It is a pure function. It picks the
 * rows and the keys that an event concerns, and `move()` in `moves.ts` looks up each new role here. Only
 * `takeRevocations()` needs no look-up, because its two rows do the same to every role that they change.
 *
 * Invariants, which `sim/key-orders/` checks in every order of events:
 *
 *   1. A secret key is never part of a message.
 *   2. A revoked key does not admit. It stays revoked until a call names it (the rows `add`, `choose` and `unrevoke`).
 *      A key file that lists it, or a restart with it in the configuration, is not enough. It decrypts only while
 *      it is still the member's primary key or its target key.
 *   3. Members that follow the procedure in `docs/run/keys.md` can read each other once messages arrive again.
 *   4. When all members have taken step 3 and messages arrive, neither the old key nor any key that it could have
 *      fetched admits or decrypts.
 *   5. A process that comes and goes, and begins no rotation, ends no key, whatever its list.
 */

/** The columns of the table. */
export const KEY_ROLES = ['absent', 'learnt', 'own', 'added', 'revoked'] as const;

/** The status of a key at one member. The comment at the top of this file explains each role. */
export type KeyRole = (typeof KEY_ROLES)[number];

/** The rows of the table: what can happen to one key. */
export type KeyCause =
  /** `keyring.add()` brings a key that is not in the keyring, or an edit of the key file brings one that is not revoked. */
  | 'add'
  /** `keyring.use()` or `replaceKeys()` makes the key the first, or `replaceKeys()` brings it. */
  | 'choose'
  /** `keyring.remove()` takes away a key that decrypts or admits. */
  | 'remove'
  /**
   * At a start, the saved state lists the key as the operator's. Or an edit of the
   * key file puts a key first that admits already.
   */
  | 'configure'
  /** The key file has lost the key. The member drops it without revoking it. A retirement may follow. */
  | 'unconfigure'
  /**
   * The key must admit from now on, for one of three reasons: it is a secret key in the keyring at a start, a rotation
   * with `isGiven` puts it into use, or a peer or the key file lists it as admitting.
   */
  | 'makeAdmitting'
  /** The key file, or a peer with the same operator's keys, says that the key was added at run time. */
  | 'markAdded'
  /**
   * The key is the first of the operator's keys, and another of them has just been taken away, or there is no other. Or the
   * operator has no key left, as after `rotateKey({ key, revoke: true })`, and this is the newest learnt one.
   */
  | 'confirm'
  /** A call or the end of a rotation replaces the key, or a peer or the key file says that it is revoked. */
  | 'revoke'
  /**
   * A rotation to the key begins, or a peer says that its revocation is lifted. The key
   * does not admit here until another row gives it a role, even if it is in `encryption.keys`.
   */
  | 'unrevoke';

/** The next role. Of two roles, the first is for a secret key and the second for a sendable one. */
type Cell = KeyRole | readonly [secret: KeyRole, sendable: KeyRole];

// oxfmt-ignore
const TABLE: Readonly<Record<KeyCause, readonly [Cell, Cell, Cell, Cell, Cell]>> = {
  //              absent             learnt     own        added                  revoked
  // Calls, and edits of the key file
  add:           ['added',           'added',   'own',     'added',               'own'    ],
  choose:        ['own',             'own',     'own',     'added',               'own'    ],
  remove:        ['revoked',         'revoked', 'revoked', ['absent', 'revoked'], 'revoked'],
  // Starts and restarts
  configure:     ['own',             'own',     'own',     'added',               'revoked'],
  unconfigure:   ['absent',          'absent',  'absent',  'absent',              'revoked'],
  // Rotations, news from peers, and consequences of the rows above
  makeAdmitting: [['own', 'learnt'], 'learnt',  'own',     'added',               'revoked'],
  markAdded:     ['absent',          'learnt',  'added',   'added',               'revoked'],
  confirm:       ['absent',          'own',     'own',     'own',                 'revoked'],
  revoke:        ['revoked',         'revoked', 'revoked', 'revoked',             'revoked'],
  unrevoke:      ['absent',          'learnt',  'own',     'added',               'absent' ],
};

/** Returns the role that a key has after something has happened to it. */
export function nextRole(role: KeyRole, cause: KeyCause, isSendable: boolean): KeyRole {
  const cell = TABLE[cause][KEY_ROLES.indexOf(role)] as Cell;
  return typeof cell === 'string' ? cell : cell[isSendable ? 1 : 0];
}
