import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NodeRecord, NodeState } from '../../../../src/networkdb/replica/peers/nodes.ts';
import { NodeTable } from '../../../../src/networkdb/replica/peers/nodes.ts';

function record(name: string, host: string, state: NodeState = 'active'): NodeRecord {
  const address = { host, port: 7946 };
  const isMember = state === 'active';
  const [metadata, startId] = [new Uint8Array(0), new Uint8Array(0)];
  return {
    name,
    address,
    metadata,
    features: null,
    machine: 0,
    startId,
    state,
    isMember,
    time: 0,
    expiresAt: 0,
    heardAt: null,
    lastStop: null,
  };
}

test('a node is found by its current address until it is removed', () => {
  const nodes = new NodeTable();
  const a = record('a', '10.0.0.1');
  const there = { host: '10.0.0.1', port: 7946 };
  const elsewhere = { host: '10.0.0.2', port: 7946 };
  nodes.add(a);
  assert.deepEqual(nodes.allAt(there), [a]);
  assert.deepEqual(nodes.allAt({ ...there, port: 1 }), []);
  nodes.setAddress(a, elsewhere);
  assert.deepEqual(nodes.allAt(there), []);
  assert.deepEqual(nodes.allAt(elsewhere), [a]);
  const again = record('a', '10.0.0.1');
  nodes.add(again);
  assert.deepEqual(nodes.allAt(elsewhere), []);
  assert.deepEqual(nodes.allAt(there), [again]);
  nodes.remove('a');
  assert.deepEqual(nodes.allAt(there), []);
});

test('an address lookup finds the nodes in every state', () => {
  const nodes = new NodeTable();
  const at = { host: '10.0.0.1', port: 7946 };
  for (const state of ['left', 'failed', 'active'] as const) {
    const newest = record(state, at.host, state);
    nodes.add(newest);
    assert.equal(nodes.allAt(at).at(-1), newest);
  }
  assert.equal(nodes.allAt(at).length, 3);
  assert.deepEqual(nodes.names('left'), ['left']);
});
