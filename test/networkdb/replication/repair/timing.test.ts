// When a node starts a repair, and with whom.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NO_BYTES } from '../../../../src/codec/index.ts';
import { rangeTo, WHOLE_KEYSPACE } from '../../../../src/networkdb/replication/compare/ranges.ts';
import type { ScriptedNode, SentComparison } from '../sync/scripted-node.ts';
import { contentOf, GO, names, nodeWith, only, OWNED, peersOf } from '../sync/scripted-node.ts';

const OTHER_CHECKSUM = new Uint8Array(8).fill(1);

/** An answer which says that the peer holds so many entries, and that its checksum differs. */
const holding = (count: number) => ({
  keyspaces: [{ name: OWNED, ranges: [{ ...rangeTo(WHOLE_KEYSPACE.upTo, 'differs'), count }] }],
});

const agree = (node: ScriptedNode, peer: string): void =>
  node.repairs.heardChecksum(peer, node.repairs.checksumFor(peer));

/** Lets an ack differ. @returns what the node sends in the next half second */
function differ(node: ScriptedNode, peer = 'a'): SentComparison[] {
  node.repairs.heardChecksum(peer, OTHER_CHECKSUM);
  return node.comparisons(500);
}

/** Lets a peer invite the node. @returns what the node sends at once */
function invite(node: ScriptedNode, peer = 'a'): SentComparison[] {
  node.receiveComparison(peer);
  return node.comparisons(20);
}

/** The peer sends entries in answer to a request, and the node stores or refuses one. */
function deliver(node: ScriptedNode, request: SentComparison, fate: 'fetched' | 'refused'): void {
  node.repairs[fate]();
  node.repairs.applied(request.to, false);
  node.repairs[fate]();
  node.repairs.applied(request.to, true);
  node.answerComparison(request, { hasEntries: true });
}

/** A node whose repairs with `a` have found nothing so often that it now waits 4 s. */
function backedOff(): ScriptedNode {
  const node = nodeWith(['a', 'b']);
  for (const backoffMs of [1_000, 2_000, 0]) {
    node.answerComparison(only(differ(node)));
    node.run(backoffMs);
  }
  return node;
}

test('repairs that find nothing pause for up to 30 s, but only for 4 s if the peer does not answer', () => {
  for (const isAnswered of [true, false]) {
    const node = nodeWith(['a']);
    const pauses: number[] = [];
    for (let endedAt = 0; pauses.length < 8;) {
      const [request] = differ(node);
      if (request === undefined) continue;
      pauses.push((request.at - 500 - endedAt) / 1_000);
      if (isAnswered) node.answerComparison(request);
      else node.comparisons(2_000);
      endedAt = node.clock.now();
    }
    assert.deepEqual(pauses, isAnswered ? [0, 1, 2, 4, 8, 16, 30, 30] : [0, 1, 2, 4, 4, 4, 4, 4]);
  }
});

test('a long pause holds against invitations, but not for other members', () => {
  const node = backedOff();
  assert.deepEqual([invite(node), peersOf(invite(node, 'b'))], [[], ['b']]);
});

test('a pause ends when checksums match, when the member comes back, or when its entries arrive late', () => {
  const ends: ((node: ScriptedNode) => void)[] = [
    (node) => agree(node, 'a'),
    (node) => {
      node.remove('a');
      node.state.replica.activate(node.record('a'));
    },
    (node) => {
      node.repairs.fetched();
      node.repairs.applied('a', true);
    },
  ];
  for (const end of ends) {
    const node = backedOff();
    end(node);
    assert.deepEqual(peersOf(differ(node)), ['a']);
  }
});

test('a member that fails before its repair begins is not made to pause when it is back', () => {
  const node = nodeWith(['a']);
  node.repairs.heardChecksum('a', OTHER_CHECKSUM);
  node.remove('a');
  assert.deepEqual(node.comparisons(500), []);
  node.state.replica.activate(node.record('a'));
  assert.deepEqual(peersOf(differ(node)), ['a']);
});

test('members that have no checksums, cannot compare or have failed start no repair and get no answer', () => {
  const node = nodeWith(['a', 'failed']);
  node.add(['old'], GO);
  node.remove('failed');
  node.repairs.heardChecksum('a', NO_BYTES);
  node.repairs.heardChecksum('old', OTHER_CHECKSUM);
  node.repairs.hurry('old');
  for (const peer of ['old', 'failed', 'unknown']) node.receiveComparison(peer, holding(1));
  assert.deepEqual([node.comparisons(1_000), node.repairs.checksumFor('old').length], [[], 0]);
});

test('of ten members that invite a node at once, it compares with three, one after the other', () => {
  const node = nodeWith(names(10));
  for (const name of names(10)) node.receiveComparison(name);
  const peers = new Set<string>();
  for (let repair = 0; repair < 3; repair += 1) {
    const request = only(node.comparisons(100));
    peers.add(request.to);
    node.answerComparison(request);
  }
  assert.deepEqual([peers.size, node.comparisons(1_000)], [3, []]);
});

test('an invitation replaces a planned repair', () => {
  const node = nodeWith(['a', 'b']);
  node.repairs.heardChecksum('a', OTHER_CHECKSUM);
  node.receiveComparison('b');
  assert.deepEqual([...new Set(peersOf(node.comparisons(1_000)))], ['b']);
});

test('members that fail give up their repair and their place in the queue', () => {
  const node = nodeWith(['a', 'b', ...names(20)]);
  only(invite(node));
  for (const name of [...names(20), 'b']) node.receiveComparison(name);
  for (const name of [...names(20), 'a']) node.remove(name);
  assert.deepEqual(peersOf(node.comparisons(20)), ['b']);
});

test('only a repair that has fetched entries is followed by invitations', () => {
  const node = nodeWith(['a', 'b']);
  deliver(node, only(invite(node)), 'fetched');
  assert.deepEqual(
    [peersOf(node.comparisons()), node.count('comparisons.fetched')],
    [['a', 'b'], 2],
  );
  node.answerComparison(only(invite(node)));
  assert.deepEqual(node.comparisons(10_000), []);
});

test('nobody is invited if the peer has left the network by the end of its repair', () => {
  const node = nodeWith(['a']);
  const request = only(invite(node));
  node.state.replica.detach('a', 'prod', 2);
  deliver(node, request, 'fetched');
  assert.deepEqual(node.comparisons(), []);
});

test('a repair whose answer is lost after its entries is followed by another', () => {
  const node = nodeWith(['a']);
  const { number } = only(invite(node));
  node.repairs.fetched();
  node.repairs.applied('a', true);
  const requests = node.comparisons(220).filter(({ keyspaces }) => keyspaces.length > 0);
  assert.notEqual(only(requests).number, number);
});

test('a peer that is behind is invited to fetch first, and examined thoroughly 3 s later', () => {
  const node = nodeWith(['a']);
  node.fill(513);
  node.answerComparison(only(invite(node)), holding(100));
  assert.deepEqual(only(node.comparisons(2_999)).keyspaces, []);
  node.answerComparison(only(node.comparisons(1)), holding(100));
  assert.ok(only(only(node.comparisons()).keyspaces).ranges.length > 1);
});

test('a round compares by stream only if no ack has brought a checksum since the last one', () => {
  nodeWith([]).repairs.round();
  const node = nodeWith(['a']);
  agree(node, 'a');
  node.repairs.round();
  assert.deepEqual(node.comparisons(), []);
  node.repairs.round();
  const request = only(node.comparisons(1_000));
  node.answerComparison(request);
  assert.deepEqual([request.route, only(differ(node)).route], ['stream', 'packets']);
});

test('a repair leaves out the writes of the last second or two', () => {
  const node = nodeWith(['a']);
  const times = [1, 2, 3].map((second) => {
    node.run(1_000);
    const { time } = node.put(`key ${second}`);
    node.repairs.checksumFor('a');
    return time;
  });
  assert.equal(only(invite(node)).settled, times[1]);
});

test('fetched entries count as stable from then on, so that they can be passed on', () => {
  const node = nodeWith(['a']);
  node.receiveComparison('a', { isAnswer: true, hasEntries: true, settled: 500 });
  node.run(1_000);
  assert.equal(only(invite(node)).settled, 500);
});

test('a node that gets no acks still lets its writes settle, and so serves them', () => {
  const node = nodeWith(['a']);
  node.put('first');
  node.put('second');
  const keyspaces = [{ name: OWNED, ranges: [rangeTo(WHOLE_KEYSPACE.upTo, 'ids')] }];
  node.run(1_000);
  node.receiveComparison('a', { isAnswer: true });
  node.run(1_000);
  node.receiveComparison('a', { number: 1, settled: 1, keyspaces });
  assert.deepEqual(contentOf(only(node.syncs())), ['@self', 'first', 'second']);
});

test('an entry that the checksums exclude is sent back when it beats a fetched one', () => {
  const node = nodeWith(['a', 'failed']);
  const entries = [node.put('counted'), node.put('hidden', { owner: 'failed' })];
  node.remove('failed');
  for (const entry of entries) node.repairs.noteNewerLocal(entry);
  node.repairs.applied('a', true);
  assert.deepEqual(contentOf(only(node.syncs())), ['@failed', 'hidden']);
});

test('refused entries count once per repair, and are warned of again only after the checksums have matched', (t) => {
  const node = nodeWith(['a']);
  const warn = t.mock.method(node.state.limits, 'diverged');
  const seen = [false, false, true].map((hasMatched) => {
    if (hasMatched) agree(node, 'a');
    deliver(node, only(invite(node)), 'refused');
    return [node.count('comparisons.limited'), warn.mock.callCount()].join();
  });
  assert.deepEqual(seen, ['1,1', '2,1', '3,2']);
});

test('one mismatch is put down to a write in flight, but a second starts a repair although the writes go on', () => {
  const node = nodeWith(['a', 'b']);
  const repairs = ['first', 'second'].map((key) => {
    agree(node, 'b');
    node.repairs.heardChecksum('a', OTHER_CHECKSUM);
    node.put(key);
    return peersOf(node.comparisons(500));
  });
  assert.deepEqual(repairs, [[], ['a']]);
});
