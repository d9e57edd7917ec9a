import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  GUARANTEES,
  PAGES,
  readStatements,
  readTaggedTests,
  statementsOf,
  taggedTestsOf,
  testsOf,
  unshown,
} from '../runner/promises.ts';
import { readFiles } from '../support/repo/source-files.ts';

/*
 * Each statement of a guarantee, claim or saving has tests that show it, and `npm test` fails unless it has run one for
 * each guarantee. The statements must cover the manual's guarantees.
 */

const tests = readTaggedTests();

test('every statement has a tag of its own and a test, and every tag of a test a statement', () => {
  for (const page of PAGES) assert.notDeepEqual(readStatements(page), [], page);
  const stated = PAGES.flatMap(readStatements).map(({ tag }) => tag);
  const shown = new Set(tests.flatMap(({ tags }) => tags));
  assert.deepEqual(stated.sort(), [...shown].sort());
});

test('every item of the lists of guarantees and claims has a tag', () => {
  for (const { text } of readFiles([GUARANTEES, 'test/security.md'], ['.md']))
    assert.equal(statementsOf(text).length, text.match(/^- /gm)?.length);
});

// A run with the slow tests would not notice that plain `npm test` fails.
test('no guarantee cites only slow tests', () => {
  const onlySlow = readStatements(GUARANTEES).filter((statement) =>
    testsOf(statement, tests).every(({ isSlow }) => isSlow),
  );
  assert.deepEqual(onlySlow, []);
});

/** Returns the text under each second-level heading of a page. */
function sectionsOf(path: string): Map<string, string> {
  const sections = (readFiles([path], ['.md'])[0]?.text ?? '').split(/^## /m).slice(1);
  return new Map(sections.map((section) => [section.slice(0, section.indexOf('\n')), section]));
}

/** Returns the bold words with which each item of a list begins. An item without them is returned whole, so that it matches no row. */
function titlesOf(section = ''): string[] {
  const unwrapped = section.replaceAll(/\n +(?![ -])/g, ' ');
  const items = unwrapped.match(/(?<=^(?:-|\d+\.) +)\S.*/gm) ?? [];
  return items.map((item) => /^\*\*(.+?)\.?\*\*/.exec(item)?.[1] ?? item);
}

const index = sectionsOf(GUARANTEES);
const EXCEPTIONS = new Map([
  ['Rare cases', 'docs/reference/failures.md'],
  ['Known defects', 'docs/reference/guarantees.md'],
  ['Limits of the design', 'docs/reference/guarantees.md'],
]);

test('each promise of the manual has rows in the index of tests', () => {
  const promises = titlesOf(sectionsOf('docs/reference/guarantees.md').get('Promises'));
  assert.deepEqual([...promises, ...EXCEPTIONS.keys()], [...index.keys()]);
  for (const promise of promises)
    assert.ok(statementsOf(index.get(promise) ?? '').length > 0, `${promise} has no rows`);
});

test('each claim of the page on security has rows in its index of tests', () => {
  const claims = titlesOf(sectionsOf('SECURITY.md').get('What is protected'));
  const sections = sectionsOf('test/security.md');
  assert.deepEqual([...claims, 'Beside Go'], [...sections.keys()]);
  for (const [claim, text] of sections)
    assert.ok(statementsOf(text).length > 0, `${claim} has no rows`);
});

test('the manual and the index of tests list the same rare cases, known defects and limits', () => {
  for (const [heading, page] of EXCEPTIONS) {
    const rows = statementsOf(index.get(heading) ?? '').map(({ text }) => `- ${text}`);
    assert.deepEqual(titlesOf(sectionsOf(page).get(heading)), titlesOf(rows.join('\n')));
  }
});

test('a statement whose tests were all skipped is found', () => {
  const statements = statementsOf('- `a-1` Kept.\n- `a-2` Left\n  out.\n');
  const source = "// @shows a-1\ntest(`set() of ${n} keys`);\n// @shows a-1 a-2\nslow(\n  'b');";
  const left = unshown(statements, taggedTestsOf('x', source), ['set() of 3 keys', 'b and more']);
  assert.deepEqual(left, [{ tag: 'a-2', text: 'Left out.' }]);
});
