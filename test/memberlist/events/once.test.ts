import assert from 'node:assert/strict';
import type { EventEmitter } from 'node:events';
import { once } from 'node:events';
import { test } from 'node:test';

import { MemberCluster } from '../../../testkit/memberlists.ts';

test('once() calls its listener for one event, and once() of node:events works on a Memberlist', async () => {
  const cluster = new MemberCluster();
  const { member } = await cluster.spawn();
  const names: string[] = [];
  const joined = once(member as unknown as EventEmitter, 'join');
  member.once('join', ({ name }) => names.push(name));
  for (let count = 0; count < 2; count += 1)
    await cluster.settle((await cluster.spawn()).member.join(['10.0.0.1']));
  const [{ name }] = (await joined) as [{ name: string }];
  assert.deepEqual([names, name], [['n2'], 'n2']);
});
