import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { Lists } from '../../benchmarks/discovery/lists.ts';
import { ourSides, PEER_SIDES } from '../../benchmarks/discovery/sides.ts';
import { playSimulated } from '../../benchmarks/discovery/simulated-fleet.ts';
import { discoveryTables } from '../../benchmarks/discovery/tables.ts';
import { slow } from '../support/slow.ts';

const MAIN = fileURLToPath(new URL('../../benchmarks/discovery/main.js', import.meta.url));
const UNSHARE = ['--map-root-user', '--net', 'ip', 'link', 'set', 'lo', 'up'];
const NEEDS_NAMESPACE = {
  skip: spawnSync('unshare', UNSHARE).status !== 0 && 'needs a network namespace',
};

test('the list is right from when the last gateway has exactly the healthy backends', () => {
  const lists = new Lists(2);
  lists.note(0, [2, 1], 10);
  lists.note(1, [1, 2, 3], 11);
  assert.equal(lists.rightSince([1, 2]), null);
  lists.note(1, [1], 20);
  assert.equal(lists.rightSince([1, 2]), null);
  lists.note(1, [1, 2], 30);
  lists.note(0, [1, 2], 40);
  assert.equal(lists.rightSince([1, 2]), 30);
});

test('a row is bold only if our defaults lose it to one peer in every run, and a failed run shows', () => {
  const sides = [...ourSides(250), PEER_SIDES[0]!];
  const outcome = (kill: number, freeze: number) => ({
    figures: { kill: { failed: kill }, freeze: { failed: freeze } },
  });
  const [table, ...others] = discoveryTables('4 backends', sides, [
    [outcome(1, 9), outcome(0, 1), outcome(0, 5)],
    [outcome(3, 7), { figures: {}, error: 'it has ended' }, outcome(3, 6)],
  ]);
  assert.deepEqual(table?.rows, [
    ['a kill', '2 (1–3)', '0 in only 1 of the runs', '1.5 (0–3)'],
    ['**a freeze**', '8 (7–9)', '1 in only 1 of the runs', '5.5 (5–6)'],
  ]);
  assert.deepEqual(others, []);
});

slow('a simulated backend fails its share of the requests until it leaves the lists', async () => {
  const { figures } = await playSimulated(
    { system: 'networkdb' },
    ['idle', 'stop', 'freeze'],
    4,
    1,
  );
  assert.ok(figures.idle!['bytes']! > 28 * figures.idle!['packets']!);
  assert.equal(figures.stop!['failed'], 0);
  const [failed, seconds] = [figures.freeze!['failed']!, figures.freeze!['rightMs']! / 1_000];
  // One gateway may drop the backend before the other.
  assert.ok(failed >= 4 * seconds && failed <= 10 * seconds + 2, `${failed} in ${seconds} s`);
});

slow(
  'the discovery benchmark counts the requests that a real backend fails',
  NEEDS_NAMESPACE,
  async () => {
    const args = '--sides networkdb --events start,freeze --unbundled --runs 1'.split(' ');
    const { stdout } = await promisify(execFile)(process.execPath, [MAIN, ...args]);
    assert.match(stdout, /failed requests\n[^#]*\| a freeze +\| [1-9]\d* +\|/);
    assert.match(stdout, /\| a start: the join +\| [\d.,]+ ms/);
  },
);
