import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Progress } from '../../../testkit/report/progress.ts';
import { throttled, stage } from '../../../sim/framework/progress.ts';

/** Captures progress lines, with a clock that the test controls. */
function shown(total: number): { lines: string[]; progress: Progress; at: { ms: number } } {
  const lines: string[] = [];
  const at = { ms: 0 };
  const write = (text: string): boolean => lines.push(text) > 0;
  const progress = new Progress({ isTTY: false, write }, total, () => at.ms);
  return { lines, progress, at };
}

test('progress prints at once, then periodically, and counts unfinished runs', () => {
  const { lines, progress, at } = shown(4);
  const [first, second] = [{}, {}];
  progress.tell(0, '4 runs');
  at.ms = 9_000;
  progress.reach(first, 0.5, 'not yet');
  at.ms = 10_000;
  progress.reach(second, 0.5, 'two halves');
  at.ms = 30_000;
  progress.add(1, 'one whole and a half', first);
  assert.deepEqual(lines, [
    '  0 %  4 runs\n',
    ' 25 %, 30 s left  two halves\n',
    ' 37 %, 50 s left  one whole and a half\n',
  ]);
});

test('no time estimate is shown at first, because early runs may be small', () => {
  const { lines, progress, at } = shown(1000);
  at.ms = 20_000;
  progress.add(1, 'a small run');
  at.ms = 40_000;
  progress.add(99, 'a large one');
  assert.deepEqual(lines, ['  0 %  a small run\n', ' 10 %, 6 min left  a large one\n']);
});

test('progress reports are throttled, and skipped ones are not computed', () => {
  const heard: number[] = [];
  let ms = 0;
  let asked = 0;
  const onProgress = throttled(
    200,
    (share) => heard.push(share),
    () => ms,
  );
  const half = stage(onProgress, 0.5, 1);
  for (; ms <= 400; ms += 50) {
    half(() => {
      asked += 1;
      return ms / 400;
    }, 'w');
  }
  assert.deepEqual(heard, [0.5, 0.75, 1]);
  assert.equal(asked, 3);
  ms += 200;
  onProgress(0.1, 'a share never falls');
  assert.equal(heard.at(-1), 1);
});
