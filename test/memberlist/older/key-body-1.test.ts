import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { RingKey } from '../../../src/codec/index.ts';
import { sealForVersion1 } from '../../../src/memberlist/older/keys.ts';
import {
  ADVANCE,
  after,
  begin,
  MOMENT,
  NEW,
  OLD,
  R1,
  R2,
  rotation,
  start,
} from '../../support/key-events.ts';
import type { KeyMessage } from '../../../src/memberlist/key-state/key-message.ts';
import type { KeyState } from '../../../src/memberlist/key-state/state.ts';
import { keyMessageOf } from '../../../src/memberlist/key-state/outgoing.ts';
import { readVersion1, writeVersion1 } from '../../../src/memberlist/older/index.ts';

/* The key datagram of 0.2. `keys/beside-0.2.test.ts` tries it against that release. */

function written(keys: KeyState, kind: KeyMessage['kind'], seal: RingKey): Uint8Array | null {
  return writeVersion1(
    keyMessageOf(keys, { kind, seal, token: 7 }, { ...MOMENT, now: 5000 }),
    seal,
    keys,
  );
}

const holds = (body: Uint8Array | null, { bytes }: RingKey): boolean =>
  Buffer.from(body!).includes(Buffer.from(bytes));

const ROTATING = after(start([OLD]), ...rotation(R1), begin(R2), ADVANCE);

test('an answer for a member of 0.2 holds the rotation, its keys and their age', () => {
  const { ageMs, other, primary, state, token } = readVersion1(
    written(ROTATING, 'answer', R1)!,
    [32],
  )!.message!;
  assert.deepEqual([ageMs, other, primary, state, token], [5000, R1, R2, ROTATING.state, 7]);
});

test("today's members skip the copy of a request or step that is meant for 0.2", () => {
  for (const kind of ['ask', 'step'] as const)
    assert.deepEqual(readVersion1(written(ROTATING, kind, R1)!, [32]), { message: null });
});

test("a member of 0.2 is sent an operator's key only under that key, and never the new key of step 2", () => {
  const step1 = start([OLD, NEW]);
  assert.ok(holds(written(step1, 'answer', OLD), OLD));
  assert.equal(written(step1, 'answer', NEW), null);
  assert.ok(!holds(written(step1, 'ask', OLD), OLD));
  assert.ok(!holds(written(after(step1, begin(NEW, 'file')), 'step', OLD), NEW));
});

for (const [fault, at, value] of [
  ['an unknown step', 0, 0x40],
  ['no key', 21, 0],
  ['too many admitting keys', 22, 7],
  ['a key of the wrong size', 23, 16],
] as const) {
  test(`a key message of 0.2 with ${fault} is refused`, () => {
    const body = written(after(start([OLD]), ...rotation(R1)), 'answer', R1)!;
    body[at] = value;
    assert.equal(readVersion1(body, [32]), null);
  });
}

test("a member of 0.2 gets a step under the operator's key in use, however long that step takes", () => {
  const keys = after(start([OLD]), begin(R1));
  assert.deepEqual([sealForVersion1(keys, 0), sealForVersion1(keys, 60_000)], [OLD, OLD]);
});
