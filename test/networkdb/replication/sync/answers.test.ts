// When a node answers bulk sync requests, and how many it keeps waiting.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { DEFAULT_TABLES_OPTIONS } from '../../../../testkit/default-options.ts';
import type { ScriptedNode } from './scripted-node.ts';
import { names, nodeWith, only, peersOf, UNREACHABLE } from './scripted-node.ts';

const limited = (maxWaitingAnswers: number) => ({
  limits: { ...DEFAULT_TABLES_OPTIONS.limits, maxWaitingAnswers },
});

function ask(node: ScriptedNode, peer: string, number = 1): void {
  node.receiveSync(peer, { isRequest: true, numbers: [number] });
}

/** A member has restarted at another address. @returns the members that are answered */
function move(node: ScriptedNode, peer: string): string[] {
  const record = node.record(peer);
  const address = { host: '10.2.0.1', port: record.address.port };
  node.state.replica.renew(record, { address, metadata: record.metadata });
  node.bulkSync.nodeJoined(peer);
  return peersOf(node.syncs());
}

test('a request is answered once its sender is known, up to 5 s after it was last repeated', () => {
  const node = nodeWith(['known']);
  ask(node, 'joiner', 1);
  node.run(4_000);
  ask(node, 'joiner', 2);
  ask(node, 'known');
  assert.deepEqual(peersOf(node.syncs(4_000)), ['known']);
  node.add(['joiner']);
  node.bulkSync.nodeJoined('joiner');
  assert.deepEqual(only(node.syncs(10_000)).numbers, [1, 2]);
  assert.equal(node.count('sync.unanswered'), 0);
});

test('requests of senders that stay unknown are dropped, counted and limited', () => {
  const node = nodeWith([], {}, limited(2));
  for (const peer of names(3)) ask(node, peer);
  const seen = (): number[] => [node.bulkSync.waitingAnswers, node.count('sync.unanswered')];
  assert.deepEqual([seen(), node.warnings], [[2, 1], ['WARN_LIMIT']]);
  assert.deepEqual([node.syncs(29_000), seen()], [[], [2, 1]]);
  assert.deepEqual([node.syncs(1_000), seen()], [[], [0, 3]]);
});

test('eight members are answered at once, each with one answer at a time', () => {
  const node = nodeWith(names(10));
  for (const peer of ['m0', ...names(10)]) ask(node, peer);
  const sent = node.syncs();
  assert.deepEqual(peersOf(sent), names(8));
  sent[1]?.end(UNREACHABLE);
  assert.deepEqual(peersOf(node.syncs()), ['m8']);
  sent[0]?.end(null);
  assert.deepEqual(peersOf(node.syncs()), ['m0']);
  assert.deepEqual([node.count('sync.answered'), node.count('sync.answerFailed')], [1, 1]);
  const { m0, m1 } = node.bulkSync.peerSyncs.snapshot();
  assert.deepEqual([m0?.answered, m1?.answerFailed], [1, 1]);
});

test('a closed node starts none of the answers that were waiting', () => {
  const node = nodeWith(names(9));
  for (const peer of names(9)) ask(node, peer);
  const sent = node.syncs();
  node.close();
  for (const { end } of sent) end(null);
  assert.deepEqual(node.syncs(), []);
});

test('an answer that still hangs is repeated if its member has moved within 30 s', () => {
  const node = nodeWith(['a', 'b', 'late', 'silent']);
  for (const peer of ['a', 'b', 'late']) ask(node, peer);
  node.syncs(29_000);
  node.bulkSync.nodeJoined('b');
  assert.deepEqual(node.syncs(), []);
  assert.deepEqual([move(node, 'a'), move(node, 'silent')], [['a'], []]);
  node.run(1_000);
  assert.deepEqual(move(node, 'late'), []);
});

test('a delivered answer is repeated only if its member has moved within 5 s', () => {
  const node = nodeWith(['a', 'late']);
  for (const peer of ['a', 'late']) ask(node, peer);
  for (const { end } of node.syncs()) end(null);
  node.run(4_000);
  assert.deepEqual(move(node, 'a'), ['a']);
  node.run(1_000);
  assert.deepEqual(move(node, 'late'), []);
});

test('answers are kept for a repeat only for the latest maxWaitingAnswers members', () => {
  for (const [last, repeated] of [
    ['b', ['a']],
    ['d', []],
  ] as const) {
    const node = nodeWith(['a', 'b', 'c', 'd'], {}, limited(3));
    for (const peer of ['a', 'b', 'c', last]) {
      ask(node, peer);
      only(node.syncs()).end(null);
    }
    assert.deepEqual(move(node, 'a'), repeated);
  }
});

test("a member's request replaces this node's own sync only if there is no third member", () => {
  for (const members of [['a'], ['a', 'b']]) {
    const node = nodeWith(members);
    node.state.attachments.requireJoined('prod').hasMetPeers = false;
    node.rounds.holderAdded('prod', 'a');
    ask(node, 'a');
    assert.equal(
      node.syncs(100).some(({ isRequest }) => isRequest),
      members.length === 2,
    );
  }
});
