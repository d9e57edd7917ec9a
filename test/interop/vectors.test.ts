import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { slow } from '../support/slow.ts';
import { compare } from './recorded/check.ts';
import { CHECKS, reportOn } from './recorded/report.ts';

/*
 * Encodes and decodes bytes recorded from the Go programs. `npm run test:vectors` prints the counts.
 */

for (const [file, check] of Object.entries(CHECKS)) {
  slow(`every vector of ${file} is equal, or differs as listed`, () => {
    const { checked, unexplained, stale } = reportOn(file, check());
    assert.ok(checked > 5);
    assert.deepEqual(unexplained, []);
    assert.deepEqual(stale, []);
  });
}

test('every recording has a check, except the scenarios, which have their own test', () => {
  const recorded = readdirSync(join('test', 'interop', 'vectors')).filter((name) =>
    name.endsWith('.json'),
  );
  const checked = [...Object.keys(CHECKS), 'networkdb-scenarios.json'];
  assert.deepEqual(recorded.sort(), checked.sort());
});

test('unlisted differences and stale list entries are both detected', () => {
  const differs = compare('a', (comparison) => comparison.equal('x', () => 1, 2));
  assert.equal(reportOn('none.json', [differs]).unexplained.length, 1);
  const accepts = compare('b', (comparison) => comparison.refused('x', () => 1));
  assert.equal(accepts.problems.length, 1);
  const isEqual = compare('c', (comparison) => comparison.equal('x', () => [1], [1]));
  assert.deepEqual(isEqual.problems, []);
  const { stale } = reportOn('memberlist-decrypt.json', []);
  assert.ok(stale.length > 0);
});
