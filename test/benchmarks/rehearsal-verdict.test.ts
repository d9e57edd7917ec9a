import assert from 'node:assert/strict';
import { test } from 'node:test';

import { calibration } from '../../benchmarks/rehearsal/calibration.ts';
import type { Fault, Result } from '../../benchmarks/rehearsal/tally.ts';
import { Tally } from '../../benchmarks/rehearsal/tally.ts';
import { regressions } from '../../benchmarks/rehearsal/verdict.ts';

type Counts = Partial<Record<Fault | `WARN_${string}`, number>>;

function result(calm: Counts = {}, deploy: Counts = {}): Result {
  const tallies = Object.entries({ calm, deploy }).map(([event, counts]) => {
    const tally = Object.assign(new Tally(event), { visits: 50 });
    for (const name of Object.entries(counts).flatMap(([key, count = 0]) =>
      Array<string>(count).fill(key),
    )) {
      if (name.startsWith('WARN_')) tally.warnings.push({ code: name, message: '' });
      else tally.note(name as Fault);
    }
    return tally;
  });
  return { side: '1.9', tallies };
}

function subjects(ours: Result, release: Result): string[] {
  return regressions(ours, release).map((line) => line.split(':')[0]!);
}

test('the verdict names the fault, its event, both counts and the limit', () => {
  assert.deepEqual(regressions(result({ 'overtaken save': 61 }), result({ 'overtaken save': 1 })), [
    'overtaken save (calm): 61, and 1 on 1.9. The limit is 6.',
    'overtaken save (all events): 61, and 1 on 1.9. The limit is 6.',
  ]);
});

test("a count passes up to twice the release's plus its allowance, and fails beyond", () => {
  const allowances: Record<Fault, number> & Counts = {
    'overtaken save': 4,
    'failed request': 4,
    'missed login': 2,
    'undone change': 2,
    'undone logout, beside a read': 2,
    'undone logout, beside a save': 2,
    'old setting': 2,
    'lost message': 2,
    'lost session': 0,
    crash: 0,
    WARN_MEMBER_BEHIND: 5,
    WARN_USAGE: 0,
  };
  for (const [name, allowance = 0] of Object.entries(allowances)) {
    for (const before of [0, 7]) {
      const passes = (count: number): boolean =>
        regressions(result({ [name]: count }), result({ [name]: before })).length === 0;
      const limit = 2 * before + allowance;
      assert.deepEqual([0, limit, limit + 1].map(passes), [true, true, false], name);
    }
  }
});

test('fewer faults of one kind, or in one event, do not excuse more elsewhere', () => {
  const release = result({ 'overtaken save': 100, WARN_JOINING: 20 });
  assert.deepEqual(
    subjects(result({ 'missed login': 3, WARN_LIMIT: 1 }, { 'overtaken save': 11 }), release),
    ['missed login (calm)', 'missed login (all events)', 'overtaken save (deploy)', 'WARN_LIMIT'],
  );
});

test('a few more faults in every event add up to a failure', () => {
  const few = { 'failed request': 3 };
  assert.deepEqual(subjects(result(few, few), result()), ['failed request (all events)']);
});

test('a warning may come in another event than on the release', () => {
  assert.deepEqual(regressions(result({ WARN_SEEDS: 1 }), result({}, { WARN_SEEDS: 1 })), []);
});

test('times, processor time and memory fail no run', () => {
  const ours = result();
  Object.assign(ours.tallies[1]!, {
    requestsMs: Array<number>(100).fill(9_000),
    stopsMs: [20_000],
    cpuMs: 1e6,
    peakBytes: 1e10,
  });
  assert.deepEqual(regressions(ours, result()), []);
});

test('a run fails if no visit got to its end, on either side', () => {
  const empty = result();
  for (const tally of empty.tallies) tally.visits = 0;
  assert.match(regressions(empty, result()).join(), /shows nothing/);
  assert.match(regressions(result(), empty).join(), /shows nothing/);
});

test('the calibration shows the largest difference among equal sides, and the allowance that it needs', () => {
  const { rows, notes } = calibration([
    result({ 'overtaken save': 3 }, { 'old setting': 4 }),
    result({ 'overtaken save': 10, 'old setting': 1 }, { 'old setting': 1 }),
    result({ 'overtaken save': 5, 'old setting': 3, WARN_MEMBER_BEHIND: 2 }, { 'old setting': 1 }),
  ]);
  const row = (name: string): unknown => rows.find(([subject]) => subject === name)?.slice(1);
  assert.deepEqual(row('overtaken save'), [7, '3 and 10, in calm', 4, 4, 'yes']);
  assert.deepEqual(row('old setting'), [3, '0 and 3, in calm', 3, 2, 'NO']);
  assert.deepEqual(row('WARN_MEMBER_BEHIND'), [2, '0 and 2, in all events', 2, 5, 'yes']);
  assert.deepEqual(row('crash'), [0, null, 0, 0, 'yes']);
  assert.match(notes?.at(-1) ?? '', /1 of 6 pairs fail/);
});
