// What the monitor behind the `converged` event sends, and how it stops.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ConvergenceMonitor } from '../../../../src/networkdb/replication/repair/convergence.ts';
import type { ScriptedNode } from '../sync/scripted-node.ts';
import { names, nodeWith, only } from '../sync/scripted-node.ts';

function listen(node: ScriptedNode) {
  const monitor = new ConvergenceMonitor(node.state, node.repairs.client);
  const reported: string[] = [];
  const start = (): void => monitor.start(({ network }) => reported.push(network));
  start();
  return { monitor, reported, start };
}

test('a member that does not confirm is asked less and less often, down to every 4 s', () => {
  const node = nodeWith(['a']);
  listen(node);
  const times = node.comparisons(12_000).map(({ at }) => at);
  assert.deepEqual(times, [500, 1_000, 2_000, 4_000, 8_000, 12_000]);
});

test('a large network does not keep a small one from being asked', () => {
  const node = nodeWith(names(200));
  node.join('small');
  node.attach('m0', 'small');
  listen(node);
  assert.ok(node.comparisons(750).some(({ keyspaces }) => keyspaces[0]?.name === 'small'));
});

test('a monitor that was stopped keeps no timer, and tells its next listener of the same state again', () => {
  const node = nodeWith(['a']);
  const { monitor, reported, start } = listen(node);
  for (const expected of [['prod'], ['prod', 'prod']]) {
    node.answerComparison(only(node.comparisons(500)));
    node.run(1_000);
    monitor.stop();
    assert.deepEqual([reported, node.clock.pendingCount], [expected, 0]);
    start();
  }
});

test('a listener that stops the monitor hears of no further network', () => {
  const node = nodeWith([]);
  node.join('second');
  const monitor = new ConvergenceMonitor(node.state, node.repairs.client);
  const reported: string[] = [];
  monitor.start(({ network }) => {
    reported.push(network);
    monitor.stop();
  });
  node.run(2_000);
  assert.deepEqual(reported, ['prod']);
});

test('a monitor closes its request for a state that has passed', (t) => {
  const node = nodeWith(['a']);
  const { client } = node.repairs;
  const open = client.open.bind(client);
  let answerCount = 0;
  t.mock.method(client, 'open', () => open(() => (answerCount += 1)));
  listen(node);
  const request = only(node.comparisons(500));
  node.answerComparison(request);
  node.put('key');
  node.run(250);
  node.answerComparison(request);
  assert.equal(answerCount, 1);
});
