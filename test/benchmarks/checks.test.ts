// Runs each single-process benchmark at a tiny size. A benchmark must reject wrong results, so
// every measured function is sabotaged once.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { AnyBench, Subject } from '../../benchmarks/framework/bench.ts';
import { CODEC_BENCHES, TABLE_BENCHES } from '../../benchmarks/benches.ts';
import { compareReports } from '../../benchmarks/framework/compare.ts';
import type { BenchReport } from '../../benchmarks/framework/report.ts';
import {
  failuresText,
  growthTable,
  rowsTable,
  targetsTable,
} from '../../benchmarks/framework/report.ts';
import { growthOf, resultOf } from '../../benchmarks/framework/results.ts';
import type { Row } from '../../benchmarks/rows.ts';
import { ROWS } from '../../benchmarks/rows.ts';
import { slow } from '../support/slow.ts';

const TINY = { size: 12, budgetMs: 1 };

/** These functions return nothing, so they are sabotaged by skipping the call. */
const SILENT = ['create', 'take'];

function damaged(name: string, run: Subject[string]): Subject[string] {
  if (SILENT.includes(name)) return () => undefined;
  return (...args) => {
    const result = run(...args);
    if (result instanceof Uint8Array) {
      const bytes = result.slice();
      bytes[bytes.length - 1] = (bytes.at(-1) ?? 0) ^ 1;
      return bytes;
    }
    const [field = '', value] = Object.entries(result as object).at(-1) ?? [];
    return { ...(result as object), [field]: Array.isArray(value) ? value.slice(1) : 'damaged' };
  };
}

const play = async (bench: AnyBench, subject: Subject) => bench.play(subject, TINY);

slow('every single-process benchmark reports figures for all its rows', async () => {
  for (const bench of [...CODEC_BENCHES, ...TABLE_BENCHES]) {
    const figures = await play(bench, bench.subject);
    for (const row of ROWS.filter((each) => each.bench === bench.name)) {
      const value = figures[row.figure];
      assert.ok(typeof value === 'number' && Number.isFinite(value), row.name);
    }
  }
});

slow('a benchmark fails if its function returns a wrong result', async () => {
  let damages = 0;
  for (const bench of [...CODEC_BENCHES, ...TABLE_BENCHES]) {
    for (const [name, run] of Object.entries(bench.subject)) {
      const subject = { ...bench.subject, [name]: damaged(name, run) };
      await assert.rejects(play(bench, subject), Error, `${bench.name} ${name}`);
      damages += 1;
    }
  }
  assert.ok(damages >= 15, `${damages}`);
});

const ROW: Row = {
  name: 'sync of 10',
  bench: 'sync',
  size: 10,
  figure: 'ms',
  unit: 'ms',
  target: 0.5,
};

/** An empty report. */
const REPORT: BenchReport = {
  command: 'npm run bench',
  date: '2026-01-01',
  commit: 'a',
  node: '20',
  cpu: 'x',
  load: [0, 2],
  peer: null,
  sides: ['networkdb', 'Go'],
  rows: [],
  growth: [],
  failures: [],
};

test("a row shows each side's median and the median ratio, and growth is the slope between sizes", () => {
  const runs = [
    [{ ms: 2 }, { ms: 10 }],
    [{ ms: 9 }, { ms: 10 }],
    [{ ms: 30 }, { ms: 100 }],
    [{ ms: 3 }, {}],
  ];
  const result = resultOf(ROW, runs);
  assert.deepEqual([result.ours, result.peer, result.ratio], [6, 10, 0.3]);
  assert.equal(result.isMet, true);
  assert.equal(resultOf({ ...ROW, target: 0.25 }, runs).isMet, false);
  assert.equal(resultOf(ROW, [[{ ms: 2 }]]).isMet, null);
  const limited = resultOf({ ...ROW, target: null, limit: 5 }, [[{ ms: 6 }]]);
  assert.equal(limited.isMet, false);
  const large = { ...ROW, name: 'sync of 1000', size: 1000 };
  const results = [result, resultOf(large, [[{ ms: 600 }, { ms: 10 }]])];
  const [growth] = growthOf(results);
  assert.ok(growth?.ours !== null && growth !== undefined && Math.abs(growth.ours - 1) < 1e-9);
  const report = { ...REPORT, rows: results, growth: growthOf(results) };
  assert.deepEqual(rowsTable(report).rows[0], [
    'sync of 10 (only 3 of the runs)',
    '6 ms',
    '10 ms',
    '0.30 (0.20–0.90)',
    'won',
  ]);
  assert.deepEqual(targetsTable(report).rows[0]?.slice(1), [
    '6 ms (2–30)',
    '10 ms (10–100)',
    0.5,
    'yes',
  ]);
  assert.equal(growthTable(report).rows.length, 1);
  assert.match(compareReports(report, { ...report, commit: 'b' }), /sync of 1000 .*\| 1 +\|/);
});

test('a failed run is reported, and the row misses its target if our side failed', () => {
  const report: BenchReport = {
    ...REPORT,
    peer: 'go1',
    rows: [
      resultOf(ROW, [[{ ms: 1 }, {}]]),
      resultOf(ROW, [
        [{}, { ms: 10 }],
        [{ ms: 1 }, { ms: 10 }],
      ]),
    ],
    failures: [{ side: 'go', bench: 'sync', size: 10, reason: 'never came: all\nafter 3 min' }],
  };
  assert.deepEqual(
    targetsTable(report).rows.map((cells) => cells.at(-1)),
    ['', 'NO'],
  );
  assert.equal(failuresText(report), 'failed: sync:10, go: never came: all\n  after 3 min\n');
  assert.equal(failuresText({ ...report, failures: [] }), '');
});
