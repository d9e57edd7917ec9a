import assert from 'node:assert/strict';
import { test } from 'node:test';

import { UsageError } from '../../testkit/report/command.ts';
import { CHANGES } from '../../sim/boards/convergence/changes.ts';
import { convergence } from '../../sim/boards/convergence/index.ts';
import type { ConvergenceOutcome } from '../../sim/boards/convergence/play.ts';
import { CHURN_CHANGES, playConvergence } from '../../sim/boards/convergence/play.ts';
import { convergenceReport } from '../../sim/boards/convergence/report.ts';
import { upstreamCell } from '../../sim/boards/convergence/upstream.ts';
import { slow } from '../support/slow.ts';

/** Three nodes is the smallest cluster in which every change applies. */
const play = async (change: string, nodes = 3): Promise<ConvergenceOutcome> =>
  playConvergence({ change, nodes, seed: 2 });

for (const { name, key } of CHANGES) {
  slow(`${name} reaches all three nodes promptly, counted as gossip or sync`, async () => {
    const { reachedMs, behind, byGossip, bySync } = await play(name);
    assert.equal(behind, 0);
    assert.equal(reachedMs.length, 3);
    // The originator has the change at once. The others need at least one link latency.
    assert.equal(reachedMs[0], 0);
    assert.ok(reachedMs.slice(1).every((ms) => ms <= 20));
    if (key === null) assert.deepEqual([byGossip, bySync], [0, 0]);
    else if (name === 'join-populated-network') assert.deepEqual([byGossip, bySync], [0, 1]);
    else assert.equal(byGossip + bySync, 2);
    if (name.endsWith('-entry')) assert.equal(byGossip, 2);
  });
}

slow('under churn, convergence does not wait for the churning node', async () => {
  for (const change of CHURN_CHANGES) {
    const { reachedMs, behind } = await play(change, 5);
    assert.deepEqual([reachedMs.length, behind], [4, 0]);
  }
});

test('a change is skipped at sizes where it does not apply, and an unknown one is rejected', () => {
  const planned = convergence.plan({ nodes: '2', seeds: '1' }, 1).map(({ title }) => title);
  assert.deepEqual(planned, [
    'create-entry, 2 nodes',
    'update-entry, 2 nodes',
    'delete-entry, 2 nodes',
  ]);
  assert.throws(() => convergence.plan({ changes: 'rename-entry' }, 1), UsageError);
});

test("aims are a tenth of upstream's figure but at least 10 ms, and a lagging node fails them", () => {
  const verdicts = (
    change: string,
    nodes: number,
    ms: number,
    { behind = 0, runs = 5 } = {},
  ): unknown[] => {
    const outcome = { reachedMs: [0, ms], behind, byGossip: 1, bySync: 0 };
    const played = Array.from({ length: runs }, (_, at) => {
      return { input: { change, nodes, seed: at }, outcome };
    });
    return convergenceReport(played).aims.map(({ aim, isMet }) => [aim, isMet]);
  };
  assert.deepEqual(upstreamCell('create-entry', 5), { runs: 30, p50: 161, p99: 316 });
  assert.equal(upstreamCell('create-entry', 100), null);
  assert.deepEqual(verdicts('create-entry', 5, 16), [
    ['at most 16.1', true],
    ['at most 31.6', true],
  ]);
  assert.deepEqual(verdicts('create-entry', 5, 17), [
    ['at most 16.1', false],
    ['at most 31.6', true],
  ]);
  assert.deepEqual(verdicts('join-network', 25, 11), [
    ['at most 10', false],
    ['at most 10', false],
  ]);
  assert.deepEqual(
    verdicts('create-entry', 25, 5, { behind: 1 }).map((each) => (each as unknown[])[1]),
    [false, false],
  );
  assert.deepEqual(verdicts('create-entry', 100, 299), [['below 300', true]]);
  // A few runs can show that an aim is missed, and not that it is met.
  assert.deepEqual(verdicts('create-entry', 5, 17, { runs: 4 }), [
    ['at most 16.1', false],
    ['at most 31.6', null],
  ]);
  assert.deepEqual(verdicts('create-entry', 100, 299, { runs: 1 }), [['below 300', null]]);
  assert.deepEqual(verdicts('create-entry-in-lasting-churn', 10, 1001), [['below 1000', false]]);
});
