import assert from 'node:assert/strict';
import { test } from 'node:test';

import { AnswerQueue } from '../../../../src/networkdb/replication/sync/answer-queue.ts';
import { BareNode } from '../bare-node.ts';

test('a peer gets one answer at a time, also when the answer to its former address ends', () => {
  const node = new BareNode();
  node.add(['a']);
  const sent: ((isSent: boolean) => void)[] = [];
  const queue = new AnswerQueue(node.state, { answersAtOnce: 4 }, (_, done) => sent.push(done));
  const request = { peer: 'a', networks: ['prod'], scope: 'all' } as const;
  queue.add(request);
  node.list('a');
  queue.nodeJoined('a');
  queue.add(request);
  sent[0]!(false);
  assert.equal(sent.length, 2);
  sent[1]!(true);
  assert.equal(sent.length, 3);
});
