import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import { campaign } from '../../../sim/campaign/campaign.ts';
import { ENOUGH_RUNS, idleOf } from '../../../sim/campaign/exercised.ts';
import { playShared } from '../../../sim/campaign/players.ts';
import { failureText, replayLine } from '../../../sim/campaign/report.ts';
import { planOf } from '../../../sim/campaign/run/plan.ts';
import { PLAIN } from '../../../sim/campaign/run/settings.ts';
import { run } from '../../../sim/campaign/run/run.ts';
import { LAST_RELEASE } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

/* A fixed range of campaign seeds. `.ci/run` runs more. */

const BAND = 40;
const QUICK_BAND = 4;

test(`seeds 1 to ${QUICK_BAND}: no checker finds anything`, async () => {
  const seeds = Array.from({ length: QUICK_BAND }, (_, i) => i + 1);
  const { failures } = await campaign({ seeds, shrinkRuns: 0 });
  assert.deepEqual(
    failures.map((each) => failureText(each)),
    [],
  );
});

slow(`seeds 1 to ${BAND}: no checker finds anything, and all agree in time`, async () => {
  const seeds = Array.from({ length: BAND }, (_, i) => i + 1);
  const { failures, counts, largestCalmShare } = await campaign({ seeds, shrinkRuns: 40 });
  assert.equal(failures.length, 0, failures.map((each) => failureText(each)).join('\n'));
  const idle = idleOf(counts, BAND / 2).filter((line) => /^(told|checked):/.test(line));
  assert.deepEqual(idle, [], 'the campaign exercised some events too rarely');
  assert.ok(largestCalmShare > 0.01, 'at least one run should take time to converge');
});

slow(
  'a seed gives the same packets, counts and outcome each time, another seed others',
  async () => {
    const hashes = new Set<string>();
    for (const seed of [11, 12]) {
      const first = await run(planOf(seed), { hashPackets: true });
      const second = await run(planOf(seed), { hashPackets: true });
      assert.equal(second.hash, first.hash);
      assert.deepEqual(second.counts, first.counts);
      hashes.add(first.hash);
    }
    assert.equal(hashes.size, 2);
  },
);

slow('a mixed campaign runs the last release in its workers', needs(LAST_RELEASE), async () => {
  const variant = { ...PLAIN, releases: 'mixed' } as const;
  assert.match(replayLine(planOf(1, variant)), / --mixed/);
  const { failures, counts } = await campaign({ seeds: [1, 2, 3, 4], variant, jobs: 2 });
  assert.deepEqual(
    failures.map((each) => failureText(each)),
    [],
  );
  assert.ok((counts[`processes of ${LAST_RELEASE}`] ?? 0) >= 2);
});

test('a campaign reports the events that it exercised too rarely', () => {
  const idle = idleOf({ crashes: 40 }, ENOUGH_RUNS);
  assert.ok(idle.includes('told: left: 0 times, expected at least 200'));
  assert.ok(!idle.some((line) => line.startsWith('crashes:')));
  assert.ok(
    !idle.some((line) => line.startsWith('name conflicts')),
    'rare events should not be required in a small campaign',
  );
  assert.ok(idleOf({}, 2 * ENOUGH_RUNS).includes('name conflicts: 0 times, expected at least 1'));
});

const countChildren = (): number =>
  process.getActiveResourcesInfo().filter((what) => what === 'ProcessWrap').length;

slow('a parallel campaign starts no more processes than it has seeds', async () => {
  const before = countChildren();
  const answers = playShared([9], { jobs: 5, broken: null });
  const first = answers.next();
  const children = countChildren() - before;
  assert.equal((await first).value?.outcome.problem, null);
  await answers.return();
  assert.equal(children, 1);
});

slow('a parallel campaign that stops early ends its workers without an error', async (t) => {
  const errors: unknown[] = [];
  const keep = (error: unknown): void => void errors.push(error);
  process.on('unhandledRejection', keep);
  t.after(() => process.off('unhandledRejection', keep));
  const before = countChildren();
  const answers = playShared([9, 9], { jobs: 1, broken: null });
  await answers.next();
  await answers.return();
  while (countChildren() > before) await delay(20);
  assert.deepEqual(errors, []);
});
