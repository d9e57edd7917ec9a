import assert from 'node:assert/strict';
import { test } from 'node:test';

import { keyspaceOf } from '../../../../../src/networkdb/store/keyspaces.ts';
import { DEFAULT_TABLES_OPTIONS } from '../../../../../testkit/default-options.ts';
import { BareGossip } from './bare-gossip.ts';

for (const list of ['own', 'straight'] as const) {
  test(`the warning about a full queue of ${list} writes names the network, also for a lasting table`, (t) => {
    const node = new BareGossip({
      limits: { ...DEFAULT_TABLES_OPTIONS.limits, maxQueuedEvents: 2 },
    });
    node.add(['a']);
    const reached = t.mock.method(node.state.limits, 'reached');
    for (const key of ['x', 'y', 'z']) {
      node.gossip.add(list, node.write(key, { network: keyspaceOf('prod', 'network') }));
    }
    assert.deepEqual(reached.mock.calls[0]?.arguments, ['maxQueuedEvents', { network: 'prod' }]);
  });
}
