import assert from 'node:assert/strict';
import { test } from 'node:test';

import { takeTurns } from '../../benchmarks/framework/runs.ts';
import type { Comparison } from '../../benchmarks/framework/summary.ts';
import { comparisonTable } from '../../benchmarks/framework/summary.ts';

function cellsOf(samples: Comparison['samples'], isCount = false): unknown {
  const sides = ['ours', 'Redis', 'NATS'];
  return comparisonTable('', sides, [{ name: 'work', unit: 'ms', samples, isCount }]).rows[0];
}

test('each run begins with another side, and each result stays with its side', async () => {
  const order: string[] = [];
  const results = await takeTurns(['a', 'b', 'c'], 3, (side, run) => {
    order.push(side);
    return `${side}${run}`;
  });
  assert.equal(order.join(''), 'abcbcacab');
  assert.deepEqual(results.map(String), ['a0,a1,a2', 'b0,b1,b2', 'c0,c1,c2']);
});

test('our median stands once, and each ratio compares the figures of one run', () => {
  const [ours, redis, nats] = [
    [700, 1_580, 910],
    [1_000, 2_000, 1_000],
    [700, 790, 1_820],
  ];
  assert.deepEqual(cellsOf([ours, redis, nats]), [
    'work',
    '910 ms',
    '1,000 ms',
    '0.79 (0.70–0.91)',
    '790 ms',
    '1.00 (0.50–2.00)',
    'tied',
  ]);
});

test('a row is lost to one peer in every run, or won against all peers in every run', () => {
  const resultBeside = (...peers: number[][]): unknown =>
    (cellsOf([[3, 3], ...peers]) as string[]).at(-1);
  assert.equal(resultBeside([2, 2], [4, 4]), 'lost');
  assert.equal(resultBeside([2, 4], [4, 2]), 'tied');
  assert.equal(resultBeside([4, 4], [4, 3]), 'tied');
  assert.equal(resultBeside([4, 4], [4, 5]), 'won');
  assert.equal(resultBeside([0, 0]), 'lost');
});

test('a figure without a ratio shows its own range', () => {
  const ours = [2, 2, 1.5, 9];
  assert.deepEqual(cellsOf([ours]), ['work', '2 ms (1.5–9)']);
  assert.deepEqual(cellsOf([ours, [0, 1, 1, 1]]), [
    'work',
    '2 ms (1.5–9)',
    '1 ms (0–1)',
    '',
    'lost',
  ]);
  assert.deepEqual(cellsOf([ours, [1, 1, 1, 1]], true), [
    'work',
    '2 ms (1.5–9)',
    '1 ms',
    '',
    'lost',
  ]);
});

test('a row says so if some of its runs failed, and its ratio leaves them out', () => {
  const samples = [
    [2, NaN, 4],
    [4, 1, 8],
  ];
  assert.deepEqual(cellsOf(samples), ['work (only 2 of the runs)', '3 ms', '4 ms', '0.50', 'won']);
});
