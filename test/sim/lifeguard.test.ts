import assert from 'node:assert/strict';
import { test } from 'node:test';

import { playDistress } from '../../sim/experiments/lifeguard/distress.ts';
import { playCrash } from '../../sim/experiments/lifeguard/crash.ts';
import { slow } from '../support/slow.ts';

const CELL = {
  kind: 'distress',
  fault: 'messages',
  nodes: 16,
  distressed: 4,
  stillMs: 32_768,
  runMs: 4,
  readMs: 0,
  forMs: 60_000,
  seed: 1,
} as const;

slow(
  'slow members blame healthy ones in SWIM, less with Lifeguard, and never with our rules',
  async () => {
    const alarms = async (configuration: string): Promise<number> => {
      const [one, other] = [
        await playDistress({ ...CELL, configuration }),
        await playDistress({ ...CELL, configuration, seed: 4 }),
      ];
      // All members correctly report a member that is silent for half a minute.
      assert.ok(one.all >= 2 * 4 * 12);
      return one.aboutHealthy + other.aboutHealthy;
    };
    const swim = await alarms('SWIM');
    assert.ok(swim >= 5, `${swim} false alarms`);
    assert.ok((await alarms('Lifeguard')) < swim / 2);
    assert.equal(await alarms('ours'), 0);
  },
);

slow('a frozen event loop causes no false alarm about healthy members, even in SWIM', async () => {
  const outcome = await playDistress({ ...CELL, fault: 'loop', configuration: 'SWIM' });
  assert.equal(outcome.aboutHealthy, 0);
  assert.ok(outcome.all > 0);
});

test('a crash is timed to its first and last report', async () => {
  const input = { kind: 'crash', configuration: 'ours-4', nodes: 5, crashes: 2, seed: 1 } as const;
  const { firstMs, fullMs } = await playCrash(input);
  assert.equal(firstMs.length, 2);
  for (const [at, ms] of fullMs.entries()) {
    const first = firstMs[at] ?? Number.NaN;
    assert.ok(first >= 4_000 && first <= ms && ms < 30_000, `${first} then ${ms}`);
  }
});
