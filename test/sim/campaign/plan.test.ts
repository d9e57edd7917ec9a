import assert from 'node:assert/strict';
import { test } from 'node:test';

import { simpler, withoutFaults } from '../../../sim/campaign/campaign.ts';
import { ENOUGH_RUNS, idleOf } from '../../../sim/campaign/exercised.ts';
import { rangesOf, rangesText, replayLine } from '../../../sim/campaign/report.ts';
import type { Fault, Plan } from '../../../sim/campaign/run/settings.ts';
import { faultOf, NO_MTU, planOf, reduced } from '../../../sim/campaign/run/plan.ts';
import { FAULTS } from '../../../sim/campaign/run/settings.ts';
import { FEATURES, ADDED_FEATURES } from '../../../sim/campaign/service/caller.ts';
import { shrink } from '../../../sim/campaign/shrink.ts';

/* Campaign plans: every fault and setting occurs, and failing plans shrink. */

test('every fault and feature is on in some runs and off in others, and every setting comes up', () => {
  const plans = Array.from({ length: 300 }, (_, i) => planOf(i + 1).settings);
  const all = plans.filter(({ isPrompt }) => !isPrompt);
  const prompt = plans.length - all.length;
  // A third of the 205 ordinary seeds. The other kinds are never prompt.
  assert.ok(prompt > 55 && prompt < 95, `${prompt} prompt runs`);
  for (const fault of FAULTS) {
    const share = all.filter(({ faults }) => faults.includes(fault)).length / all.length;
    assert.ok(share > 0.05 && share < 0.85, `${fault}: ${share}`);
  }
  for (const wire of ['protobuf', 'memberlist'] as const) {
    for (const profile of ['lan', 'local'] as const) {
      assert.ok(all.some((one) => one.wire === wire && one.profile === profile));
    }
  }
  assert.ok(all.some(({ nodes }) => nodes === 2) && all.some(({ nodes }) => nodes > 9));
  assert.ok(
    plans.some(({ nodes }) => nodes > 33),
    'a run with groups',
  );
  assert.equal(new Set(plans.map(({ route }) => route)).size, 3);
  assert.equal(new Set(plans.map(({ batchMs }) => batchMs)).size, 4);
  assert.ok(all.some(({ label }) => label !== '') && all.some(({ isForgetting }) => isForgetting));
  for (const compression of [null, true, false]) {
    assert.ok(all.some((one) => one.compression === compression));
  }
});

test('shrinking removes the steps, nodes and faults that a failure does not need', async () => {
  const plan = planOf(3);
  const { steps } = plan;
  const needed = [steps[2], steps[7]];
  const fails = (one: Plan): Promise<boolean> =>
    Promise.resolve(needed.every((step) => step !== undefined && one.steps.includes(step)));
  const smaller = await shrink(plan, { fails, simpler, maxRuns: 300 });
  assert.deepEqual(smaller.steps, needed);
  assert.equal(smaller.settings.nodes, 2);
  assert.equal(smaller.settings.lossRate + smaller.settings.jitterMs, 0);
});

/** Returns a seed whose plan enables `fault` and, if the fault has steps, includes one. */
function seedWith(fault: Fault): number {
  const isStep = STEPS_ARE.has(fault);
  for (let seed = 1; ; seed += 1) {
    const { settings, steps } = planOf(seed);
    const hasStep = steps.some((step) => faultOf(step) === fault);
    if (settings.faults.includes(fault) && hasStep === isStep) return seed;
  }
}

const OF_SETTINGS = [
  'loss',
  'jitter',
  'duplicates',
  'reorder',
  'mtu',
  'return',
  'large',
  'tight',
  'narrow',
  'noLinks',
  'brokenPath',
];
const STEPS_ARE: ReadonlySet<string> = new Set(FAULTS.filter((one) => !OF_SETTINGS.includes(one)));

for (const fault of FAULTS) {
  test(`turning off ${fault} removes it from a plan and keeps the rest`, () => {
    const whole = planOf(seedWith(fault));
    const { settings, steps } = reduced(whole, { off: [fault] });
    const values: Partial<Record<Fault, readonly [is: number, rest: number]>> = {
      loss: [settings.lossRate, 0],
      jitter: [settings.jitterMs, 0],
      duplicates: [settings.duplicateRate, 0],
      reorder: [settings.reorderRate, 0],
      mtu: [settings.mtu, NO_MTU],
    };
    const [is, rest] = values[fault] ?? [0, 0];
    assert.equal(is, rest);
    assert.ok(!settings.faults.includes(fault));
    assert.ok(!steps.some((step) => faultOf(step) === fault));
    assert.equal(steps.length < whole.steps.length, STEPS_ARE.has(fault));
    assert.deepEqual(
      steps,
      whole.steps.filter((step) => faultOf(step) !== fault),
    );
  });
}

test('unneeded faults are removed with one run each', async () => {
  const plan = planOf(seedWith('crash'));
  const fails = (one: Plan): Promise<boolean> =>
    Promise.resolve(one.steps.some(({ kind }) => kind === 'crash'));
  const { plan: less, runs } = await withoutFaults(plan, { fails, maxRuns: 100 });
  assert.deepEqual(less.settings.faults, ['crash']);
  assert.equal(runs, plan.settings.faults.length);
  assert.ok(less.steps.every((step) => [null, 'crash'].includes(faultOf(step))));
  assert.doesNotMatch(replayLine(less), /--keep/);
  const none = await withoutFaults(plan, { fails, maxRuns: 0 });
  assert.deepEqual(none, { plan, runs: 0 });
});

test('every range of seeds has ample key rotations', () => {
  const bands = Array.from({ length: 3 }, (_, i) => i * ENOUGH_RUNS);
  for (const from of bands) {
    const counts: Record<string, number> = { 'keys added': 0, 'keys used': 0, 'keys removed': 0 };
    for (let seed = from; seed < from + ENOUGH_RUNS; seed += 1) {
      const { steps, settings } = planOf(seed);
      let hasTwo = false;
      for (const { key } of steps.filter(({ kind }) => settings.isEncrypted && kind === 'rotate')) {
        const isRemoved = key % 3 === 0 && !settings.isPrompt;
        const what = hasTwo ? (isRemoved ? 'removed' : 'used') : 'added';
        if (what !== 'used') hasTwo = !hasTwo;
        counts[`keys ${what}`] = (counts[`keys ${what}`] ?? 0) + 1;
      }
    }
    const halved = Object.fromEntries(Object.entries(counts).map(([what, n]) => [what, n / 2]));
    const idle = idleOf(halved, ENOUGH_RUNS).filter((line) =>
      /^keys (added|used|removed)/.test(line),
    );
    assert.deepEqual(idle, [], `seeds from ${from}`);
  }
});

test('the replay command of a failure reproduces its exact plan', () => {
  const whole = planOf(9);
  const off = whole.settings.faults.filter((fault) => fault === 'loss' || fault === 'jitter');
  const small = reduced(whole, { nodes: 2, off, keep: new Set([1, 2, 3, 7]) });
  const line = replayLine(small);
  assert.match(line, /campaign --seed 9 --seeds 1 .*--keep 1-3,7$/);
  const keep = rangesOf(/--keep (\S+)/.exec(line)?.[1] ?? '');
  assert.ok(keep !== null);
  assert.deepEqual(reduced(planOf(9), { nodes: 2, off, keep }), small);
  assert.equal(replayLine(whole), 'npm run sim -- campaign --seed 9 --seeds 1');
});

test('step lists round-trip, and invalid ones are rejected', () => {
  for (const numbers of [[0], [1, 2, 3], [0, 2, 3, 9], [5, 7]]) {
    assert.deepEqual([...(rangesOf(rangesText(numbers)) ?? [])], numbers);
  }
  assert.deepEqual(rangesOf('none'), new Set());
  for (const text of ['', 'x', '1-', '-2', '1,,2', '3-1']) assert.equal(rangesOf(text), null, text);
});

test('in a prompt run nothing is lost and nobody fails', () => {
  const plans = Array.from({ length: 300 }, (_, i) => planOf(i + 1));
  for (const { settings, steps } of plans.filter((plan) => plan.settings.isPrompt)) {
    assert.deepEqual([settings.lossRate, settings.mtu, settings.isForgetting], [0, NO_MTU, false]);
    const faults = steps.flatMap((step) => faultOf(step) ?? []);
    const harmless = ['leave', 'exit', 'rotate', 'forge', 'deploy', 'file', 'rekey', ...FEATURES];
    assert.ok(faults.every((fault) => [...harmless, ...ADDED_FEATURES].includes(fault)));
  }
});
