// A large sync offers its entries first. Two scripted nodes exchange the messages.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { SeededRandom } from '../../../../src/runtime/index.ts';
import { seedsUpTo, slow } from '../../../support/slow.ts';
import type { ScriptedNode } from './scripted-node.ts';
import { contentOf, LASTING, nodeWith, only, OWNED } from './scripted-node.ts';

/** Each node knows the other as `a`. */
function pair(): [sender: ScriptedNode, receiver: ScriptedNode] {
  return [nodeWith(['a']), nodeWith(['a'])];
}

/** Requests a sync, and carries its offer. @returns the keys that the sync then sends */
function sync(sender: ScriptedNode, receiver: ScriptedNode, between?: () => void): string[] {
  sender.bulkSync.request('a', ['prod'], 'all');
  for (let asked = sender.comparisons(); asked.length > 0; asked = sender.comparisons()) {
    receiver.receiveComparison('a', { ...only(asked), node: 'a' });
    between?.();
    sender.receiveComparison('a', { ...only(receiver.comparisons()), node: 'a' });
  }
  assert.deepEqual(receiver.syncs(), []);
  const keys: string[] = [];
  for (let chunks = sender.syncs(); chunks.length > 0; chunks = sender.syncs()) {
    keys.push(...contentOf(only(chunks)));
    only(chunks).end(null);
  }
  return keys.filter((key) => !key.startsWith('@'));
}

function waitingOffer(value = 'x'): { node: ScriptedNode; ends: (string | undefined)[] } {
  const node = nodeWith(['a']);
  const ends: (string | undefined)[] = [];
  node.fill(500, { value });
  node.bulkSync.request('a', ['prod'], 'all', (error) => ends.push(error?.code));
  return { node, ends };
}

// @shows saving-29
slow('a sync sends exactly the entries that its receiver lacks', () => {
  for (const seed of seedsUpTo(12)) {
    const random = new SeededRandom(seed);
    const below = (limit: number): number => random.uint32() % limit;
    const [sender, receiver] = pair();
    const [owners, rarity] = [1 + below(2) * below(300), 3 + below(2) * below(500)];
    const lacked: string[] = [];
    for (let at = 0; at < 3_000; at += 1) {
      const location =
        at % 4 === 0 ? { keyspace: OWNED } : { keyspace: LASTING, owner: `o${below(owners)}` };
      const version = { ...location, time: 1 + below(2_000), isDeleted: at % 10 === 1 };
      const fate = below(rarity);
      if (fate !== 0) sender.put(`k${at}`, version);
      if (fate !== 1) receiver.put(`k${at}`, version);
      else lacked.push(`k${at}`);
    }
    assert.deepEqual(sync(sender, receiver).sort(), lacked.sort(), `seed ${seed}`);
  }
});

test('a key is sent although an overwrite moves it into a range that has matched', () => {
  const [sender, receiver] = pair();
  for (let time = 1; time <= 3_000; time += 1)
    for (const node of time === 5 ? [sender] : [sender, receiver]) node.put(`k${time}`, { time });
  const overwrite = (): void => void sender.put('k5', { time: 2_000 });
  assert.deepEqual(sync(sender, receiver, overwrite), ['k5']);
});

test('a tombstone that the checksums exclude is sent although they match', () => {
  const [sender, receiver] = pair();
  for (let time = 1; time <= 500; time += 1)
    for (const node of [sender, receiver]) node.put(`k${time}`, { time });
  const late = sender.put('late', { time: 7, isDeleted: true });
  late.group.entries.uncount(late);
  assert.deepEqual(sync(sender, receiver), ['late']);
});

test('a small sync is sent without an offer', () => {
  const node = nodeWith(['a']);
  node.fill(100);
  node.bulkSync.request('a', ['prod'], 'all');
  assert.deepEqual([node.comparisons().length, node.syncs().length], [0, 1]);
});

test('a member whose answer to an offer names no range is sent everything', () => {
  const { node } = waitingOffer();
  node.answerComparison(only(node.comparisons()));
  assert.equal(contentOf(only(node.syncs())).length, 501);
});

test('an unanswered offer is repeated by stream, and times out like a chunk', () => {
  const { node, ends } = waitingOffer();
  let streams = 0;
  node.state.membership.sendStream = (_to, _message, done) => {
    streams += 1;
    done(null);
  };
  assert.equal(only(node.comparisons(100)).route, 'packets');
  assert.ok(streams > 0);
  node.run(29_000);
  assert.deepEqual(ends, []);
  node.run(3_000);
  assert.deepEqual([ends, node.clock.pendingCount], [['ERR_TIMEOUT'], 0]);
  assert.ok(streams < 30);
});

test('after a late answer by packet, an offer goes on in packets and waits longer', () => {
  const { node } = waitingOffer('x'.repeat(4_000));
  const [first, repeat] = node.comparisons(200);
  assert.ok(first && repeat?.route === 'stream');
  node.answerComparison(first, { lacks: [1], storeId: 1 });
  assert.equal(only(node.comparisons(200)).route, 'packets');
});

test('on a distant path, a small range that differs is sent without a further question', () => {
  const { node } = waitingOffer();
  const lacks = [1, ...new Array<number>(15).fill(0)];
  node.answerComparison(only(node.comparisons(40)), { lacks, storeId: 1 });
  assert.deepEqual([node.comparisons(), contentOf(only(node.syncs())).length], [[], 33]);
});

slow(
  'on a distant path, many ranges that differ are listed at once, and the reply takes a packet',
  () => {
    for (const roundTripMs of [1, 200]) {
      const [sender, receiver] = pair();
      for (let at = 0; at < 2_000; at += 1) {
        sender.put(`key-${at}`, { value: 'x'.repeat(200) });
        receiver.put(`key-${at}`, { value: (at % 100 === 0 ? 'y' : 'x').repeat(200) });
      }
      sender.bulkSync.request('a', ['prod'], 'all');
      const [first] = sender.comparisons(roundTripMs);
      receiver.receiveComparison('a', { ...first, node: 'a' });
      sender.receiveComparison('a', { ...only(receiver.comparisons()), node: 'a' });
      const second = only(sender.comparisons());
      receiver.bulkSync.offered({ ...second, node: 'a' }, 'stream');
      assert.deepEqual(
        [second.keyspaces[0]?.ranges.at(-1)?.kind, only(receiver.comparisons()).route],
        roundTripMs === 1 ? ['checksum', 'stream'] : ['ids', 'packets'],
      );
    }
  },
);

test('an offer that overtakes the news of its sender is answered at that news', () => {
  const receiver = nodeWith([]);
  receiver.receiveComparison('a', { ...only(waitingOffer().node.comparisons()), node: 'a' });
  assert.deepEqual(receiver.comparisons(), []);
  receiver.add(['a']);
  receiver.bulkSync.nodeJoined('a');
  assert.equal(only(receiver.comparisons()).lacks?.length, 16);
});

test('an offer ends with its peer, or with this node, and leaves no timer', () => {
  const [gone, closed] = [waitingOffer(), waitingOffer()];
  gone.node.remove('a');
  closed.node.close();
  assert.deepEqual([gone.ends, closed.ends], [['ERR_MEMBER_UNKNOWN'], ['ERR_CLOSED']]);
  for (const { node } of [gone, closed]) assert.equal(node.comparisons(60_000).length, 1);
});
