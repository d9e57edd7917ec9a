import assert from 'node:assert/strict';
import { test } from 'node:test';

import { paintFor } from '../../../examples/demo/screen/colour.ts';

const LINE = '    ✓ all know after 3.81 s';
const terminal = { isTTY: true, hasColors: () => true };

test('output is coloured only on a colour terminal', () => {
  const [green, cyan, plain] = ['\u001b[32m', '\u001b[36m', '\u001b[0m'];
  const painted = `    ${green}✓${plain} all know after ${cyan}3.81 s${plain}`;
  assert.equal(paintFor(terminal, {})(LINE), painted);
  assert.equal(paintFor({}, {})(LINE), LINE);
  assert.equal(paintFor({ isTTY: true, hasColors: () => false }, {})(LINE), LINE);
});

test('NO_COLOR turns colours off and FORCE_COLOR on, whatever the output is', () => {
  const cases: readonly (readonly [object, Record<string, string>, boolean])[] = [
    [terminal, { NO_COLOR: '1' }, false],
    [terminal, { NO_COLOR: '' }, true],
    [terminal, { FORCE_COLOR: '0' }, false],
    [{}, { FORCE_COLOR: '1' }, true],
    [{}, { FORCE_COLOR: '' }, true],
    [{}, { FORCE_COLOR: '1', NO_COLOR: '1' }, true],
  ];
  for (const [output, env, isOn] of cases) {
    assert.equal(paintFor(output, env)(LINE) !== LINE, isOn, JSON.stringify(env));
  }
});
