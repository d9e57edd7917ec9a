import assert from 'node:assert/strict';
import { test } from 'node:test';

import { promisesOf, readGuarantees, unshown } from '../runner/promises.ts';
import { readFiles } from '../support/repo/source-files.ts';

/*
 * Each statement of a guarantee, claim or saving cites the tests that show it, as `<abbr title="name">file</abbr>`. They must exist,
 * and `npm test` fails unless it has run one for each row of test/guarantees.md. That index must cover the manual's guarantees.
 */

const docs = readFiles(
  ['test/guarantees.md', 'docs/internals/algorithms.md', 'test/security.md'],
  ['.md'],
);
const tests = readFiles(['test'], ['.test.ts']);
const SLOW_TEST = /\b(?:slow|fullOnly)\(\s*(['"])(.+?)\1,/g;

/** Whether the source has a test of this name. An ellipsis stands for a placeholder in a template. */
function hasTest(source: string, name: string): boolean {
  return (
    source.includes(`'${name}'`) ||
    source.includes(`"${name}"`) ||
    source.replace(/\$\{[^}]+\}/g, '…').includes(`\`${name}\``)
  );
}

test('every promise and every claim names tests that exist', () => {
  assert.equal(docs.length, 3);
  for (const doc of docs) {
    const promises = promisesOf(doc.text);
    assert.ok(promises.length > 0);
    for (const { row, shownBy } of promises) {
      assert.ok(shownBy.length > 0, row);
      for (const { file, name } of shownBy) {
        const candidates = tests.filter(({ path }) => path.endsWith(`/${file}.test.ts`));
        assert.ok(
          candidates.some(({ text }) => hasTest(text, name)),
          `${file}: ${name}`,
        );
      }
    }
  }
});

// The run for a change includes the slow tests, so it would not notice that plain `npm test` fails.
test('no guarantee cites only slow tests', () => {
  const declared = tests.flatMap(({ text }) => [...text.matchAll(SLOW_TEST)]);
  const slowNames = new Set(declared.map(([, , name]) => name));
  const rows = readGuarantees().filter(({ shownBy }) =>
    shownBy.every(({ name }) => slowNames.has(name)),
  );
  assert.deepEqual(rows, []);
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

const index = sectionsOf('test/guarantees.md');
const EXCEPTIONS = new Map([
  ['Rare cases', 'docs/reference/failures.md'],
  ['Known defects', 'docs/reference/guarantees.md'],
  ['Limits of the design', 'docs/reference/guarantees.md'],
]);

test('each promise of the manual has rows in the index of tests', () => {
  const promises = titlesOf(sectionsOf('docs/reference/guarantees.md').get('Promises'));
  assert.deepEqual([...promises, ...EXCEPTIONS.keys()], [...index.keys()]);
  for (const promise of promises)
    assert.ok(promisesOf(index.get(promise) ?? '').length > 0, `${promise} has no rows`);
});

test('each claim of the page on security has rows in its index of tests', () => {
  const claims = titlesOf(sectionsOf('SECURITY.md').get('What is protected'));
  const sections = sectionsOf('test/security.md');
  assert.deepEqual([...claims, 'Beside Go'], [...sections.keys()]);
  for (const [claim, text] of sections)
    assert.ok(promisesOf(text).length > 0, `${claim} has no rows`);
});

test('the manual and the index of tests list the same rare cases, known defects and limits', () => {
  for (const [heading, page] of EXCEPTIONS) {
    const rows = promisesOf(index.get(heading) ?? '').map(({ row }) => row.replace('|', '-'));
    assert.deepEqual(titlesOf(sectionsOf(page).get(heading)), titlesOf(rows.join('\n')));
  }
});

test('a promise without a test, or with one that is gone, is found', () => {
  const found = promisesOf(
    '| promise | shown by |\n| --- | --- |\n| a | b |\n| a | <abbr title="y">x</abbr>, <abbr title="w">z</abbr> |\n\n| need | use |\n| --- | --- |\n| a | b |',
  );
  assert.deepEqual(
    found.map(({ shownBy }) => shownBy),
    [
      [],
      [
        { file: 'x', name: 'y' },
        { file: 'z', name: 'w' },
      ],
    ],
  );
});

test('a promise whose tests were all skipped is found', () => {
  const promises = promisesOf(
    '| promise | shown by |\n| --- | --- |\n| Kept. | <abbr title="a">x</abbr>, <abbr title="set() of … keys">x</abbr> |\n| Skipped. | <abbr title="b">x</abbr> |',
  );
  assert.deepEqual(unshown(promises, ['set() of 3 keys', 'b and more']), ['Skipped.']);
});
