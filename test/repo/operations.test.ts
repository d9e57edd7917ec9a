import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ERROR_CODES } from '../../src/index.ts';
import { counterNames, documentedCounters } from '../support/repo/counter-names.ts';
import { readFiles } from '../support/repo/source-files.ts';

/*
 * The docs must list every counter and warning that operators can see. Counters of the protocol's steps are in docs/internals/.
 */

const pages = readFiles(
  [
    'docs/run',
    'docs/reference/warnings.md',
    'docs/reference/counters.md',
    'docs/internals/counters.md',
  ],
  ['.md'],
);
const doc = { path: 'docs/operations', text: pages.map((page) => page.text).join('\n') };
const sources = readFiles(['src/memberlist', 'src/cluster', 'src/networkdb'], ['.ts']);

/** A row that ends in a star matches every name with that prefix. */
function covers(row: string, name: string): boolean {
  return row === name || (row.endsWith('*') && name.startsWith(row.slice(0, -1)));
}

test('every counter is explained in the table of counters, once', () => {
  const documented = documentedCounters(doc);
  const counted = counterNames(sources);
  assert.ok(counted.length > 60);
  assert.deepEqual(
    counted.filter((name) => !documented.some((row) => covers(row, name))),
    [],
  );
  assert.equal(new Set(documented).size, documented.length);
});

test('every transport counter is documented under its name in stats', () => {
  const documented = documentedCounters(doc);
  const counted = counterNames(readFiles(['src/runtime/node/transport/transport.ts'], ['.ts']));
  assert.ok(counted.length >= 4);
  assert.deepEqual(
    counted.filter((name) => !documented.includes(`transport.${name}`)),
    [],
  );
});

test('every warning has its row, and every error code that is named exists', () => {
  const text = sources.map((file) => file.text).join('\n');
  const warnings = new Set(text.match(/WARN_[A-Z_]+/g));
  assert.ok(warnings.size >= 8);
  for (const code of warnings) assert.match(doc.text, new RegExp(`^\\| \`${code}\``, 'm'));
  const manual = readFiles(['docs'], ['.md']).map((page) => page.text);
  const named = new Set(manual.join('\n').match(/\bERR_[A-Z_]+/g));
  for (const code of named) assert.ok((ERROR_CODES as readonly string[]).includes(code), code);
});

test('counter names are found in every form that the code uses', () => {
  const text = [
    "core.counters.add('a.b');",
    "counters.add(isIt ? 'c.d' : 'e.f', 2);",
    'this.#counters.add(`g.${code}`);',
    "names.add('no.counter');",
    'counters.add(name);',
  ].join('\n');
  const found = counterNames([{ path: 'src/memberlist/a.ts', text }]);
  assert.deepEqual(found, ['a computed name: name', 'a.b', 'c.d', 'e.f', 'g.*']);
  const table = '| `a.b`, `a.c` | x |\n| `g.*`  | y |\n| `WARN_X` | z |\n| a | `b.c` |\n';
  assert.deepEqual(documentedCounters({ path: 'doc', text: table }), ['a.b', 'a.c', 'g.*']);
});
