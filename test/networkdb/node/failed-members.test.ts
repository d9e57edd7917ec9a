// Which failed members count as replaced. The campaign's turnovers try random orders of kills and starts.
import assert from 'node:assert/strict';

import type { SimNode, SpawnOptions, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slowAfterFirst } from '../../support/slow.ts';

/** `+` starts a member, `@ NAME` starts one at that ended one's address, `x NAME` kills one, `- NAME` stops one, and a number waits so many seconds. */
type Script = readonly (string | number)[];

/** Plays a script on three members that started a second apart. @returns the failures that any member reports */
async function reportedAfter(world: World, script: Script): Promise<string[]> {
  const hosts = new Map<string, string>();
  const start = async (options: SpawnOptions): Promise<void> => {
    const { db, host, name } = await world.spawn(options);
    hosts.set(name, host);
    await db.joinNetwork('n');
  };
  for (const step of ['+', 1, '+', 1, '+', ...script, 10]) {
    if (typeof step === 'number') await world.sleep(1_000 * step);
    else if (step === '+') await start({});
    else if (step.startsWith('@')) await start({ host: hosts.get(step.slice(2))! });
    else if (step.startsWith('x')) world.node(step.slice(2)).crash();
    else await world.node(step.slice(2)).stop();
  }
  const failed = world.nodes.filter(isRunning).flatMap(({ db }) => db.stats().failed);
  assert.ok(failed.length > 0);
  return [...new Set(failed.filter(({ isReplaced }) => !isReplaced).map(({ name }) => name))];
}

function isRunning(node: SimNode): boolean {
  return node.isRunning;
}

const REPLACED: Record<string, Script> = {
  'a kill and a start at once': [3, 'x n1', '+'],
  'a start, and then a kill': [10, '+', 2, 'x n1'],
  'two kills and two starts at once': [10, 'x n1', 'x n2', '+', '+'],
  'a replacement that crashes before the first failure is known': [10, 'x n1', '+', 1, 'x n4', '+'],
  'a deploy that kills': [10, 'x n1', '+', 5, 'x n2', '+', 5, 'x n3', '+'],
  'a replaced crash, and a later scale-down': [10, 'x n1', 10, '+', 30, '- n2'],
  'a scale-down, and a crash that is replaced at once': [10, '- n3', 70, 'x n2', '+'],
  'a scale-down, and a crash that is replaced later': [10, '- n3', 70, 'x n2', 20, '+'],
  'a scale-down, and a crash that is replaced at the freed address': [
    10,
    '- n3',
    70,
    'x n2',
    20,
    '@ n3',
  ],
  'a scale-down, and a deploy that starts first and kills': [10, '- n3', 70, '+', 30, 'x n2'],
};

const replaced = slowAfterFirst();
for (const [what, script] of Object.entries(REPLACED)) {
  replaced(`a young cluster reports no failure after ${what}`, async () => {
    const { value } = await simulate({}, (world) => reportedAfter(world, script));
    assert.deepEqual(value, []);
  });
}

const LOST: Record<string, readonly [Script, string]> = {
  'as soon as all have started': [['x n1'], 'n1'],
  'after a scale-down': [[10, '- n3', 70, 'x n2'], 'n2'],
  'in the middle of a restart': [[10, '- n3', 10, 'x n2', 10, '+'], 'n2'],
  'although another takes minutes to restart': [[10, 'x n2', 10, '- n3', 200, '+'], 'n2'],
  'although another restarts': [[10, 'x n1', 10, '- n2', '+'], 'n1'],
  'although another is replaced by one that starts first': [[10, 'x n1', 20, '+', 1, '- n2'], 'n1'],
  'although a young member, which had replaced nobody, restarts': [
    [10, '+', 30, '+', 10, 'x n5', 20, '- n4', '+'],
    'n5',
  ],
  'although an earlier one had its address': [[10, 'x n2', 8, '@ n2', 20, 'x n4'], 'n4'],
  'just after a deploy that stops old members first': [
    [10, '- n1', '+', 10, '- n2', '+', 10, '- n3', '+', 5, 'x n4'],
    'n4',
  ],
  'just after a deploy that brought it': [
    [10, '+', '- n1', 10, '+', '- n2', 10, '+', '- n3', 5, 'x n4'],
    'n4',
  ],
};

const loss = slowAfterFirst();
for (const [when, [script, lost]] of Object.entries(LOST)) {
  loss(`the loss of a member is reported ${when}`, async () => {
    const { value } = await simulate({}, (world) => reportedAfter(world, script));
    assert.deepEqual(value, [lost]);
  });
}
