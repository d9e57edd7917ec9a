import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { programOf } from '../../testkit/released-program.ts';
import type { Series } from '../../sim/costs/cluster.ts';
import { SERIES } from '../../sim/costs/events.ts';
import type { Costs } from '../../sim/costs/play.ts';
import { medianOf, playSeries } from '../../sim/costs/play.ts';
import { growthOver, parseRecord, RECORD_FILE, recordText } from '../../sim/costs/record.ts';
import { slow } from '../support/slow.ts';

const join = (bytes: number, sends: number, ms: number): Costs =>
  new Map([['4 members: a join', { bytes, sends, ms }]]);

test('a cost may grow by a quarter and no more, and every event needs a record', () => {
  assert.deepEqual(growthOver(join(4_000, 40, 8), join(5_000, 50, 1)), []);
  assert.deepEqual(growthOver(join(4_000, 40, 8), join(5_001, 51, 11)), [
    '4 members: a join: 5,001 bytes, up from 4,000',
    '4 members: a join: 51 sends, up from 40',
    '4 members: a join: 11 ms, up from 8',
  ]);
  assert.deepEqual(growthOver(new Map(), join(1, 1, 1)), ['4 members: a join: not recorded']);
});

test('one unlucky seed does not move a cost', () => {
  const runs = [join(90_000, 40, 7.5), join(4_321, 900, 7), join(4_000, 41, 500)];
  assert.deepEqual(medianOf(runs), join(4_320, 41, 8));
});

test('a record is read back, also with a BOM and CRLF', () => {
  const costs = join(32_400_000, 4_000, 9);
  assert.deepEqual(parseRecord(`\uFEFF${recordText(costs).replaceAll('\n', '\r\n')}`), costs);
});

test('the record has every event at each size, and no other', () => {
  const events = Object.values(SERIES).flatMap(({ events, sizes, unit }) =>
    sizes.flatMap((size) => Object.keys(events).map((name) => `${size} ${unit}: ${name}`)),
  );
  assert.deepEqual([...parseRecord(readFileSync(RECORD_FILE, 'utf8')).keys()], events);
});

slow('the costs show members that probe more often, or that delay their writes', async () => {
  const series = SERIES['members'] as Series;
  const run = { size: 4, seed: 1, programs: [await programOf('today')] };
  const config = { ...series.config, probe: { intervalMs: 600 }, tables: { batchMs: 200 } };
  const grown = growthOver(
    await playSeries(series, run),
    await playSeries({ ...series, config }, run),
  ).join('\n');
  assert.match(grown, /30 idle seconds: \d+ sends/);
  assert.match(grown, /20 writes: [\d,.]+ ms/);
});
