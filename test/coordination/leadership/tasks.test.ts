import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';

import { LockQueue, Tasks } from '../../../src/coordination/leadership/index.ts';
import { nodeClock } from '../../../src/runtime/node/index.ts';

test('closing a store aborts the calls that run, and it has forgotten those that ended', () => {
  const tasks = new Tasks();
  const [ended, running] = [tasks.begin(undefined), tasks.begin(undefined)];
  ended.end();
  tasks.close();
  assert.deepEqual([ended.signal.aborted, running.signal.aborted], [false, true]);
});

/** Calls for one lock. Each campaign is recorded, and wins when the test says so. */
function line() {
  const queue = new LockQueue(new Tasks(), nodeClock());
  const campaigns = new Map<string, () => void>();
  const call = (who: string, { signal } = new AbortController()) => {
    async function* campaign(): AsyncGenerator<string> {
      await new Promise<void>((win) => campaigns.set(who, win));
      yield who;
    }
    const terms = queue.inTurn('job', signal, campaign());
    return { terms, first: terms.next() };
  };
  return { campaigns, call };
}

test('a holder that ends does not let a new call overtake those that came during its work', async () => {
  const { campaigns, call } = line();
  const holder = call('a');
  await turn();
  campaigns.get('a')?.();
  await holder.first;
  call('b');
  await holder.terms.return();
  call('c');
  await turn();
  assert.deepEqual([...campaigns.keys()], ['a', 'b']);
});

test('a call that gives up in the line never campaigns, and one that ends leaves no listener', async () => {
  const { campaigns, call } = line();
  const [kept, stop] = [new AbortController(), new AbortController()];
  const [holder, waiter] = [call('a', kept), call('b', stop)];
  stop.abort();
  await turn();
  assert.deepEqual([...campaigns.keys()], ['a']);
  assert.equal((await waiter.first).done, true);
  campaigns.get('a')?.();
  await holder.terms.return();
  assert.deepEqual(getEventListeners(kept.signal, 'abort'), []);
});
