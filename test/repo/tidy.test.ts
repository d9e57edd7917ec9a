import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ERROR_CODES } from '../../src/runtime/errors.ts';
import type { SourceFile } from '../support/repo/source-files.ts';
import { importsOf, readFiles } from '../support/repo/source-files.ts';
import {
  checkAmbient,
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

/*
 * Checks that would otherwise fall to code review. Each rule is tested twice: the project must pass it,
 * and a broken sample must fail it.
 */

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

function sample(path: string, ...lines: string[]): SourceFile {
  return { path, text: lines.join('\n') };
}

test('the source files are found', () => {
  assert.ok(sources.length > 10 && tests.length > 5);
  assert.ok(sources.some((file) => file.path === 'src/runtime/errors.ts'));
});

test('imports follow the layers and go through index.ts', () => {
  assert.deepEqual(checkDirections(sources), []);
});

test('an import that breaks the layers or bypasses index.ts is found', () => {
  const broken: [string, string][] = [
    ['src/runtime/a.ts', "import { x } from '../codec/index.ts';"],
    ['src/codec/a.ts', "import { x } from '../runtime/index.ts';"],
    ['src/codec/a.ts', "import { x } from '../runtime/random.ts';"],
    ['src/codec/a.ts', "export * from '../memberlist/index.ts';"],
    ['src/memberlist/a.ts', "import { x } from '../codec/label.ts';"],
    ['src/memberlist/a.ts', "import type { X } from '../networkdb/index.ts';"],
    ['src/memberlist/a.ts', "type X = import('../networkdb/index.ts').X;"],
    ['src/memberlist/a.ts', "import type { X } from '../cluster/index.ts';"],
    ['src/cluster/a.ts', "import { x } from '../memberlist/probe/probe.ts';"],
    ['src/networkdb/a.ts', "const x = await import('../simulator/index.ts');"],
    ['src/networkdb/a.ts', "import { x } from '../runtime/node/clock.ts';"],
    ['src/networkdb/a.ts', "import { x } from '../index.ts';"],
    ['src/networkdb/a.ts', "import { x } from '../../test/support/x.ts';"],
    ['src/coordination/discovery/a.ts', "import { x } from '../../networkdb/index.ts';"],
    ['src/simulator/a.ts', "import { x } from '../runtime/node/index.ts';"],
    ['src/runtime/index.ts', "export * from './node/index.ts';"],
    ['src/tools/diagnostics/a.ts', "import { x } from '../cli/run.ts';"],
    ['src/add-ons/cron/a.ts', "import { x } from '../../drivers/keyv/index.ts';"],
    ['src/drivers/keyv/a.ts', "import { x } from '../../memberlist/index.ts';"],
    ['src/index.ts', "export { x } from './add-ons/cron/index.ts';"],
    ['src/novel/a.ts', "import { x } from '../runtime/index.ts';"],
  ];
  for (const [path, line] of broken) {
    assert.equal(checkDirections([sample(path, line)]).length, 1, `${path}: ${line}`);
  }
});

test('the imports that the layers allow are not findings', () => {
  const fine: [string, string][] = [
    ['src/codec/a.ts', "import { CodecError } from '../runtime/errors.ts';"],
    ['src/codec/a.ts', "import type { Entropy } from '../runtime/random.ts';"],
    ['src/codec/a.ts', "import { x } from './generated/schema.js';"],
    ['src/memberlist/a.ts', "import { x } from '../codec/index.ts';"],
    ['src/networkdb/networkdb.ts', "import { x } from '../runtime/node/index.ts';"],
    ['src/runtime/node/clock.ts', "import type { Clock } from '../clock.ts';"],
    ['src/tools/cli/main.ts', "import { x } from '../../simulator/index.ts';"],
    ['src/index.ts', "export { x } from './networkdb/index.ts';"],
    ['src/index.ts', "import { Reader } from 'protobufjs/minimal.js';"],
    ['src/codec/a.ts', "// import { x } from '../networkdb/index.ts';"],
  ];
  for (const [path, line] of fine) assert.deepEqual(checkDirections([sample(path, line)]), []);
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

test('two folders that import each other are found, even if no two files do', () => {
  const files = [
    sample('src/a/x/one.ts', "import { two } from '../y/two.ts';"),
    sample('src/a/y/three.ts', "import type { Four } from '../x/four.ts';"),
  ];
  assert.equal(checkFolderCycles(files, 'src/a').length, 1);
  assert.deepEqual(checkFolderCycles(files.slice(1), 'src/a'), []);
});

test('replication, copies and the rules for Go are reached only through their index.ts', () => {
  assert.deepEqual(checkDoors(sources), []);
});

test('an import that gets past such a door is found', () => {
  const count = (path: string, to: string): number =>
    checkDoors([sample(`src/networkdb/${path}`, `import type { X } from '${to}';`)]).length;
  assert.equal(count('tables/a.ts', '../replication/flush/flush.ts'), 1);
  assert.equal(count('replication/a.ts', '../go/rules.ts'), 1);
  assert.equal(count('tables/a.ts', '../replication/index.ts'), 0);
  assert.equal(count('replication/a.ts', './flush/flush.ts'), 0);
});

test('only one file reads feature bits, and only the folders named go ask about Go', () => {
  assert.deepEqual(checkPeerQuestions(sources), []);
});

test('such a question is found elsewhere', () => {
  const kinds = 'networkdb/replica/peers/kinds.ts';
  const broken: [string, string, string][] = [
    ['tools/a.ts', kinds, 'const isNew = (record.features & 64) !== 0;'],
    ['networkdb/a.ts', kinds, 'const isNew = ((nodes.get(it)?.features ?? 0) & BIT) !== 0;'],
    ['networkdb/replication/a.ts', 'networkdb/go/a.ts', 'const skips = isGo(state, peer);'],
    ...[
      "const isGo = config.wire === 'memberlist';",
      "const hasSums = this.#context.wire.name !== 'protobuf';",
      'const hasNacks = (peer.versions[1] ?? 0) >= 4;',
      'const hasPorts = config.protocolVersion > 1;',
    ].map((line): [string, string, string] => ['memberlist/a.ts', 'memberlist/go/a.ts', line]),
  ];
  for (const [path, home, line] of broken) {
    assert.equal(checkPeerQuestions([sample(`src/${path}`, line)]).length, 1, line);
    assert.deepEqual(checkPeerQuestions([sample(`src/${home}`, line)]), []);
  }
});

test('there are no import cycles', () => {
  assert.deepEqual(checkCycles(sources), []);
  assert.deepEqual(checkCycles(readFiles(['sim'], ['.ts'])), []);
});

test('an import cycle is found, even through a type import', () => {
  const circle = [
    sample('src/a/one.ts', "import { two } from './two.ts';"),
    sample('src/a/two.ts', "import type { Three } from './three.ts';"),
    sample('src/a/three.ts', "export { one } from './one.ts';"),
  ];
  assert.equal(checkCycles(circle).length, 1);
  assert.deepEqual(checkCycles(circle.slice(0, 2)), []);
});

test('protocol code uses no ambient time, randomness, sockets or process', () => {
  assert.deepEqual(checkAmbient(sources), []);
});

test('an ambient call or module is found, and only in protocol code', () => {
  const broken = [
    'const now = Date.now();',
    'const now = new Date();',
    'const dice = Math.random();',
    'setTimeout(() => undefined, 1);',
    'globalThis.setTimeout(() => undefined, 1);',
    "console.log('hello');",
    'const name = process.env.NAME;',
    'const now = performance.now();',
    "import { createSocket } from 'node:dgram';",
    "import { randomBytes } from 'node:crypto';",
    "import { Buffer } from 'node:buffer';",
    "const fs = await import('node:fs');",
  ];
  for (const line of broken) {
    assert.equal(checkAmbient([sample('src/memberlist/a.ts', line)]).length, 1, line);
    assert.deepEqual(checkAmbient([sample('src/runtime/node/a.ts', line)]), []);
  }
  const fine = [
    "import { EventEmitter } from 'node:events';",
    "import type { Socket } from 'node:net';",
    '// Date.now() would be ambient',
    "const text = 'process.exit()';",
    'clock.setTimeout(5);',
  ];
  for (const line of fine)
    assert.deepEqual(checkAmbient([sample('src/memberlist/a.ts', line)]), []);
});

test('every error code is documented, and nothing else is', () => {
  const [doc] = readFiles(['docs/reference/errors.md'], ['.md']);
  assert.ok(doc !== undefined);
  assert.deepEqual(checkErrorDocs(ERROR_CODES, doc), []);
});

test('a missing, unknown, duplicate or incomplete error entry is found', () => {
  const full = (code: string): string => `| \`${code}\` | now | no |`;
  const check = (...lines: string[]): string[] =>
    checkErrorDocs(['ERR_A'], sample('doc', ...lines));
  assert.deepEqual(check('# Errors', '', full('ERR_A')), []);
  assert.equal(check('# Errors').length, 1);
  assert.equal(check(full('ERR_A'), full('ERR_B')).length, 1);
  assert.equal(check(full('ERR_A'), full('ERR_A')).length, 1);
  assert.equal(check('| `ERR_A` | now |').length, 1);
  assert.equal(check('| `ERR_A` | | no |').length, 1);
});

test('there are no to-do markers or machine-specific paths', () => {
  assert.deepEqual(checkLeftovers(written), []);
});

test('to-do markers and machine-specific paths are found', () => {
  // Split into parts, so that this file does not match itself.
  const parts = [
    ['// TO', 'DO: more'],
    ['FIX', 'ME'],
    ['see /ho', 'me/someone/x'],
    ["'/wo", "rk/x'"],
  ];
  const broken = parts.map((halves) => halves.join(''));
  for (const line of broken) {
    assert.equal(checkLeftovers([sample('src/a.ts', line)]).length, 1, line);
  }
  const fine = ['a to-do list', 'https://example.org/work/x', 'networkdb/home/page'];
  for (const line of fine) assert.deepEqual(checkLeftovers([sample('src/a.ts', line)]), []);
});

test('no test is skipped or marked only', () => {
  assert.deepEqual(checkSwitchedOff(tests), []);
});

test('a test that is switched off is found', () => {
  for (const word of ['skip', 'todo', 'only']) {
    const line = `test.${word}('x', () => undefined);`;
    assert.equal(checkSwitchedOff([sample('test/a.test.ts', line)]).length, 1, line);
  }
  assert.deepEqual(checkSwitchedOff([sample('test/a.test.ts', "test('x', run);")]), []);
});
