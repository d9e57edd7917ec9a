// A joiner waits for every member to which it has promised to catch up, and for no other.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { FakeNode } from '../../../../../testkit/peers/fake-membership.ts';
import { ScriptedJoins } from '../scripted-joins.ts';

/** A member whose join has begun and has been promised to `flushers`. */
function joining(...flushers: string[]) {
  const joiner = new ScriptedJoins(...flushers);
  const { own } = joiner.joinBarrier;
  const fetches: { members: readonly string[]; end: () => void }[] = [];
  const afterSync = own.begin('prod', (members, end) => {
    if (members.length === 0) end();
    else fetches.push({ members, end });
  });
  own.promise('prod');
  joiner.sent();
  const join = { ends: 0, endSync: () => afterSync(() => (join.ends += 1)) };
  return { fetches, joiner, own, join };
}

test('a join ends once, when all flushers that it promised to have answered', () => {
  const { joiner, join } = joining('a', 'b');
  join.endSync();
  assert.deepEqual(joiner.sent(), ['closing to a by packet', 'closing to b by packet']);
  joiner.byPacket('a', 'caughtUp');
  assert.equal(join.ends, 0);
  joiner.byLink('b', 'caughtUp', 'prod', 1);
  assert.equal(join.ends, 1);
  joiner.clock.runFor(5_000);
  assert.deepEqual([join.ends, joiner.sent()], [1, []]);
});

test('an answer to an earlier join does not end this one', () => {
  const { joiner, join } = joining('a');
  join.endSync();
  joiner.byPacket('a', 'caughtUp', 0);
  assert.equal(join.ends, 0);
});

test('a member that appears during the sync gets the promise, and one that appears after it does not', () => {
  const { joiner, join } = joining();
  joiner.add('early');
  assert.deepEqual(joiner.sent(), ['joining to early by packet']);
  join.endSync();
  joiner.add('late');
  assert.deepEqual(joiner.sent(), ['closing to early by packet']);
  joiner.byPacket('early', 'caughtUp');
  assert.equal(join.ends, 1);
});

test('a flusher that asks gets a promise during the sync, and never afterwards', () => {
  const { joiner, join } = joining('a');
  joiner.byLink('a', 'ask');
  join.endSync();
  assert.deepEqual(joiner.sent(), ['joining to a by link', 'closing to a by link']);
  joiner.byLink('b', 'ask');
  joiner.byLink('a', 'caughtUp', 'prod', 1);
  joiner.byLink('c', 'ask');
  assert.deepEqual([join.ends, joiner.sent()], [1, ['joined to b by link', 'joined to c by link']]);
});

test('a joiner takes its promise back from a member that answers neither the sync nor two packets', () => {
  const { joiner, own, join } = joining('silent');
  own.unreachable('prod', ['silent']);
  join.endSync();
  joiner.byPacket('silent', 'catchingUp', 0);
  joiner.clock.runFor(300);
  const closing = 'closing to silent by packet';
  assert.deepEqual(
    [join.ends, joiner.sent()],
    [1, [closing, closing, 'joined to silent by packet']],
  );
});

test('a joiner waits for a flusher that the sync could not reach, if that says it has writes for it', () => {
  const { joiner, own, join } = joining('firewalled');
  own.unreachable('prod', ['firewalled']);
  join.endSync();
  joiner.byPacket('firewalled', 'catchingUp');
  joiner.clock.runFor(5_000);
  assert.equal(join.ends, 0);
  joiner.byPacket('firewalled', 'caughtUp');
  assert.equal(join.ends, 1);
});

test('leaving the network ends a waiting join, and takes its promises back', () => {
  const { joiner, join } = joining('a');
  join.endSync();
  joiner.sent();
  joiner.joinBarrier.own.release('prod');
  assert.deepEqual([join.ends, joiner.sent()], [1, ['joined to a by link']]);
});

test('closing the node ends a waiting join without a note', () => {
  const { joiner, own, join } = joining('a');
  join.endSync();
  joiner.sent();
  joiner.engine.stop();
  own.stop();
  assert.deepEqual([join.ends, joiner.sent()], [1, []]);
});

test('a join does not wait for a flusher that has failed', () => {
  const { joiner, join } = joining('a');
  join.endSync();
  joiner.remove('a', 'fail');
  joiner.clock.runFor(1_000);
  assert.equal(join.ends, 1);
});

for (const how of ['fails', 'restarts', 'cannot be reached'] as const) {
  test(`if a flusher ${how}, the others are asked again once their flushes wait for the joiner`, () => {
    const { fetches, joiner, own, join } = joining('lost', 'stays');
    if (how === 'cannot be reached') own.unreachable('prod', ['lost']);
    else joiner.remove('lost', 'fail');
    if (how === 'restarts') joiner.add('lost');
    join.endSync();
    if (how === 'restarts') joiner.byPacket('lost', 'caughtUp');
    assert.equal(fetches.length, 0);
    joiner.byPacket('stays', 'caughtUp');
    const asked = how === 'restarts' ? ['lost', 'stays'] : ['stays'];
    assert.deepEqual(fetches[0]?.members, asked);
    joiner.clock.runFor(5_000);
    assert.equal(join.ends, 0);
    fetches[0].end();
    assert.deepEqual([join.ends, fetches.length], [1, 1]);
  });
}

test('a flusher that goes after its answer costs no further round', () => {
  const { fetches, joiner, join } = joining('a', 'b');
  join.endSync();
  joiner.byPacket('a', 'caughtUp');
  joiner.remove('a', 'fail');
  joiner.clock.runFor(1_000);
  joiner.byPacket('b', 'caughtUp');
  assert.deepEqual([join.ends, fetches], [1, []]);
});

test('a join that is released while it asks the members again ends at once, and only once', () => {
  const { fetches, joiner, own, join } = joining('lost', 'stays');
  joiner.remove('lost', 'fail');
  join.endSync();
  joiner.byPacket('stays', 'caughtUp');
  own.release('prod');
  assert.equal(join.ends, 1);
  fetches[0]!.end();
  assert.equal(join.ends, 1);
});

for (const [how, expected] of [
  ['fail', [['WARN_SYNC_INCOMPLETE', ['a']]]],
  ['depart', []],
] as const) {
  test(`a join whose last flusher goes warns only of a failure: ${how}`, () => {
    const { joiner, join } = joining();
    joiner.add('a', { isJoining: false });
    joiner.remove('a', how);
    join.endSync();
    const { warnings } = joiner.engine.state.membership as FakeNode;
    assert.equal(join.ends, 1);
    assert.deepEqual(
      warnings.map(({ code, fields }) => [code, fields['members']]),
      expected,
    );
  });
}

test('a join does not warn of a failed flusher if a ready member stays, or if it was not ready', () => {
  for (const isJoining of [false, true]) {
    const { fetches, joiner, join } = joining();
    for (const name of ['lost', 'stays']) joiner.add(name, { isJoining });
    joiner.remove('lost', 'fail');
    join.endSync();
    joiner.byPacket('stays', 'caughtUp');
    fetches[0]!.end();
    assert.equal(join.ends, isJoining ? 1 : 0, 'a ready member confirms the join once more');
    joiner.byPacket('stays', 'caughtUp');
    assert.deepEqual([join.ends, (joiner.engine.state.membership as FakeNode).warnings], [1, []]);
  }
});

test('a join gives up on a silent flusher after the time of a sync, and names it in a warning', () => {
  const { joiner, join } = joining('a', 'silent');
  const { membership, options } = joiner.engine.state;
  join.endSync();
  joiner.byPacket('a', 'caughtUp');
  joiner.clock.runFor(options.bulkSyncTimeoutMs - 1);
  assert.equal(join.ends, 0);
  joiner.clock.runFor(1_001);
  assert.equal(join.ends, 1);
  assert.deepEqual(
    (membership as FakeNode).warnings.map(({ code, fields }) => [code, fields['members']]),
    [['WARN_SYNC_INCOMPLETE', ['silent']]],
  );
});
