import assert from 'node:assert/strict';

import type { Table } from '../../../../src/networkdb/index.ts';
import { Network, utf8 } from '../../../../src/networkdb/index.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { FakeCluster } from '../../../../testkit/peers/fake-membership.ts';

export interface Pair {
  readonly cluster: FakeCluster;
  readonly a: FakeNode;
  readonly b: FakeNode;
  readonly ours: Table<string>;
  readonly theirs: Table<string>;
}

/** Two nodes on one network, and each one's handle of the text table `t`. */
export function pair(network = 'n'): Pair {
  const cluster = new FakeCluster();
  const [a, b] = cluster.startAll(['a', 'b']);
  assert.ok(a && b);
  const [ours, theirs] = [a, b].map((node) => new Network(node.engine, network).table('t', utf8()));
  assert.ok(ours && theirs);
  cluster.clock.runFor(2_000);
  return { cluster, a, b, ours, theirs };
}
