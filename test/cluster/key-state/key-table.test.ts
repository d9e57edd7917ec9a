import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { RingKey } from '../../../src/codec/index.ts';
import { decodeKeyBody, encodeKeyBody } from '../../../src/cluster/key-state/key-body.ts';
import type { KeyMessage } from '../../../src/cluster/key-state/key-message.ts';
import type { KeyCause, KeyRole } from '../../../src/cluster/key-state/key-table.ts';
import { KEY_ROLES } from '../../../src/cluster/key-state/key-table.ts';
import type { KeyState } from '../../../src/cluster/key-state/state.ts';
import { includesKey, roleOf } from '../../../src/cluster/key-state/state.ts';
import { allowSending, move } from '../../../src/cluster/key-state/moves.ts';
import type { KeyEvent } from '../../../src/cluster/key-state/next-keys.ts';
import { nextKeys } from '../../../src/cluster/key-state/next-keys.ts';
import { keyMessageOf, openingKeys } from '../../../src/cluster/key-state/outgoing.ts';
import { after, keyOf, MOMENT, saved, start, startEvent } from '../../support/key-events.ts';

/*
 * The member encrypts with the key A. Each table follows a second key, X, from every role through one event.
 */

const [A, X, OTHER] = [keyOf(1), keyOf(2), keyOf(3)];

/** A message from a peer that has only the seal. */
function news(fields: Partial<KeyMessage>, seal = A): KeyEvent {
  const message = {
    ...keyMessageOf(start([seal]), { kind: 'tell', seal, token: 0 }, MOMENT),
    ...fields,
  };
  return { type: 'message', message, seal, isCommand: false };
}

const counted = (count: number): Partial<KeyMessage> => ({
  revocations: new Map([[X.fingerprint, count]]),
});

function rotation(key: RingKey, source: 'random' | 'user', isRevoking: boolean): KeyEvent[] {
  return [{ type: 'begin', key, source, isRevoking }, { type: 'advance' }, { type: 'advance' }];
}

const WITH: Record<KeyRole, KeyState> = {
  absent: start([A]),
  learnt: after(start([A]), news({ admitting: [X] })),
  own: start([A, X]),
  added: after(start([A]), { type: 'add', key: X }),
  revoked: after(start([A, X]), { type: 'remove', key: X }),
};

function assertRow(expected: string, change: (keys: KeyState) => KeyState): void {
  const roles = KEY_ROLES.map((role) => roleOf(change(WITH[role]), X));
  assert.deepEqual(roles, expected.trim().split(/ +/));
}

test('learnt, own and added keys admit a process, and the others do not', () => {
  assertRow(KEY_ROLES.join(' '), (keys) => keys);
  const admitting = KEY_ROLES.filter(
    (role) =>
      includesKey(openingKeys(WITH[role]), X) &&
      nextKeys(WITH[role], news({ kind: 'ask' }, X), MOMENT).answers,
  );
  assert.deepEqual(admitting, ['learnt', 'own', 'added']);
});

/** The rows for a secret key, and for a sendable one where that differs. A learnt key is always sendable. */
// oxfmt-ignore
const CAUSES: Record<KeyCause, readonly [secret: string, sendable?: string]> = {
  //               absent  learnt  own     added   revoked
  add:           ['added   added   own     added   own'],
  choose:        ['own     own     own     added   own'],
  remove:        ['revoked revoked revoked absent  revoked',
                  'revoked revoked revoked revoked revoked'],
  configure:     ['own     own     own     added   revoked'],
  unconfigure:   ['absent  absent  absent  absent  revoked'],
  makeAdmitting: ['own     learnt  own     added   revoked',
                  'learnt  learnt  own     added   revoked'],
  markAdded:     ['absent  learnt  added   added   revoked'],
  confirm:       ['absent  own     own     own     revoked'],
  revoke:        ['revoked revoked revoked revoked revoked'],
  unrevoke:      ['absent  learnt  own     added   absent'],
};

for (const [cause, [secret, sendable = secret]] of Object.entries(CAUSES)) {
  test(`the row ${cause} gives a key of each role its next role`, () => {
    assertRow(secret, (keys) => move(keys, cause as KeyCause, [X]));
    assertRow(sendable, (keys) => move(allowSending(keys, [X]), cause as KeyCause, [X]));
  });
}

type Events = (keys: KeyState) => KeyEvent[];

const edit = (...list: RingKey[]): Events => {
  return () => [{ type: 'file', ring: list, isUrgent: false }];
};
const restart = (configured: RingKey[], hasFile: boolean): Events => {
  return (keys) => [startEvent(configured, hasFile ? saved(keys) : null)];
};

// oxfmt-ignore
const EVENTS: readonly (readonly [string, string, Events])[] = [
  //                                           absent  learnt  own     added   revoked
  ['keyring.add(X)',                          'added   added   own     added   own    ', () => [{ type: 'add', key: X }]],
  ['keyring.use(X)',                          'absent  own     own     added   revoked', () => [{ type: 'use', key: X }]],
  ['keyring.remove(X)',                       'absent  revoked revoked absent  revoked', () => [{ type: 'remove', key: X }]],
  ['replaceKeys([A])',                        'absent  revoked revoked revoked revoked', () => [{ type: 'replace', keys: [A] }]],
  ['replaceKeys([X])',                        'own     own     own     own     own    ', () => [{ type: 'replace', keys: [X] }]],
  ['a rotation',                              'absent  learnt  own     added   revoked', () => rotation(OTHER, 'random', false)],
  ['a rotation to X',                         'learnt  learnt  own     added   learnt ', () => rotation(X, 'user', false)],
  ['a rotation that revokes',                 'absent  revoked revoked revoked revoked', () => rotation(OTHER, 'user', true)],
  ['an edit of the key file to A,X',          'added   added   own     added   revoked', edit(A, X)],
  ['an edit of the key file to A',            'absent  learnt  absent  added   revoked', edit(A)],
  ['a restart with A',                        'absent  absent  absent  absent  absent ', restart([A], false)],
  ['a restart with A,X',                      'own     own     own     own     own    ', restart([A, X], false)],
  ['a restart with the key file',             'absent  learnt  own     added   revoked', restart([], true)],
  ['a restart with the key file and A',       'absent  learnt  absent  added   revoked', restart([A], true)],
  ['a restart with the key file and A,X',     'own     own     own     own     revoked', restart([A, X], true)],
  ['news that X admits',                      'learnt  learnt  own     added   revoked', () => [news({ admitting: [X] })]],
  ['news that X is revoked',                  'revoked revoked revoked revoked revoked', () => [news(counted(1))]],
  ['news that X is installed again',          'absent  learnt  own     added   absent ', () => [news(counted(2))]],
  ['a revocation that nobody could lift',     'absent  learnt  own     added   revoked', () => [news(counted(255))]],
  ['a revocation under a key that is absent', 'absent  learnt  own     added   revoked', () => [news(counted(1), OTHER)]],
];

for (const [name, expected, eventsFor] of EVENTS) {
  test(`${name} gives a key of each role its next role, and leaves its argument as it was`, () => {
    const before = structuredClone(WITH);
    assertRow(expected, (keys) => after(keys, ...eventsFor(keys)));
    assert.deepEqual(WITH, before);
  });
}

/*
 * The rule of withholding. The rotated key R encrypts, and was made by a member that had only A.
 */

const R = keyOf(4);
const ROTATED = after(start([A]), ...rotation(R, 'random', false));

/** A member's answer under a seal, as it arrives. */
function answerOf(keys: KeyState, seal: RingKey): KeyMessage {
  const message = keyMessageOf(keys, { kind: 'answer', seal, token: 0 }, MOMENT);
  return decodeKeyBody(encodeKeyBody(message), [32])!;
}

const fetching = (keys: KeyState, from: KeyState): KeyState =>
  after(keys, { type: 'answer', message: answerOf(from, A), seal: A, isCommand: false });

const CHANGING = fetching(start([A, X]), ROTATED);
const VISITING = fetching(start([X, A]), ROTATED);
const AT_STEP_2 = fetching(start([X, A]), CHANGING);
const RENEWING = after(CHANGING, ...rotation(OTHER, 'random', false).slice(0, 1));

// oxfmt-ignore
const SEALS: readonly (readonly [string, 'sent' | 'withheld', KeyState, RingKey])[] = [
  ['the first key',                                'sent',     CHANGING, A],
  ['itself',                                       'sent',     CHANGING, R],
  ['the second key',                               'withheld', CHANGING, X],
  ['the second key, at the next member',           'withheld', fetching(start([A, X]), CHANGING), X],
  ['the second key, after a restart with a file',  'withheld', start([A, X], saved(CHANGING)), X],
  ['the second key, once it is an own key',        'sent',     after(AT_STEP_2, { type: 'use', key: R }), A],
  ['an unannounced key, also as an own key',       'withheld', after(CHANGING, { type: 'use', key: R }), X],
  ['an unannounced first key',                     'withheld', VISITING, X],
  ['the key after an unannounced one',             'sent',     VISITING, A],
  ['a first key that our rotation has announced',  'withheld', after(VISITING, ...rotation(OTHER, 'random', false).slice(0, 1)), X],
  ['the first key at step 2',                      'sent',     AT_STEP_2, X],
  ['an added key',                                 'sent',     after(ROTATED, { type: 'add', key: X }), X],
  ['the target key',                               'sent',     after(CHANGING, { type: 'begin', key: X, source: 'file', isRevoking: true }), X],
  ['a learnt key, outside a change',               'sent',     after(ROTATED, news({ admitting: [X] }, R)), X],
  ['a learnt key, during a change',                'withheld', after(CHANGING, news({ admitting: [OTHER] }, R)), OTHER],
  ['the next rotated key, outside a change',       'sent',     after(ROTATED, ...rotation(OTHER, 'random', false).slice(0, 1)), OTHER],
  ['the next rotated key, during a change',        'withheld', RENEWING, OTHER],
];

for (const [name, expected, keys, seal] of SEALS) {
  test(`a narrow key is ${expected} under ${name}`, () => {
    const { bytes, fingerprint } = answerOf(keys, seal).primary;
    assert.deepEqual([fingerprint, bytes ? 'sent' : 'withheld'], [R.fingerprint, expected]);
  });
}

test('a key that is made during a change is sent under the second key', () => {
  assert.deepEqual(answerOf(RENEWING, X).other?.bytes, OTHER.bytes);
});

test('a member follows a step that withholds a key which it has', () => {
  const message = { ...answerOf(RENEWING, X), kind: 'step' } as const;
  const keys = after(CHANGING, { type: 'message', message, seal: X, isCommand: false });
  assert.deepEqual(keys.state, RENEWING.state);
});
