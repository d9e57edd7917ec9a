import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ringKeyOf } from '../../../src/codec/index.ts';
import type { RingKey } from '../../../src/codec/index.ts';
import type { KeyCause } from '../../../src/cluster/key-state/key-table.ts';
import { NO_KEYS } from '../../../src/cluster/key-state/state.ts';
import { allowSending, move } from '../../../src/cluster/key-state/moves.ts';
import { onStart } from '../../../src/cluster/key-state/on-start.ts';
import { randomBelow, sample, SeededRandom } from '../../../src/runtime/index.ts';
import { slow } from '../../support/slow.ts';

const CAUSES: readonly KeyCause[] = [
  'add',
  'choose',
  'configure',
  'makeAdmitting',
  'remove',
  'revoke',
];

slow('moving a list of keys gives the same as moving them one by one', () => {
  const random = new SeededRandom(1);
  const pool = Array.from({ length: 12 }, (_, at) => ringKeyOf(new Uint8Array(32).fill(at)));
  for (let run = 0; run < 200; run += 1) {
    let keys = allowSending(NO_KEYS, sample(random, pool, 1));
    for (let step = 0; step < 4; step += 1) {
      const cause = CAUSES[randomBelow(random, CAUSES.length)]!;
      const moved = Array.from({ length: 4 }, () => pool[randomBelow(random, pool.length)]!);
      const expected = moved.reduce((before, key) => move(before, cause, [key]), keys);
      keys = move(keys, cause, moved);
      assert.deepEqual(keys, expected);
    }
  }
});

test('a start with ten times the keys looks at keys about ten times as often', () => {
  const looksFor = (count: number): number => {
    let looks = 0;
    const configured = Array.from({ length: count }, (_, at): RingKey => ({
      bytes: Uint8Array.of(at, at >> 8),
      get fingerprint() {
        looks += 1;
        return String(at);
      },
    }));
    const keys = onStart(
      { list: configured, isHandWritten: false, saved: null },
      { now: 0, date: 0, memberCount: 1 },
    );
    assert.equal(keys.held.length, count);
    return looks;
  };
  assert.ok(looksFor(500) < 12 * looksFor(50));
});
