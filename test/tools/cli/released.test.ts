import assert from 'node:assert/strict';

import type * as Run from '../../../src/tools/cli/run.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { recordingTerminal, settleFully } from '../../support/command.ts';
import { needs } from '../../support/releases.ts';
import { Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

const KEY = '07'.repeat(32);

slow(
  "the command line of the last release works with today's members",
  needs(LAST_RELEASE),
  async () => {
    const { run } = await loadRelease<typeof Run>(LAST_RELEASE, 'tools/cli/run.js');
    const shop = await Shop.of(2);
    shop.flags(1).set('checkout', true);
    await shop.sleep(5_000);
    const expected: Readonly<Record<string, RegExp>> = {
      members: /^d2 +\S+ +alive +- +[\d.]+ +0 +0 +1 /m,
      doctor: /^2 members, 2 of them answered queries: nothing is wrong\n$/,
      tables: /^shop +flags +1 +2 +0 +-$/m,
      'get shop flags checkout': /^true\n$/,
      reach: /1 pairs of 2 members, 0 with a fault/,
      keys: /^d1 +[\da-f]{8} +-$/m,
      top: /^2 members: 2 alive$/m,
      'rotate-key': /^all members use/,
    };
    let seed = 0;
    for (const [args, pattern] of Object.entries(expected)) {
      const all = [...args.split(' '), '--seed', '10.1.0.1', '--key-file', '-'];
      const { terminal, output, told } = recordingTerminal(all, { input: KEY });
      const makeRuntime = () =>
        createMemoryRuntime({
          network: shop.network,
          host: `10.8.0.${(seed += 1)}`,
          seed: 900 + seed,
        });
      assert.equal(
        await settleFully(shop, run(terminal, makeRuntime)),
        0,
        `${args}: ${told.join()}`,
      );
      assert.match(output(), pattern);
    }
    await shop.close();
  },
);
