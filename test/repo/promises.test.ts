import assert from 'node:assert/strict';
import { test } from 'node:test';

import { readFiles } from '../support/repo/source-files.ts';

/*
 * Each documented guarantee links to the tests that show it. A link's title is the test's name, which must exist.
 */

const docs = readFiles(['docs/guarantees.md', 'SECURITY.md'], ['.md']);
const tests = new Map(readFiles(['test'], ['.test.ts']).map((file) => [file.path, file.text]));

interface Promised {
  readonly row: string;
  readonly shownBy: readonly { readonly file: string; readonly name: string }[];
}

/** Rows of the tables with a column "shown by", with the tests they name. */
function promisesOf(text: string): Promised[] {
  const tables = text.split('\n\n').filter((part) => /^\|.*\| shown by +\|\n/.test(part));
  const rows = tables.flatMap((table) => table.trimEnd().split('\n').slice(2));
  return rows.map((row) => {
    const named = row.matchAll(/\[test\]\((?:\.\.\/)?test\/(\S+) ['"](.+?)['"]\)/g);
    return { row, shownBy: [...named].map(([, file = '', name = '']) => ({ file, name })) };
  });
}

/** Whether the source has a test of this name. An ellipsis stands for a placeholder in a template. */
function hasTest(source: string, name: string): boolean {
  return (
    source.includes(`'${name}'`) || source.replace(/\$\{[^}]+\}/g, '…').includes(`\`${name}\``)
  );
}

test('every promise and every claim names tests that exist', () => {
  assert.equal(docs.length, 2);
  for (const doc of docs) {
    const promises = promisesOf(doc.text);
    assert.ok(promises.length > 0);
    for (const { row, shownBy } of promises) {
      assert.ok(shownBy.length > 0, row);
      for (const { file, name } of shownBy) {
        assert.ok(hasTest(tests.get(`test/${file}`) ?? '', name), `${file}: ${name}`);
      }
    }
  }
});

test('a promise without a test, or with one that is gone, is found', () => {
  const found = promisesOf(
    '| promise | shown by |\n| --- | --- |\n| a | b |\n| a | [test](test/x.test.ts "y"), [test](../test/z.test.ts "w") |\n\n| need | use |\n| --- | --- |\n| a | b |',
  );
  assert.deepEqual(
    found.map(({ shownBy }) => shownBy),
    [
      [],
      [
        { file: 'x.test.ts', name: 'y' },
        { file: 'z.test.ts', name: 'w' },
      ],
    ],
  );
});
