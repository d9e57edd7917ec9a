// Which entries and attachments a bulk sync carries.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeComparison, GOSSIP_TYPE } from '../../../../src/codec/index.ts';
import type { ScriptedNode, SentSync } from './scripted-node.ts';
import { contentOf, GO, LASTING, nodeWith, only, partsOf } from './scripted-node.ts';

const LARGE = 'x'.repeat(300_000);

/** Writes all chunks of the sync that has begun. */
function chunks(node: ScriptedNode): SentSync[] {
  const sent: SentSync[] = [];
  for (let [chunk] = node.syncs(); chunk !== undefined; [chunk] = node.syncs()) {
    sent.push(chunk);
    chunk.end(null);
  }
  return sent;
}

/** The answer to a request of the member `a` for this node's own entries. */
function ownAnswer(node: ScriptedNode): SentSync {
  const request = { node: 'a', networks: ['prod'], isRequest: true, ownOnly: true, time: 1 };
  node.bulkSync.applied({ ...request, payload: new Uint8Array(0) }, 1);
  return only(chunks(node));
}

function comparisonsIn(sync: SentSync) {
  const parts = partsOf(sync).filter(({ type }) => type === GOSSIP_TYPE.comparison);
  return parts.map(({ data }) => decodeComparison(data));
}

test("a chunk names each owner's attachment once, before its entries", () => {
  const node = nodeWith(['a', 'b']);
  for (const owner of ['self', 'b']) node.fill(2, { owner });
  node.bulkSync.request('a', ['prod'], 'all');
  const expected = ['@self', 'self 0', 'self 1', '@b', 'b 0', 'b 1'];
  assert.deepEqual(contentOf(only(chunks(node))), expected);
});

test('an older Go node gets no attachments', () => {
  const node = nodeWith(['go'], GO);
  node.put('key');
  node.bulkSync.request('go', ['prod'], 'all');
  assert.deepEqual(contentOf(only(chunks(node))), ['key']);
});

test('a push for some owners has only their entries, and only its first chunk names those without any', () => {
  const node = nodeWith(['a', 'b', 'empty']);
  node.put('ours');
  node.put('large', { owner: 'b', value: LARGE });
  node.put('small', { owner: 'b' });
  node.bulkSync.tell({ peer: 'a', networks: ['prod'], owners: ['b', 'empty'] }, () => undefined);
  assert.deepEqual(chunks(node).map(contentOf), [
    ['@self', '@b', '@empty', 'large'],
    ['@self', '@b', 'small'],
  ]);
});

test('the entries of a member that leaves during a sync are left out of its later chunks', () => {
  const node = nodeWith(['a', 'z']);
  node.put('large', { value: LARGE });
  node.put('of z', { owner: 'z' });
  node.bulkSync.request('a', ['prod'], 'all');
  node.answerComparison(only(node.comparisons()), { lacks: [0b11] });
  const first = only(node.syncs());
  node.state.replica.detach('z', 'prod', 2);
  first.end(null);
  assert.deepEqual(chunks(node).map(contentOf), [['@self']]);
});

test('an answer has our own entries, all of a few lasting ones, and the version vectors', () => {
  const node = nodeWith(['a', 'b']);
  node.put('ours');
  node.put('of b', { owner: 'b' });
  node.put('lasting', { keyspace: LASTING, owner: 'b' });
  node.state.versionVectors.see({ keyspace: LASTING, table: 't' }, 7);
  const answer = ownAnswer(node);
  assert.deepEqual(contentOf(answer), ['@self', 'ours', 'lasting']);
  assert.equal(only(only(comparisonsIn(answer)).memories ?? []).entries, 1);
});

test('of many lasting entries, an answer for its own entries has only those that this node wrote', () => {
  const node = nodeWith(['a']);
  node.fill(1_024, { keyspace: LASTING, owner: 'b' });
  node.put('ours', { keyspace: LASTING });
  assert.deepEqual(contentOf(ownAnswer(node)), ['@self', 'ours']);
});
