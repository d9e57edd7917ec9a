/*
 * Walks the limits of `docs/reference/limits.md` and `docs/internals/limits.md`: reaches each, checks who is told and what still
 * works, removes the cause, and checks that all members agree again without a restart.
 *
 * A new row on either page fails the first test until a file in `walks/` has a walk under the text of its first cell. If three
 * simulated members cannot reach the limit, write a test that reaches it and checks the way back, and name that in
 * `elsewhere.ts`.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { resolveNetworkDBConfig } from '../../src/networkdb/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { fullOnly, slow } from '../support/slow.ts';
import { ELSEWHERE } from './elsewhere.ts';
import { Scene } from './scene.ts';
import { AGENTS } from './walks/agents.ts';
import { CALLS } from './walks/calls.ts';
import { MEMBERSHIP } from './walks/membership.ts';
import { OPERATORS } from './walks/operators.ts';
import { REPLICATION } from './walks/replication.ts';

const WALKS = [CALLS, REPLICATION, MEMBERSHIP, OPERATORS, AGENTS].flatMap((walks) =>
  Object.entries(walks),
);
const read = (path: string): string => readFileSync(path, 'utf8').replaceAll('\r\n', '\n');
const PAGE = read('docs/reference/limits.md');
const INTERNALS = read('docs/internals/limits.md');

/** The first cell of each row, and the first sentence of each item in the sections without a table. */
function limitsOn(page: string): string[] {
  const cells = [...page.matchAll(/^\| (.+?) +\|/gm)].map(([, cell = '']) => cell);
  const sections = page
    .split(/^## .*\n/m)
    .slice(1)
    .filter((text) => !text.includes('\n| '));
  const items = sections.flatMap((text) => text.trim().split(/\n(?=- |\n)/));
  const sentences = items.map(
    (item) =>
      item
        .trim()
        .replace(/^- /, '')
        .replaceAll(/\s+/g, ' ')
        .split(/\.(?:\s|$)/)[0] ?? '',
  );
  return [...cells.filter((cell) => !/^(?:what|-+)$/.test(cell)), ...sentences];
}

test('every limit on the page is accounted for, and every option of limits is on the page', () => {
  const known = [...WALKS.map(([row]) => row), ...Object.keys(ELSEWHERE)];
  const listed = [PAGE, INTERNALS].flatMap(limitsOn);
  const missing = listed.filter((row) => !known.includes(row));
  const unknown = known.filter((row) => !listed.includes(row));
  assert.deepEqual({ missing, unknown }, { missing: [], unknown: [] });
  const { memberlist, tables } = resolveNetworkDBConfig({});
  const options = Object.keys({ ...memberlist.limits, ...tables.limits });
  assert.deepEqual(
    options.filter((name) => !PAGE.includes(`\`${name}\``)),
    [],
  );
});

test('the tests that stand in for a walk exist', () => {
  const gone = Object.values(ELSEWHERE)
    .flat()
    .filter(([file, name]) => !readFileSync(`test/${file}.test.ts`, 'utf8').includes(name));
  assert.deepEqual(gone, []);
});

for (const [row, walks] of WALKS) {
  for (const { of = '', config = {}, isDear = false, told, reach } of walks) {
    const walk = isDear ? fullOnly : slow;
    walk(`the limit on ${row}${of && ` (${of})`} is reported, and has a way back`, async () => {
      await simulate({ seed: 1, nodes: 0, config }, async (world) => {
        const scene = await Scene.start(world);
        const cure = await reach(scene);
        assert.match(scene.told.join('\n'), new RegExp(told, 'm'));
        await scene.assertWorking();
        await cure?.();
        await scene.assertRecovered();
      });
    });
  }
}
