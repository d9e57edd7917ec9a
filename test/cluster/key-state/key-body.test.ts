import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeKeyBody, encodeKeyBody } from '../../../src/cluster/key-state/key-body.ts';
import type { KeyMessage } from '../../../src/cluster/key-state/key-message.ts';
import { NEW, OLD, R1, R2, R3 } from '../../support/key-events.ts';

/** A message in which no field is empty, and in which the numbers of six bytes need more than four. */
const MESSAGE: KeyMessage = {
  kind: 'answer',
  token: 0xfedcba98,
  state: {
    rotation: 2 ** 40 + 5,
    step: 'used',
    newKey: R1.fingerprint,
    isByFile: false,
    isRevoking: true,
    isGiven: true,
  },
  primary: R1,
  other: R2,
  admitting: [R3],
  inventory: {
    operatorKeys: [OLD.fingerprint, NEW.fingerprint],
    added: [NEW.fingerprint],
    exposedTo: [OLD.fingerprint, '0badcafe'],
    narrow: [R2.fingerprint],
  },
  revocations: new Map([['9be01d77', 3]]),
  lineage: ['51c0', '3f1c'],
  members: 300,
  ageMs: 400 * 86_400_000,
};

test('every field of a key message arrives, also the age of a key that is over a year old', () => {
  assert.deepEqual(decodeKeyBody(encodeKeyBody(MESSAGE), [32]), MESSAGE);
});

for (const [fault, at, value] of [
  ['an unknown version', 0, 0x84],
  ['an unknown kind', 1, 4],
  ['an unknown step', 2, 4],
  ['no inventory', 3, 14],
  ['too many admitting keys', 26, 6],
  ['too many revocations', 27, 17],
  ['too long a lineage', 28, 17],
  ['a primary key of the wrong size', 33, 16],
  ['a second key of the wrong size', 70, 16],
  ['an admitting key of the wrong size', 103, 16],
] as const) {
  test(`a key message with ${fault} is refused`, () => {
    const body = encodeKeyBody(MESSAGE);
    body[at] = value;
    assert.equal(decodeKeyBody(body, [32]), null);
  });
}
