import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Experiment, Plain, Task } from '../../../sim/framework/experiment.ts';
import { forecast } from '../../../sim/experiments/forecast/index.ts';
import { delivery } from '../../../sim/experiments/delivery/index.ts';
import { rapid } from '../../../sim/experiments/rapid/index.ts';
import { InputError } from '../../../testkit/report/command.ts';
import { playAll } from '../../../sim/framework/players.ts';
import { throttled } from '../../../sim/framework/progress.ts';
import { slow } from '../../support/slow.ts';

/** An experiment whose runs double a number and fail on -1. */
const DOUBLING: Experiment = {
  name: 'doubling',
  summary: '',
  help: '',
  options: {},
  plan: () => [],
  async play(input: Plain): Promise<Plain> {
    if (input === -1) throw new RangeError('below zero');
    return Number(input) * 2;
  },
  report: () => ({ tables: [], aims: [] }),
};

/** A forecast that covers a few seconds. */
const TINY = { nodes: '3', minutes: '0.1', entries: '2', seeds: '1' };

const UNWATCHED = { onDone: () => undefined };

const task = (input: number): Task => ({ title: `run of ${input}`, input });

test('outcomes keep the order of the tasks, and each is reported', async () => {
  const done: string[] = [];
  const outcomes = await playAll(DOUBLING, [task(3), task(1), task(2)], 1, {
    onDone: ({ title }) => done.push(title),
  });
  assert.deepEqual(outcomes, [6, 2, 4]);
  assert.deepEqual(done, ['run of 3', 'run of 1', 'run of 2']);
});

test('an error names its run, and no other run begins after it', async () => {
  const done: string[] = [];
  const playing = playAll(DOUBLING, [task(1), task(-1), task(2)], 1, {
    onDone: ({ title }) => done.push(title),
  });
  await assert.rejects(playing, /'run of -1' failed: RangeError: below zero/);
  assert.deepEqual(done, ['run of 1']);
});

/** Returns a task on a small cluster for each event count. */
function clusters(events: readonly number[]): readonly Task[] {
  return events.map((each) => {
    const cluster = { way: 'go', wire: 'memberlist', nodes: 3, lossPercent: 0, seed: 1 };
    return { title: `${each} events`, input: { ...cluster, events: each } };
  });
}

slow('two processes give the same outcomes as one, in the same order', async () => {
  const tasks = clusters([40, 1, 2]);
  const alone = await playAll(delivery, tasks, 1, UNWATCHED);
  const shared = await playAll(delivery, tasks, 2, UNWATCHED);
  assert.deepEqual(shared, alone);
  assert.deepEqual(
    shared.map((outcome) => (outcome as { readonly events: number }).events),
    [40, 1, 2],
  );
});

slow('an error in another process names its run, too', async () => {
  const [good] = clusters([1]) as [Task];
  const bad: Task = {
    title: 'no cluster',
    input: { way: 'go', nodes: 2, lossPercent: 900, events: 1 },
  };
  await assert.rejects(playAll(delivery, [good, bad], 2, UNWATCHED), /'no cluster' failed: /);
});

slow('an InputError is passed on unchanged, even from a worker', async () => {
  const [task] = forecast.plan({ nodes: '3', latency: '3000', seeds: '1' }, 1) as [Task];
  for (const jobs of [1, 2]) {
    await assert.rejects(
      playAll(forecast, [task], jobs, UNWATCHED),
      (error) => error instanceof InputError && error.message.startsWith('3 members with'),
    );
  }
});

slow('a run reports progress from start to end, even from a worker', async () => {
  const [task] = forecast.plan(TINY, 1) as [Task];
  for (const jobs of [1, 2]) {
    const told: { share: number; what: string }[] = [];
    let toldAtEnd = 0;
    await playAll(forecast, [task], jobs, {
      onDone: () => (toldAtEnd = told.length),
      onProgress: (of, share, what) => {
        assert.equal(of, task);
        told.push({ share, what });
      },
    });
    const shares = told.map(({ share }) => share);
    assert.ok(toldAtEnd >= 1 && toldAtEnd === told.length, `${jobs} jobs: ${toldAtEnd}`);
    assert.ok(shares.every((share, at) => share >= (shares[at - 1] ?? 0) && share <= 1));
    assert.equal(shares[0], 0);
    assert.match(told[0]?.what ?? '', /joined: 0 of 3/);
  }
});

/** Options for a small run of each experiment. */
const SMALL: readonly (readonly [Experiment, Record<string, string>])[] = [
  [forecast, TINY],
  [delivery, { nodes: '4', loss: '0', events: '2', seeds: '1', rows: 'default' }],
  [rapid, { nodes: '4', faults: 'crash', rules: 'ours', seeds: '1' }],
];

slow('the progress of each experiment rises in steps from 0 to 1', async () => {
  for (const [experiment, values] of SMALL) {
    for (const { title, input } of experiment.plan(values, 1).slice(0, 1)) {
      const shares: number[] = [];
      const onProgress = throttled(0, (share) => shares.push(share));
      await experiment.play(input, onProgress);
      assert.equal(shares.at(-1), 1, `${experiment.name}: ${title}`);
      assert.ok((shares[0] ?? 1) < 0.3, `${experiment.name}: ${title} begins at ${shares[0]}`);
      assert.ok(
        new Set(shares).size >= 3,
        `${experiment.name}: ${title} tells ${shares.join(' ')}`,
      );
    }
  }
});
