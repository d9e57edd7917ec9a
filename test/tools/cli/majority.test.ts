import assert from 'node:assert/strict';

import { metricsText } from '../../../src/tools/diagnostics/metrics.ts';
import type { FlushOptions, FlushResult } from '../../../src/index.ts';
import { Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

/* When failed members block a majority, the flush, `status` and the metrics must say so. */

function flushOn(shop: Shop, member: number, options: FlushOptions = {}): Promise<FlushResult> {
  const network = shop.node(member).db.network('shop')!;
  return shop.settle(network.flush({ members: 'majority', timeoutMs: 1_000, ...options }));
}

slow(
  'an old replica that is killed after its successor has started blocks a majority until it is forgotten',
  async () => {
    const shop = await Shop.of(1);
    await shop.sleep(70_000);
    await shop.add();
    await shop.kill(1);
    await shop.sleep(20_000);
    const gauge = () => /^networkdb_lost_majorities (.*)/m.exec(metricsText(shop.node(2).db))?.[1];
    await flushOn(shop, 2, { majorityOf: 1 });
    // No flush has relied on the estimate so far.
    assert.equal((await shop.run(['status'])).exitCode, 0);
    assert.equal(gauge(), '0');

    await assert.rejects(flushOn(shop, 2), {
      message: /only 1 of 2 members .* failed members still count \(d1\).*networkdb forget/,
    });
    const { output, exitCode } = await shop.run(['status']);
    assert.match(output, /no majority on shop: only 1 of 2 members .*\(d1\)/);
    assert.equal(exitCode, 1);
    assert.equal(gauge(), '1');

    await shop.run(['forget', 'd1']);
    assert.equal(gauge(), '0');
    await flushOn(shop, 2);
    assert.equal((await shop.run(['status'])).exitCode, 0);
    await shop.close();
  },
);

slow(
  'status reports a lost majority if one member flushes and only another has seen the failures',
  async () => {
    const shop = await Shop.of(4);
    for (const member of [2, 3, 4]) await shop.kill(member);
    await shop.sleep(30_000);
    await shop.add();
    await assert.rejects(flushOn(shop, 5), {
      message: /only 2 of 4 .*networkdb status names them/,
    });
    assert.match((await shop.run(['status'])).output, /no majority on shop: only 2 of 4 members/);
    await shop.add();
    await flushOn(shop, 5);
    assert.doesNotMatch((await shop.run(['status'])).output, /majority/);
    await shop.close();
  },
);

slow('a flush that times out names the members that have not confirmed', async () => {
  const shop = await Shop.of(3);
  shop.split(1);
  const expected = [
    ['all', /ms: no confirmation from d2, d3$/],
    [
      'majority',
      /ms: only 1 of 3 members have them, which is no majority; no confirmation from d2, d3$/,
    ],
    [1, /ms: 0 of 1 other members have them; no confirmation from d2, d3$/],
  ] as const;
  for (const [members, message] of expected)
    await assert.rejects(flushOn(shop, 1, { members, timeoutMs: 100 }), { message });
  await shop.close();
});
