import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ERROR_CODES } from '../../src/runtime/errors.ts';
import type { SourceFile } from '../support/repo/source-files.ts';
import { importsOf, readFiles } from '../support/repo/source-files.ts';
import {
  callsDate,
  checkCycles,
  checkDirections,
  checkDoors,
  checkErrorDocs,
  checkFolderCycles,
  checkLeftovers,
  checkPeerQuestions,
  checkSwitchedOff,
  GROUPS,
} from '../support/repo/tidy-rules.ts';

/* Checks that would otherwise fall to code review. */

const isWritten = (file: SourceFile): boolean => !file.path.startsWith('src/codec/generated/');
const sources = readFiles(['src'], ['.ts']).filter(isWritten);
const tests = readFiles(['test'], ['.ts']);
const written = [
  ...sources,
  ...tests,
  ...readFiles(
    ['examples', 'benchmarks', 'testkit', 'sim', 'scripts', 'docs'],
    ['.ts', '.js', '.md'],
  ),
  ...readFiles(
    ['README.md', 'CHANGELOG.md', 'CHANGELOG-1.md', 'CONTRIBUTING.md', 'SECURITY.md', 'test'],
    ['.md'],
  ),
  ...readFiles(['.oxlintrc.json', 'package.json', '.ci', '.github'], ['']),
];

test('the source files are found', () => {
  assert.ok(sources.length > 10 && tests.length > 5);
  assert.ok(sources.some((file) => file.path === 'src/runtime/errors.ts'));
});

test('imports follow the layers and go through index.ts', () => {
  assert.deepEqual(checkDirections(sources), []);
});

const ORDERED = [
  'memberlist',
  'cluster',
  'networkdb',
  'networkdb/copies',
  'networkdb/node',
  'networkdb/replication',
  ...GROUPS,
];

for (const layer of ORDERED.map((name) => `src/${name}`)) {
  test(`the folders of ${layer} import each other in one direction`, () => {
    assert.deepEqual(checkFolderCycles(sources, layer), []);
  });
}

test('spreading writes does not depend on flushing them', () => {
  const root = 'src/networkdb/replication';
  const imports = sources
    .filter(({ path }) => path.startsWith(`${root}/spread/`))
    .flatMap(importsOf);
  assert.ok(imports.length > 0);
  assert.deepEqual(
    imports.filter(({ to }) => to.startsWith(`${root}/flush/`)),
    [],
  );
});

test('replication, copies and the rules for Go are reached only through their index.ts', () => {
  assert.deepEqual(checkDoors(sources), []);
});

test('only one file reads feature bits, and only the folders named go ask about Go', () => {
  assert.deepEqual(checkPeerQuestions(sources), []);
});

test('there are no import cycles', () => {
  assert.deepEqual(checkCycles(sources), []);
  assert.deepEqual(checkCycles(readFiles(['sim'], ['.ts'])), []);
});

test('only the adapters construct a Date', () => {
  const adapters = /^src\/(runtime\/node\/|add-ons\/agent\/ports\.ts$)/;
  const callers = sources.filter(callsDate).map(({ path }) => path);
  assert.ok(callers.length > 0);
  assert.deepEqual(
    callers.filter((path) => !adapters.test(path)),
    [],
  );
});

test('every error code is documented, and nothing else is', () => {
  const [doc] = readFiles(['docs/reference/errors.md'], ['.md']);
  assert.ok(doc !== undefined);
  assert.deepEqual(checkErrorDocs(ERROR_CODES, doc), []);
});

test('there are no to-do markers or machine-specific paths', () => {
  assert.deepEqual(checkLeftovers(written), []);
});

test('no test is skipped or marked only', () => {
  assert.deepEqual(checkSwitchedOff(tests), []);
});
