import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import { ChannelFeed } from '../../../../src/networkdb/messages/channels/channel-feed.ts';
import { VirtualClock } from '../../../../src/simulator/index.ts';

test('a reader that never catches up does not keep the batches it has read in memory', async () => {
  const feed = new ChannelFeed(new VirtualClock(), ({ length }) => length, {
    resume: () => undefined,
    unread: () => undefined,
    waitCount: () => 0,
  });
  const batches = Array.from({ length: 20 }, () => {
    const unread = [new Uint8Array(8)];
    const reader = { next: () => unread.pop() ?? null };
    const messages = { count: 1, sizeBytes: 8, open: () => reader };
    feed.push({ from: 'a', batch: { isDirect: false, topics: [], messages }, readerCount: 1 });
    assert.equal(feed.take(), 8);
    return new WeakRef(reader);
  });
  await setImmediate();
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  assert.equal(batches.filter((batch) => batch.deref() !== undefined).length, 0);
  assert.equal(feed.take(), null);
});
