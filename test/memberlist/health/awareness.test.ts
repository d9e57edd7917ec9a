import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Awareness } from '../../../src/memberlist/health/awareness.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { readVectors } from '../../../testkit/peers/vectors.ts';

interface Vectors {
  readonly awareness: readonly {
    readonly max: number;
    readonly steps: readonly { delta: number; score: number; scaledNsOf1s: number }[];
  }[];
}

test('the score applies each delta within its bounds and scales durations', () => {
  const awareness = new Awareness(8);
  const steps: [delta: number, score: number][] = [
    [0, 0],
    [-1, 0],
    [-10, 0],
    [1, 1],
    [-1, 0],
    [10, 7],
    [-1, 6],
    [-1, 5],
    [-1, 4],
    [-1, 3],
    [-1, 2],
    [-1, 1],
    [-1, 0],
    [-1, 0],
  ];
  for (const [delta, score] of steps) {
    awareness.apply(delta);
    assert.equal(awareness.score, score);
    assert.equal(awareness.scale(1000), 1000 * (score + 1));
  }
});

test('the score matches values recorded from Go memberlist', () => {
  const { awareness: runs } = readVectors<Vectors>('memberlist-formulas.json');
  assert.ok(runs.length > 10);
  for (const { max, steps } of runs) {
    const awareness = new Awareness(max);
    for (const { delta, score, scaledNsOf1s } of steps) {
      awareness.apply(delta);
      assert.equal(awareness.score, score);
      assert.equal(awareness.scale(1000) * 1e6, scaledNsOf1s);
    }
  }
});

test('a maximum multiplier of one never scales a duration', () => {
  const awareness = new Awareness(1);
  awareness.apply(5);
  assert.equal(awareness.scale(700), 700);
});

test('a member whose only peer has vanished becomes healthy again', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const { db } = world.node('n1');
    world.partition([['n1'], ['n2']]);
    await world.until(() => db.healthScore > 0);
    await world.until(() => db.members().length === 1 && db.healthScore === 0);
  });
});
