import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { ENOUGH_RUNS } from '../../../sim/campaign/exercised.ts';
import { Ledger } from '../../../sim/campaign/large/ledger.ts';
import { exceededBy, THRESHOLDS } from '../../../sim/campaign/large/thresholds.ts';
import { planOf } from '../../../sim/campaign/run/plan.ts';

test('each listed threshold has the value of its constant in the source', () => {
  const source = readdirSync('src/networkdb', { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .map((path) => readFileSync(join('src/networkdb', path), 'utf8'))
    .join('')
    .replace(/(?<=\d)_/g, '');
  assert.deepEqual(
    THRESHOLDS.filter(([, above, constant]) => !source.includes(`const ${constant} = ${above};`)),
    [],
  );
});

test('the seeds of a release lie beyond every threshold', () => {
  const exceeded = Array.from({ length: ENOUGH_RUNS }, (_, at) => {
    const { large, nodes } = planOf(at + 101).settings;
    return large === undefined ? [] : exceededBy({ ...large, members: nodes });
  });
  assert.deepEqual(new Set(exceeded.flat()), new Set(THRESHOLDS.map(([, , name]) => name)));
});

test('the ledger finds a lost entry, an old version and an undone delete, and accepts later writes', () => {
  const ledger = new Ledger();
  const holding = (value: string): Map<string, string> => new Map([['key-0', value]]);
  const created = ledger.create();
  const updated = ledger.change(holding('1'), 0, false);
  assert.deepEqual(ledger.lacking(new Map(), [created]), [created]);
  assert.deepEqual(ledger.lacking(holding('1'), [created, updated]), [updated]);
  const deleted = ledger.change(holding('2'), 0, true);
  assert.deepEqual(ledger.lacking(holding('2'), [created, updated, deleted]), [deleted]);
  assert.deepEqual(ledger.lacking(new Map(), [created, updated, deleted]), []);
});
