import assert from 'node:assert/strict';

import { playDelivery } from '../../sim/experiments/delivery/play.ts';
import { shareOf } from '../../testkit/report/statistics.ts';
import { histogramMean } from '../../sim/tables/histogram.ts';
import { slow } from '../support/slow.ts';

slow("Go's rules miss one of nine nodes as often as the model predicts", async () => {
  const { events, missed, copies, allMs } = await playDelivery({
    ...{ way: 'go', wire: 'memberlist', nodes: 9, lossPercent: 0, seed: 4, events: 300 },
  });
  const { low, high } = shareOf(missed, events);
  assert.ok(low <= 0.064 && 0.064 <= high, `${missed} of ${events}`);
  assert.equal(allMs.length, events - missed);
  // Each node sends four copies, unless it never received the event.
  const mean = histogramMean(copies);
  assert.ok(mean > 3.95 && mean < 4, `${mean}`);
});

slow('table events reach every node at 25 % loss, and arrive promptly without loss', async () => {
  const cluster = { way: 'tables', wire: 'protobuf', nodes: 5, seed: 1, events: 15 } as const;
  const lossy = await playDelivery({ ...cluster, lossPercent: 25 });
  assert.deepEqual([lossy.missed, lossy.allMs.length], [0, 15]);
  const calm = await playDelivery({ ...cluster, lossPercent: 0 });
  assert.ok(Math.max(...calm.allMs) < 50);
  const copies = [lossy, calm].map((each) => histogramMean(each.copies));
  assert.equal(copies[1], 4 / 5, 'without loss, one copy for each of the four receivers');
  assert.ok((copies[0] ?? 0) > 4 / 5, copies.join(' '));
  assert.ok(calm.bytes.tables > 0 && calm.bytes.probe > 0);
});
