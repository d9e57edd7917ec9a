// When a node starts bulk syncs after its join: for its first peer, for members that come back, and periodically.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { slow } from '../../../support/slow.ts';
import type { ScriptedNode, SentSync } from './scripted-node.ts';
import { contentOf, GO, names, nodeWith, only, peersOf, UNREACHABLE } from './scripted-node.ts';

const EVERY_SECOND = { bulkSyncIntervalMs: 1_000 };

/** Runs until the node sends a sync, or for ten seconds. */
function nextSyncs(node: ScriptedNode): SentSync[] {
  for (let ms = 0; ms < 10_000; ms += 10) {
    const sent = node.syncs(10);
    if (sent.length > 0) return sent;
  }
  return [];
}

/** Members appear on a network that the node has joined alone. @returns the results that the node reports */
function meetFirstPeers(node: ScriptedNode, members: readonly string[]): unknown[] {
  const results: unknown[] = [];
  node.rounds.onSynced = (_, result) => void results.push(result);
  node.state.attachments.requireJoined('prod').hasMetPeers = false;
  node.add(members, GO);
  for (const name of members) node.rounds.holderAdded('prod', name);
  return results;
}

test('a node that joined alone syncs once with its first peers, and not with later ones', () => {
  const node = nodeWith([]);
  const results = meetFirstPeers(node, ['a', 'b']);
  assert.equal(node.rounds.isSyncing('prod'), true);
  const requests = node.syncs(50);
  for (const request of requests) node.answerSync(request);
  node.add(['c']);
  node.rounds.holderAdded('prod', 'c');
  node.rounds.holderAdded('a network of others', 'c');
  assert.deepEqual([requests.length, results.length, node.rounds.isSyncing('prod')], [2, 1, false]);
});

test('a node that joined alone needs no sync of its own if its first peer asks first', () => {
  const node = nodeWith([]);
  const results = meetFirstPeers(node, ['a']);
  node.receiveSync('a', { isRequest: true });
  assert.deepEqual([only(node.syncs(50)).isRequest, results], [false, [null]]);
});

test('a restarted member is asked for its own entries, and a Go node for all after a delay', () => {
  const node = nodeWith(['a']);
  node.rounds.nodeRestarted('a');
  assert.equal(only(node.syncs()).ownOnly, true);
  node.add(['go'], GO);
  node.remove('a');
  node.rounds.nodeRestarted('go');
  assert.deepEqual([node.syncs(), peersOf(node.syncs(5_000))], [[], ['go']]);
});

test('a Go node is sent the entries of a member that has restarted, because it has dropped them', () => {
  const node = nodeWith(['a']);
  node.add(['go'], GO);
  node.put('key', { owner: 'a' });
  node.rounds.nodeRestarted('a');
  const reminder = only(node.syncs(1_500).filter(({ to }) => to === 'go'));
  assert.deepEqual(contentOf(reminder), ['@self', '@a', 'key']);
});

test('of the Go members that return together, one is synced with, and so again after the next return', () => {
  const node = nodeWith(['a', 'b', 'c'], GO);
  for (const name of ['a', 'b']) node.rounds.nodeReturned(name);
  const requests = (): string[] => {
    const asked: string[] = [];
    for (let sent = nextSyncs(node); sent.length > 0; sent = nextSyncs(node)) {
      for (const request of sent.filter(({ isRequest }) => isRequest)) {
        asked.push(request.to);
        node.answerSync(request);
      }
      for (const { end } of sent.filter(({ isRequest }) => !isRequest)) end(null);
    }
    return asked;
  };
  assert.match(requests().join(), /^[ab]$/);
  node.rounds.nodeReturned('c');
  assert.deepEqual(requests(), ['c']);
});

test('a member that compares tables gets a comparison when it returns, and no bulk sync', () => {
  const node = nodeWith(['a']);
  node.rounds.nodeReturned('a');
  assert.deepEqual([peersOf(node.comparisons(20)), node.syncs(10_000)], [['a'], []]);
});

test('without an interval, and after a stop, the rounds keep no timer', () => {
  const off = nodeWith([], {}, { bulkSyncIntervalMs: false });
  off.rounds.start();
  const stopped = nodeWith([]);
  stopped.rounds.start();
  stopped.close();
  assert.deepEqual([off.clock.pendingCount, stopped.clock.pendingCount], [0, 0]);
});

test('a round syncs the networks that it shares with a member in one request, also with a Go node', () => {
  const node = nodeWith(['go'], GO, EVERY_SECOND);
  node.join('second');
  node.attach('go', 'second');
  node.rounds.start();
  for (let round = 0; round < 2; round += 1) {
    const request = only(nextSyncs(node));
    node.answerSync(request);
    assert.deepEqual([request.networks, node.syncs()], [['prod', 'second'], []]);
  }
});

test('a round tries a second Go node if the first fails, and then only the one whose turn it is', () => {
  const node = nodeWith(['a', 'b', 'c'], GO, EVERY_SECOND);
  node.rounds.start();
  const first = only(nextSyncs(node));
  first.end(UNREACHABLE);
  const second = only(node.syncs());
  second.end(UNREACHABLE);
  assert.notEqual(first.to, second.to);
  only(node.syncs()).end(UNREACHABLE);
  assert.deepEqual(node.syncs(), []);
});

test('a node that is closed during a round tries no second member', () => {
  const node = nodeWith(['a', 'b'], GO, EVERY_SECOND);
  node.rounds.start();
  only(nextSyncs(node));
  node.close();
  assert.deepEqual(node.syncs(), []);
});

test('no round starts during a slow one, nor within an interval after it', () => {
  const node = nodeWith(['a'], GO, EVERY_SECOND);
  node.rounds.start();
  const request = only(nextSyncs(node));
  assert.deepEqual(node.syncs(3_500), []);
  node.answerSync(request);
  assert.deepEqual([node.syncs(1_000).length, node.syncs(1_000).length], [0, 1]);
});

slow('a round gets through thousands of networks on which the node is alone', () => {
  const node = nodeWith([], {}, EVERY_SECOND);
  for (const network of [...names(10_000), 'shared']) node.join(network);
  node.list('a', GO);
  node.attach('a', 'shared');
  node.rounds.start();
  assert.deepEqual(only(nextSyncs(node)).networks, ['shared']);
});
