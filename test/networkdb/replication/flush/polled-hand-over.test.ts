import assert from 'node:assert/strict';
import { test } from 'node:test';

import { isLasting, spacesOf } from '../../../../src/networkdb/store/spaces.ts';
import { FakeCluster } from '../../../../testkit/peers/fake-membership.ts';

test('in a hand-over, a member without a link fetches the entries of a writer that is gone before it confirms', () => {
  const cluster = new FakeCluster({ links: false, tables: { bulkSyncIntervalMs: false } });
  const [leaver, stayer] = cluster.startOn('prod', ['leaver', 'stayer']);
  assert.ok(leaver && stayer);
  const place = { space: spacesOf('prod').find(isLasting)!, table: 't', key: 'key' };
  const version = { owner: 'gone', time: 1, isDeleted: false, value: 'value' };
  leaver.engine.state.replica.write(place, version, 0, 'remote');
  const confirmation = leaver.engine.confirmations.create({
    network: 'prod',
    scope: 'lasting',
    members: () => ['stayer'],
    onProgress: () => undefined,
    onLeft: () => undefined,
  });
  confirmation.start();
  for (let ms = 0; ms < 2_000 && confirmation.verdicts.size === 0; ms += 1) cluster.clock.runFor(1);
  assert.equal(confirmation.verdicts.get('stayer'), 'holds');
  assert.equal(stayer.get(place)?.owner, 'gone');
});
