// A flush goes on without a joiner only while the joiner's promise to catch up holds. These tests take the flusher's side.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ScriptedJoins } from './scripted-joins.ts';

const WAYS = ['packet', 'link'] as const;

/** Whether a flush would go on without the member `j`. */
const goesOn = ({ joinBarrier }: ScriptedJoins): boolean => joinBarrier.spare('prod', 'j');

/** A flusher to which the member `j` has said that it is joining. */
function promised(way: (typeof WAYS)[number]): ScriptedJoins {
  const flusher = new ScriptedJoins('j');
  if (way === 'packet') flusher.byPacket('j', 'joining');
  else {
    flusher.joinBarrier.ask('prod');
    flusher.byLink('j', 'joining');
  }
  flusher.sent();
  return flusher;
}

test('a flusher asks a member once a second whether it is joining, until it hears that the join has ended', () => {
  const flusher = new ScriptedJoins('j');
  const notesOfFlushAfter = (waitMs: number): string[] => {
    flusher.clock.runFor(waitMs);
    flusher.joinBarrier.ask('prod');
    return flusher.sent();
  };
  assert.deepEqual([0, 999, 1].map(notesOfFlushAfter), [
    ['ask to j by link'],
    [],
    ['ask to j by link'],
  ]);
  flusher.byLink('j', 'joined');
  assert.deepEqual(notesOfFlushAfter(5_000), []);
});

test('a flusher does not ask members that cannot answer', () => {
  const flusher = new ScriptedJoins('unlinked');
  flusher.unlinked.add('unlinked');
  flusher.joinBarrier.ask('prod');
  assert.deepEqual(flusher.sent(), []);
});

test('a new member is asked before the next flush, but only by a node that has flushed lately', () => {
  const flusher = new ScriptedJoins();
  flusher.add('before');
  assert.deepEqual(flusher.sent(), []);
  flusher.joinBarrier.ask('prod');
  flusher.sent();
  flusher.add('soon');
  flusher.clock.runFor(60_000);
  flusher.add('late');
  assert.deepEqual(flusher.sent(), ['ask to soon by link']);
});

for (const way of WAYS) {
  test(`a running flush stops waiting as soon as a promise arrives by ${way}`, () => {
    const flusher = new ScriptedJoins('j');
    flusher.joinBarrier.ask('prod');
    let isDone = goesOn(flusher);
    assert.equal(isDone, false);
    flusher.onReconsider = () => (isDone = goesOn(flusher));
    if (way === 'packet') flusher.byPacket('j', 'joining');
    else flusher.byLink('j', 'joining');
    assert.equal(isDone, true);
  });

  test(`a joiner that promised by ${way} is let go only once it holds the writes of all flushes that skipped it`, () => {
    const flusher = promised(way);
    const close = (): void =>
      way === 'packet' ? flusher.byPacket('j', 'closing') : flusher.byLink('j', 'closing');
    assert.ok(goesOn(flusher));
    close();
    assert.deepEqual(flusher.sent(), way === 'packet' ? ['catchingUp to j by packet'] : []);
    close();
    flusher.sent();
    assert.equal(flusher.confirming.size, 1, 'a repeated note starts no second confirmation');
    assert.ok(goesOn(flusher), 'the first confirmation may take long, and delays no flush');
    flusher.round('j');
    assert.ok(!goesOn(flusher), 'the second confirmation covers no later flush');
    assert.deepEqual(flusher.sent(), []);
    flusher.round('j');
    assert.deepEqual(flusher.sent(), ['caughtUp to j by link']);
    flusher.byPacket('j', 'closing');
    assert.deepEqual(flusher.sent(), ['caughtUp to j by packet'], 'nothing is confirmed twice');
  });
}

const ENDS: [(typeof WAYS)[number], string, (flusher: ScriptedJoins) => void][] = [
  ['link', 'the member takes it back', (flusher) => flusher.byLink('j', 'joined')],
  ['link', 'the link is reset', (flusher) => flusher.resetLink('j')],
  [
    'link',
    'the member fails and returns',
    (flusher) => {
      flusher.remove('j', 'fail');
      flusher.add('j');
    },
  ],
  [
    'link',
    'the member has left and a flush begins',
    (flusher) => {
      flusher.remove('j', 'depart');
      flusher.joinBarrier.ask('prod');
    },
  ],
  ['link', 'the flusher leaves the network', (flusher) => flusher.leave('prod')],
  ['packet', 'the flusher leaves the network', (flusher) => flusher.leave('prod')],
  ['packet', 'the member takes it back', (flusher) => flusher.byPacket('j', 'joined')],
  ['packet', 'the member closes its join', (flusher) => flusher.byPacket('j', 'closing')],
  [
    'packet',
    'the member fails and returns',
    (flusher) => {
      flusher.remove('j', 'fail');
      flusher.joinBarrier.memberGone('j');
      flusher.add('j');
    },
  ],
];

for (const [way, when, end] of ENDS) {
  test(`a promise by ${way} ends when ${when}`, () => {
    const flusher = promised(way);
    end(flusher);
    assert.ok(!goesOn(flusher));
  });
}

test('a late packet neither reopens a closed join nor closes a newer one', () => {
  const closed = new ScriptedJoins('j');
  closed.byPacket('j', 'closing');
  closed.byPacket('j', 'joining');
  assert.ok(!goesOn(closed));
  const newer = promised('packet');
  newer.byPacket('j', 'joined', 0);
  assert.ok(goesOn(newer));
});

test('a member that has never flushed answers closing notes by link at once, and reconciles with the joiner only once', () => {
  const flusher = promised('packet');
  for (const reconciliationCount of [1, 0]) {
    flusher.byLink('j', 'closing');
    assert.deepEqual(
      [flusher.sent(), flusher.confirming.size],
      [['caughtUp to j by link'], reconciliationCount],
    );
    assert.ok(!goesOn(flusher));
    flusher.round('j');
  }
});

test('a joiner that has not confirmed in time is not told that it has caught up, and can try again', () => {
  const flusher = promised('link');
  flusher.byLink('j', 'closing');
  flusher.round('j');
  flusher.clock.runFor(flusher.engine.state.options.bulkSyncTimeoutMs);
  flusher.round();
  assert.deepEqual([flusher.sent(), flusher.confirming.size], [[], 0]);
  flusher.byLink('j', 'closing');
  flusher.round('j');
  flusher.round('j');
  assert.deepEqual(flusher.sent(), ['caughtUp to j by link']);
});

test('skipped writes are still owed to a joiner that failed, but not to one that left', () => {
  for (const how of ['fail', 'depart'] as const) {
    const flusher = promised('packet');
    assert.ok(goesOn(flusher));
    flusher.remove('j', how);
    flusher.joinBarrier.memberGone('j');
    flusher.add('j');
    flusher.byPacket('j', 'closing');
    assert.deepEqual(flusher.sent(), [
      `${how === 'fail' ? 'catchingUp' : 'caughtUp'} to j by packet`,
    ]);
  }
});

test('notes are ignored if they concern another network or have no valid time, and after closing', () => {
  const flusher = new ScriptedJoins('j');
  flusher.byPacket('j', 'closing', 1, 'other');
  flusher.byLink('j', 'ask', 'other');
  flusher.byPacket('j', 'closing', 2n ** 60n);
  flusher.byLink('stranger', 'closing');
  flusher.engine.stop();
  flusher.byPacket('j', 'closing');
  flusher.byLink('j', 'ask');
  assert.deepEqual([flusher.sent(), flusher.confirming.size], [[], 0]);
});

test('promises of unknown senders are kept in limited number, and displace none of a member', () => {
  const flusher = promised('packet');
  const names = Array.from({ length: 1_500 }, (_, at) => `stranger-${at}`);
  const kept = (): number =>
    names.filter((it) => flusher.joinBarrier.hasAnnounced('prod', it)).length;
  for (const name of names.slice(0, 1_000)) flusher.byPacket(name, 'joining');
  assert.equal(kept(), 1_000, 'a packet may overtake the news that its sender is a member');
  for (const name of names.slice(1_000)) flusher.byPacket(name, 'joining');
  assert.ok(kept() <= 1_024);
  assert.ok(goesOn(flusher));
});
