import assert from 'node:assert/strict';
import { test } from 'node:test';

import { countRemovals, playFault } from '../../sim/experiments/rapid/faults.ts';
import { rapid } from '../../sim/experiments/rapid/index.ts';
import { playStartup } from '../../sim/experiments/rapid/startup.ts';
import { UsageError } from '../../testkit/report/command.ts';
import type { ClusterEvent } from '../../sim/clusters/recording-cluster.ts';
import { slow } from '../support/slow.ts';

const ONE_DEAF = {
  kind: 'fault',
  fault: 'deaf',
  nodes: 12,
  faulty: 1,
  forMs: 200_000,
  seed: 1,
} as const;

test('processes that start within a second soon form a cluster, in any seed order', async () => {
  const outcome = await playStartup({ kind: 'startup', nodes: 12, seeds: 3, seed: 1 });
  assert.ok(outcome.wholeMs !== null && outcome.wholeMs > 500 && outcome.wholeMs < 10_000);
  assert.ok(outcome.distinctSizes >= 1 && outcome.distinctSizes <= 12);
  assert.ok(outcome.traffic.received.mean > 0 && outcome.traffic.sent.max < 100);
});

slow('crashed members are removed soon, and healthy ones stay', async () => {
  const outcome = await playFault({
    ...{
      kind: 'fault',
      fault: 'crash',
      nodes: 12,
      faulty: 2,
      forMs: 30_000,
      rules: 'ours',
      seed: 1,
    },
  });
  assert.ok(outcome.goneMs !== null && outcome.goneMs >= 4_000 && outcome.goneMs <= 25_000);
  assert.deepEqual([outcome.healthyRemoved, outcome.leastSize], [0, 10]);
  assert.deepEqual([outcome.flapsMost, outcome.flapsMean], [1, 1]);
});

slow(
  'a member that is deaf for 20 s of every 40 s is removed a few times and then tolerated',
  async () => {
    const outcome = await playFault({ ...ONE_DEAF, rules: 'ours' });
    assert.equal(outcome.healthyRemoved, 0);
    assert.ok(outcome.flapsMost >= 1 && outcome.flapsMost <= 3, `${outcome.flapsMost} flaps`);
  },
);

slow(
  "by Go's rules alone a deaf member is removed in every cycle, as memberlist does in the paper",
  async () => {
    const outcome = await playFault({ ...ONE_DEAF, rules: 'go' });
    assert.ok(outcome.flapsMost >= 4, `${outcome.flapsMost} flaps`);
  },
);

test('removals are counted per pair, and separately for faulty observers', () => {
  const fail = (observer: number, subject: number): ClusterEvent => {
    return { at: 0, kind: 'fail', observer, subject };
  };
  const events = [fail(0, 3), fail(0, 3), fail(1, 3), fail(0, 1), fail(3, 0), fail(3, 1)];
  assert.deepEqual(countRemovals(events, new Set([3]), 4), {
    healthyRemoved: 1,
    healthyRemovedByFaulty: 2,
    flapsMost: 2,
    flapsMean: 1,
  });
});

test("the worst seed decides the aim, and Go's rules have no aim", () => {
  const tasks = rapid.plan({ nodes: '50', seeds: '2', faults: 'deaf' }, 1);
  const rates = { mean: 0, p99: 0, max: 0 };
  const common = { traffic: { received: rates, sent: rates } };
  const flapsOf = (input: unknown): number => {
    const { rules, seed } = input as { rules: string; seed: number };
    return rules === 'go' ? 22 : seed;
  };
  const outcomes = tasks.map(({ input }) =>
    (input as { kind: string }).kind === 'startup'
      ? { wholeMs: 1_000, distinctSizes: 2, ...common }
      : {
          ...{ healthyRemoved: 0, healthyRemovedByFaulty: 1, flapsMost: flapsOf(input) },
          ...{ flapsMean: 1, goneMs: null, leastSize: 49, ...common },
        },
  );
  const { aims, tables } = rapid.report(tasks, outcomes);
  assert.deepEqual(
    tables[1]?.rows.map((row) => row.slice(1, 3)),
    [
      ['ours', 1],
      ['ours', 2],
      ["Go's", 1],
    ],
  );
  assert.deepEqual(aims.at(-1)?.ours, 2);
  assert.equal(aims.length, 3);
});

test('three flaps always miss the aim, and two meet it only in a full-length run', () => {
  const verdict = (seconds: string, flapsMost: number): (boolean | null)[] => {
    const tasks = rapid.plan(
      { nodes: '50', seeds: '1', faults: 'deaf', rules: 'ours', seconds },
      1,
    );
    const rates = { mean: 0, p99: 0, max: 0 };
    const common = { traffic: { received: rates, sent: rates } };
    const { aims } = rapid.report(tasks, [
      { wholeMs: 1_000, distinctSizes: 2, ...common },
      {
        ...{ healthyRemoved: 0, healthyRemovedByFaulty: 1, flapsMost, flapsMean: 1 },
        ...{ goneMs: null, leastSize: 49, ...common },
      },
    ]);
    return aims.map(({ isMet }) => isMet);
  };
  assert.deepEqual(verdict('900', 2), [null, true, true]);
  assert.deepEqual(verdict('200', 2), [null, true, null]);
  assert.deepEqual(verdict('200', 3), [null, true, false]);
  assert.throws(() => rapid.plan({ faults: 'mute' }, 1), UsageError);
  assert.throws(() => rapid.plan({ rules: 'theirs' }, 1), UsageError);
});

test('meeting the startup aim takes several seeds, but one seed can miss it', () => {
  const verdict = (nodes: string, seeds: string, wholeMs: number): boolean | null | undefined => {
    const tasks = rapid.plan({ nodes, seeds, faults: 'none' }, 1);
    const rates = { mean: 0, p99: 0, max: 0 };
    const traffic = { received: rates, sent: rates };
    const outcome = { wholeMs, distinctSizes: 2, traffic };
    const { aims } = rapid.report(
      tasks,
      tasks.map(() => outcome),
    );
    return aims[0]?.isMet;
  };
  assert.equal(verdict('2000', '2', 2_000), true);
  assert.equal(verdict('2000', '1', 2_000), null);
  assert.equal(verdict('200', '3', 2_000), null);
  assert.equal(verdict('2000', '1', 80_001), false);
});

test('at most half of a cluster, rounded down, can be faulty', () => {
  assert.throws(() => rapid.plan({ nodes: '5', faulty: '50' }, 1), {
    name: 'UsageError',
    message: '--faulty must be an integer from 1 to 2, not 50',
  });
});
