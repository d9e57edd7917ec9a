import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import type { Habit, Row } from '../../../sim/campaign/machines/plan.ts';
import { CELLS, HABITS, ROWS } from '../../../sim/campaign/machines/plan.ts';
import { ordersOf } from '../../../sim/campaign/orders.ts';
import { replayLine } from '../../../sim/campaign/report.ts';
import { planOf } from '../../../sim/campaign/run/plan.ts';
import { run } from '../../../sim/campaign/run/run.ts';
import { LAST_RELEASE } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

test("the campaign has each row of the manual's table of faults, and each cell that promises something", () => {
  const page = readFileSync('docs/use/durability.md', 'utf8');
  const [table = ''] = /^\| fault .*\n(?:\|.*\n)+/m.exec(page) ?? [];
  const rows = table
    .trim()
    .split('\n')
    .slice(2)
    .map((line) => line.split('|').map((cell) => cell.trim()));
  assert.deepEqual(
    rows.map(([, fault, withoutFiles]) => [
      fault,
      withoutFiles === 'nothing' ? 'with files' : 'always',
    ]),
    Object.entries(ROWS),
  );
});

test('the seeds of a release bring each habit to each cell, and with a flag every seed has machines', () => {
  const plans = Array.from({ length: 300 }, (_, at) => planOf(at + 101));
  const steps = plans.flatMap(({ settings, steps }) => (settings.isMachines === true ? steps : []));
  const pairs = new Set(steps.map(({ node, other }) => `${node} ${other}`));
  assert.equal(pairs.size, HABITS.length * CELLS.length);
  assert.ok(replayLine(planOf(1, ordersOf({ machines: true }).variant)).endsWith(' --machines'));
});

/** The promises that a habit and a fault break in the first seeds that bring them together. */
async function brokenBy(habit: Habit, row: Row, values: object): Promise<string[]> {
  const { variant } = ordersOf({ machines: true, ...values });
  const plans = Array.from({ length: 10 }, (_, at) => planOf(at + 1, variant));
  const broken: string[] = [];
  for (const { settings, steps } of plans) {
    const chosen = steps.filter(
      ({ node, other }) => HABITS[node] === habit && CELLS[other]?.row === row,
    );
    if (chosen.length === 0) continue;
    const { problem, signature } = await run({ settings, steps: chosen });
    if (problem !== null) broken.push(signature);
  }
  return broken;
}

for (const habit of HABITS) {
  slow(
    `after ${habit}, a lost machine breaks a promise on 3.0 alone`,
    needs(LAST_RELEASE),
    async () => {
      const row = 'One machine is lost for good.';
      assert.deepEqual(await brokenBy(habit, row, {}), []);
      const broken = await brokenBy(habit, row, { release: '3.0', skip: 'elsewhere' });
      assert.ok(
        broken.length > 0 && broken.every((it) => /^(survives|resumes)$/.test(it)),
        broken.join(),
      );
    },
  );
}
