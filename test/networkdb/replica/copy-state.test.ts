import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { CopyChange, CopyState } from '../../../src/networkdb/replica/copy-state.ts';
import {
  DORMANT,
  isKeeper,
  isLatest,
  isReady,
  isWhole,
  lacksCopy,
  nextCopy,
} from '../../../src/networkdb/replica/copy-state.ts';

const [mark, at] = [undefined, 1];
const CHANGES: readonly CopyChange[] = [
  ...[true, false].flatMap((it): CopyChange[] => [
    { name: 'read', isSaved: it },
    { name: 'copied', isOld: it, at },
    { name: 'ready', isAlone: it, at },
    { name: 'witnessed', isWitnessed: it },
    ...(['none', 'spare', 'some'] as const).map(
      (here) => ({ name: 'join', mark, here, hasFile: it }) as const,
    ),
  ]),
  { name: 'keep', mark, at },
  { name: 'asked', mark, origin: { kind: 'asked', by: 'a', isLast: true, bytes: 1 } },
  { name: 'wake', mark, origin: { kind: 'file' } },
  ...(['leave', 'away', 'doubted', 'refused', 'wiped'] as const).map((name) => ({ name })),
];

/** Every change of every state that can be reached. */
function* steps(): Generator<[before: CopyState, change: CopyChange, after: CopyState]> {
  const states = new Map([[JSON.stringify(DORMANT), DORMANT]]);
  for (const before of states.values())
    for (const change of CHANGES) {
      const after = nextCopy(before, change);
      states.getOrInsert(JSON.stringify(after), after);
      yield [before, change, after];
    }
}

test('entries that are no copy become one only by a copy, a saved file, or the end of a wait', () => {
  const causes = steps().filter(([before, , after]) => lacksCopy(before) && !lacksCopy(after));
  const names = causes.map(([before, { name }]) =>
    name === 'wiped' ? `${name} ${before.name}` : name,
  );
  assert.deepEqual([...new Set(names)].sort(), ['copied', 'read', 'ready', 'wiped dormant']);
});

test('a change of role makes no copy that may be old pass for a current one', () => {
  for (const [before, { name }, after] of steps())
    if ((name === 'keep' || name === 'join') && isWhole(after) && isLatest(after))
      assert.ok(isWhole(before) && isLatest(before), JSON.stringify([before, name]));
});

test('a ready copy is whole and current, and only a join or a leave ends a keeper', () => {
  for (const [before, { name }, after] of steps()) {
    if (isReady(after)) assert.ok(isWhole(after) && isLatest(after));
    if (isKeeper(before)) assert.equal(isKeeper(after), name !== 'join' && name !== 'leave');
  }
});
