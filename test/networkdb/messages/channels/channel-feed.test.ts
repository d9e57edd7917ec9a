import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import { ChannelFeed } from '../../../../src/networkdb/messages/channels/channel-feed.ts';
import { VirtualClock } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';

slow('a reader that never catches up does not keep the batches it has read in memory', async () => {
  const feed = new ChannelFeed(new VirtualClock(), 10_000, ({ length }) => length, {
    resume: () => undefined,
    unread: () => undefined,
    waitCount: () => 0,
  });
  const batches = Array.from({ length: 20 }, () => {
    const unread = [new Uint8Array(8)];
    const reader = { next: () => unread.pop() ?? null };
    const messages = { count: 1, sizeBytes: 8, open: () => reader };
    feed.push({
      from: 'a',
      batch: { isDirect: false, topics: [], messages },
      headers: null,
      position: 0,
      readerCount: 1,
    });
    assert.equal(feed.take(), 8);
    return new WeakRef(reader);
  });
  await setImmediate();
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  assert.equal(batches.filter((batch) => batch.deref() !== undefined).length, 0);
  assert.equal(feed.take(), null);
});

/** A feed whose batches take a quarter of a megabyte each. */
function feedOfQuarters() {
  const [clock, events] = [new VirtualClock(), [] as string[]];
  const feed = new ChannelFeed(clock, 10_000, ({ length }) => length, {
    resume: () => events.push('resumed'),
    unread: (from) => events.push(`unread of ${from}`),
    waitCount: () => 0,
  });
  feed.onFailure = () => events.push('failed');
  const push = (batches: number, { from = 'a', count = 1 } = {}): void => {
    const messages = { count, sizeBytes: 262_144, open: () => ({ next: () => new Uint8Array(1) }) };
    for (let at = 0; at < batches; at += 1)
      feed.push({
        from,
        batch: { isDirect: true, topics: [], messages },
        headers: null,
        position: 0,
        readerCount: 1,
      });
  };
  return { clock, events, feed, push };
}

test('a full watch lives while its reader takes a message every 10 s, and fails once it stops', () => {
  const { clock, events, feed, push } = feedOfQuarters();
  push(10);
  for (let round = 0; round < 3; round += 1) {
    feed.take();
    clock.runFor(10_000);
  }
  assert.equal(events.join(), '');
  clock.runFor(10_000);
  assert.equal(events.join(), 'failed');
});

test('a watch that has caught up once still fails when it is full and unread again', () => {
  const { clock, events, feed, push } = feedOfQuarters();
  push(4);
  feed.take();
  push(1);
  clock.runFor(10_000);
  assert.deepEqual(events, ['resumed', 'failed']);
});

test('a full watch that has ended keeps no timer, and its messages can be read later', () => {
  const { clock, feed, push } = feedOfQuarters();
  push(4);
  feed.end();
  assert.deepEqual([clock.pendingCount, feed.take()], [0, 1]);
});

test('discarding a half-read queue frees the senders, and tells each of its unread messages', () => {
  const { events, feed, push } = feedOfQuarters();
  push(1, { count: 3 });
  push(3, { from: 'b', count: 1 });
  feed.take();
  feed.clear();
  assert.deepEqual([feed.bufferedCount, events], [0, ['resumed', 'unread of a', 'unread of b']]);
});

test("a peer's batch without messages gives the reader nothing", () => {
  const { feed, push } = feedOfQuarters();
  push(1, { count: 0 });
  assert.equal(feed.take(), null);
});

test('a sender hears of a discarded message although the queue began with a half-read batch', () => {
  const { events, feed, push } = feedOfQuarters();
  push(1, { count: 3 });
  feed.take();
  // Another watch has read all of the second batch but its first message.
  const messages = { count: 3, sizeBytes: 3, open: () => ({ next: () => new Uint8Array(1) }) };
  const batch = { isDirect: true, topics: [], messages };
  feed.push({
    from: 'c',
    batch,
    headers: null,
    position: 0,
    readerCount: 2,
    missCounts: Uint32Array.of(1, 0, 0),
  });
  feed.clear();
  assert.ok(events.includes('unread of c'));
});
