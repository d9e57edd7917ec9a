import assert from 'node:assert/strict';
import { test } from 'node:test';

import { AnswerQueue } from '../../../../src/networkdb/replication/sync/answer-queue.ts';
import type { Address } from '../../../../src/runtime/index.ts';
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

test("requests that arrive while another process has this node's name get one answer when it is free", () => {
  const node = new BareNode();
  node.add(['a']);
  let holder: Address | null = { host: '10.0.0.9', port: 7946 };
  const membership = { identity: { nameHolder: () => holder } };
  const state = { ...node.state, membership } as unknown as typeof node.state;
  const answered: (readonly number[] | undefined)[] = [];
  const queue = new AnswerQueue(state, { answersAtOnce: 4 }, (it) => answered.push(it.numbers));
  for (const number of [1, 2])
    queue.add({ peer: 'a', networks: ['prod'], scope: 'all', numbers: [number] });
  assert.equal(answered.length, 0);
  holder = null;
  queue.resume();
  assert.deepEqual(answered, [[1, 2]]);
});
