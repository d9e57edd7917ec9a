// How a node answers the comparisons of its peers, and what it learns of their lag.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { ComparedRange, ComparedKeyspace } from '../../../../src/codec/index.ts';
import {
  listOf,
  rangeTo,
  summarizeKeyspace,
  WHOLE_KEYSPACE,
} from '../../../../src/networkdb/replication/compare/ranges.ts';
import { keyspaceOf } from '../../../../src/networkdb/store/keyspaces.ts';
import type { ScriptedNode } from '../sync/scripted-node.ts';
import {
  contentOf,
  LASTING,
  names,
  nodeWith,
  only,
  OWNED,
  peersOf,
} from '../sync/scripted-node.ts';

const NOTHING = rangeTo(WHOLE_KEYSPACE.upTo, 'ids');
const OTHER_CHECKSUM = { ...rangeTo(WHOLE_KEYSPACE.upTo, 'checksum'), hashes: [1, 1] };

const whole = (range: ComparedRange, name = OWNED): ComparedKeyspace[] => [
  { name, ranges: [range] },
];

/** A peer asks, in a repair that leaves out no write. */
function ask(node: ScriptedNode, number: number, keyspaces = whole(NOTHING), peer = 'a'): void {
  node.receiveComparison(peer, { number, keyspaces, settled: Number.MAX_SAFE_INTEGER });
}

const missingAt = (node: ScriptedNode): number | undefined =>
  node.repairs.server.lag.snapshot()['a']?.missingEntries;

test('a request gets its entries once, before its answer, and a restarted member may use its number again', () => {
  const node = nodeWith(['a']);
  node.put('key');
  ask(node, 1);
  const sync = only(node.syncs());
  assert.deepEqual([contentOf(sync), node.comparisons()], [['@self', 'key'], []]);
  sync.end(null);
  ask(node, 1);
  assert.deepEqual([only(node.comparisons()).hasEntries, node.syncs()], [true, []]);
  node.remove('a');
  node.state.replica.activate(node.record('a'));
  ask(node, 1);
  assert.deepEqual([node.syncs().length, node.count('comparisons.sent')], [1, 2]);
});

test('a member gets no further entries, and no answer that says it lacks none, while others are on their way to it', () => {
  const node = nodeWith(['a']);
  node.put('key');
  ask(node, 1);
  ask(node, 2);
  assert.deepEqual([node.syncs().length, node.comparisons()], [1, []]);
});

test('eight requests are compared at once, and none for a member that has failed meanwhile is answered', () => {
  const node = nodeWith(names(9));
  node.fill(130);
  for (const peer of names(9)) ask(node, 1, whole(NOTHING), peer);
  node.remove('m0');
  assert.deepEqual(peersOf(node.syncs()).sort(), names(8).slice(1));
  assert.equal(node.count('comparisons.refused'), 1);
  assert.equal(node.repairs.server.lag.snapshot()['m0'], undefined);
});

test('a check is told that a network differs if this node is not on it, and a repair is told nothing', () => {
  const node = nodeWith(['a']);
  const keyspaces = whole(OTHER_CHECKSUM, keyspaceOf('elsewhere', 'owner'));
  ask(node, 1, keyspaces);
  node.receiveComparison('a', { number: 2, keyspaces });
  const { number, keyspaces: differing } = only(node.comparisons());
  assert.deepEqual([number, differing.length], [2, 1]);
});

test('a node that is leaving serves repairs, but confirms no check', () => {
  const node = nodeWith(['a']);
  node.state.life.beginLeave();
  const keyspaces = [summarizeKeyspace(node.state.store, OWNED)];
  ask(node, 1, keyspaces);
  node.receiveComparison('a', { number: 2, keyspaces });
  assert.equal(only(node.comparisons()).number, 1);
});

test('an answer marks equal ranges too, so that the range that differs has the right start', () => {
  const node = nodeWith(['a']);
  const equal = [1, 2].map((time) => rangeTo({ owner: 'a', time, hash: 0 }, 'same'));
  ask(node, 1, [{ name: OWNED, ranges: [...equal, OTHER_CHECKSUM] }]);
  const { ranges } = only(only(node.comparisons()).keyspaces);
  assert.deepEqual([ranges.map(({ kind }) => kind), ranges[0]?.time], [['same', 'differs'], 2]);
});

test("a tombstone that has left a peer's checksums leaves this node's too, and is not sent", () => {
  const [node, peer] = [nodeWith(['a']), nodeWith([])];
  const checksumAt = ({ state }: ScriptedNode) => state.store.checksumOf(LASTING);
  node.put('key', { keyspace: LASTING, isDeleted: true });
  const tombstone = peer.put('key', { keyspace: LASTING, isDeleted: true });
  peer.state.store.uncount(tombstone);
  assert.notDeepEqual(checksumAt(node), checksumAt(peer));
  ask(node, 1, whole(listOf(peer.state.store, LASTING, WHOLE_KEYSPACE), LASTING));
  assert.deepEqual([checksumAt(node), node.syncs()], [checksumAt(peer), []]);
});

test('the version vectors are shared only for a lasting keyspace of a joined network whose checksum matches', () => {
  const node = nodeWith(['a']);
  const askFor = (keyspaces: ComparedKeyspace[]): unknown[] => {
    node.receiveComparison('a', { number: 1, wantsMemory: true, keyspaces });
    return node.comparisons().map(({ memories = [] }) => memories.map(({ keyspace }) => keyspace));
  };
  const keyspaces = [OWNED, LASTING, keyspaceOf('elsewhere', 'network')];
  assert.deepEqual(askFor(keyspaces.map((it) => summarizeKeyspace(node.state.store, it))), [
    [LASTING],
  ]);
  assert.deepEqual(
    [askFor(whole(OTHER_CHECKSUM, LASTING)), askFor([{ name: LASTING, ranges: [] }])],
    [[], []],
  );
});

test('a request that names a keyspace twice, or a time that no entry can have, is malformed', () => {
  const node = nodeWith(['a']);
  for (const keyspaces of [
    [...whole(NOTHING), ...whole(NOTHING)],
    whole({ ...NOTHING, time: 2n ** 60n }),
  ])
    assert.throws(() => ask(node, 1, keyspaces), { code: 'ERR_CODEC_MALFORMED' });
});

test('lag comes only from a repair that was seen from its first request to its last', () => {
  const node = nodeWith(['a']);
  node.fill(2);
  const fetch = (number: number): void => {
    ask(node, number);
    only(node.syncs()).end(null);
  };
  fetch(1);
  node.receiveComparison('a', {
    number: 2,
    keyspaces: [summarizeKeyspace(node.state.store, OWNED)],
  });
  assert.equal(missingAt(node), undefined);
  ask(node, 3, whole(OTHER_CHECKSUM));
  fetch(4);
  assert.equal(missingAt(node), 2);
  node.put('third');
  fetch(5);
  assert.equal(missingAt(node), 2);
  ask(node, 6, whole(OTHER_CHECKSUM));
  node.remove('a');
  node.state.replica.activate(node.record('a'));
  fetch(7);
  assert.equal(missingAt(node), undefined);
});

test('a member with a matching checksum has no lag, and one that shares no network any more is not listed', () => {
  const node = nodeWith(['a']);
  const seen = [true, false].map((isMember) => {
    if (!isMember) node.state.replica.detach('a', 'prod', 2);
    node.repairs.heardChecksum('a', node.repairs.checksumFor('a'));
    return missingAt(node);
  });
  assert.deepEqual(seen, [0, undefined]);
});

test('the bytes of an answer are counted', () => {
  const node = nodeWith(['a']);
  const sizes: number[] = [];
  node.state.membership.sender = {
    ...node.state.membership.sender,
    sendToMembers: (_members, message) => void sizes.push(message.length),
  };
  ask(node, 1, whole(OTHER_CHECKSUM));
  assert.equal(node.count('comparisons.bytes'), only(sizes));
});
