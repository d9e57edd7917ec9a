// The statistics of the benchmark beside Go, with made-up samples.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Span, Usage } from '../../benchmarks/core/idle.ts';
import { IdleCycle } from '../../benchmarks/core/idle.ts';
import { estimateOf, MIN_ROUNDS } from '../../benchmarks/core/noise.ts';
import { summaryOf, tableOf } from '../../benchmarks/core/table.ts';
import type { Figures } from '../../benchmarks/framework/bench.ts';

const PLAN = { jobs: ['stop'], size: 100, processes: 2, entries: 1, writesPerSecond: 1 } as const;
const SIDES = ['networkdb', 'Go'];

/** A run in which the rounds of a stop took these CPU times. */
function run(...rounds: number[]): Figures {
  const { low, middle, high } = estimateOf(rounds);
  return { removals: 0, 'stop cpuMs': middle, 'stop cpuMs low': low, 'stop cpuMs high': high };
}

/** Ours, Go's, the ratio, the result, the ratio's interval, and the aim. */
function cellsOf(ours: readonly Figures[], go: readonly Figures[]): unknown[] {
  const { rows } = tableOf(PLAN, SIDES, [ours, go]);
  return rows.find(([name]) => String(name).startsWith('a stop: CPU time'))!.slice(1);
}

const GO = run(380, 390, 400, 410, 420);

test('the interval leaves out as many rounds at each end as a confidence of 90 % allows', () => {
  const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => count - at);
  assert.deepEqual(estimateOf(upTo(MIN_ROUNDS - 1)), { low: NaN, middle: 2.5, high: NaN });
  assert.deepEqual(estimateOf(upTo(MIN_ROUNDS)), { low: 1, middle: 3, high: 5 });
  assert.deepEqual(estimateOf(upTo(7)), { low: 1, middle: 4, high: 7 });
  assert.deepEqual(estimateOf(upTo(8)), { low: 2, middle: 4.5, high: 7 });
  assert.deepEqual(estimateOf(upTo(11)), { low: 3, middle: 6, high: 9 });
  assert.deepEqual(estimateOf(upTo(20)), { low: 6, middle: 10.5, high: 15 });
});

test('a cost that is negative or scattered is too noisy on either side, and meets no aim', () => {
  for (const noisy of [
    run(-130, -120, -110, -100, -90),
    run(-50, 100, 110, 120, 130),
    run(500, 900, 2_200, 2_600, 3_000),
  ]) {
    assert.deepEqual(cellsOf([noisy], [GO]), ['too noisy', '400 ms', '', 'too noisy', '', '']);
    assert.deepEqual(cellsOf([GO], [noisy]), ['400 ms', 'too noisy', '', 'too noisy', '', '']);
    const [summary] = summaryOf(PLAN, SIDES, [[noisy], [GO]]).rows;
    assert.deepEqual(summary?.slice(3, 5), ['too noisy', 'too noisy']);
  }
});

test('a count that the noise has made negative shows as zero', () => {
  const figures = { 'stop dials': -0.7, 'stop dials low': -2, 'stop dials high': 1 };
  const { rows } = tableOf(PLAN, SIDES, [[figures], [figures]]);
  const row = rows.find(([name]) => name === 'a stop: connections');
  assert.deepEqual(row?.slice(1, 5), ['0', '0', '', 'tied']);
});

test('a cost is won or lost only beyond the noise, and so is an aim', () => {
  const resultOf = (ours: Figures): unknown[] => cellsOf([ours], [GO]).slice(2);
  assert.deepEqual(resultOf(run(180, 190, 200, 210, 220)), [
    '0.50',
    'won',
    '0.43–0.58',
    '0.8: met',
  ]);
  assert.deepEqual(resultOf(run(250, 280, 300, 350, 390)), [
    '0.75',
    'tied',
    '0.60–1.03',
    '0.8: within the noise',
  ]);
  assert.deepEqual(resultOf(run(500, 550, 600, 650, 700)), [
    '1.50',
    'lost',
    '1.19–1.84',
    '0.8: missed',
  ]);
});

test('one disturbed round of eight, or one noisy run of two, spoils no result', () => {
  const disturbed = run(-900, 180, 190, 200, 200, 210, 220, 5_000);
  assert.deepEqual(cellsOf([disturbed], [GO]).slice(2, 4), ['0.50', 'won']);
  const noisy = run(-900, -800, 0, 800, 900);
  assert.deepEqual(cellsOf([disturbed, noisy], [GO, GO]).slice(2, 4), ['0.50', 'won']);
  assert.equal(cellsOf([disturbed, noisy], [noisy, GO])[3], 'too noisy');
});

test("an event's cost has neither the idle cluster's waves nor the drift of the machine", () => {
  const CYCLE_MS = 30_000;
  // The idle cluster takes 100 ms a second, and 600 ms more in the second after each start of a cycle.
  const idleAt = (ms: number): number =>
    0.1 * ms + 600 * Math.floor(ms / CYCLE_MS) + 0.6 * Math.min(1_000, ms % CYCLE_MS);
  const usageAt = (ms: number, more = 0): Usage => ({
    ms,
    cpuMs: idleAt(ms) + more,
    bytes: 0,
    dials: 0,
  });
  const samples = Array.from({ length: 301 }, (_, at) => usageAt(100 * at));
  const idle = new IdleCycle(samples, CYCLE_MS);
  const spanOf = (from: number, more: number): Span => [usageAt(from), usageAt(from + 4_000, more)];
  // Later the machine is quicker, and ever more so. Without the quiet spans, the event's 150 ms would be -50.
  const quiet = [spanOf(40_000, 900), spanOf(54_000, -160), spanOf(62_000, -240)];
  assert.equal(Math.round(idle.costOf(spanOf(58_000, 150 - 200), quiet, 'cpuMs')), 150);
  assert.throws(() => idle.costOf(spanOf(70_000, 0), quiet, 'cpuMs'), /lacks a quiet span/);
});
