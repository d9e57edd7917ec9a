import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { BREAKS, unexplained } from './released-breaks.ts';

test('every break of the last release has an upgrade step', () => {
  const page = readFileSync('docs/run/upgrading.md', 'utf8').replace(/\s+/g, ' ');
  assert.deepEqual(
    BREAKS.map(({ step }) => step).filter((step) => !page.includes(step)),
    [],
  );
});

test('a break that is not listed is reported, and so is a listed one that has gone', () => {
  const breaks = [{ step: 'a step', uses: /^listed$/ }];
  assert.deepEqual(unexplained('uses', ['listed\ndetails', 'other'], breaks), ['other']);
  assert.deepEqual(unexplained('errors', ['listed'], breaks), ['listed']);
  assert.match(unexplained('uses', [], breaks).join(), /listed.* but nothing breaks so/);
});
