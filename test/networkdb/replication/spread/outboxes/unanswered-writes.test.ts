// When a member counts as silent on its link, and which writes then go another way.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { slow } from '../../../../support/slow.ts';
import { BareOutboxes } from './bare-outboxes.ts';

function withMuteMember(): BareOutboxes {
  const node = new BareOutboxes();
  node.links.mute.add('a');
  return node;
}

/** The time until something is rerouted as unanswered. */
function msUntilSilent(node: BareOutboxes): number {
  const start = node.clock.now();
  node.clock.runUntil(() => node.silent.length > 0, 5_000);
  return node.clock.now() - start;
}

test('a member counts as silent sooner after a dial or a flush than after a write on an open link', () => {
  const [open, dialled, flushed] = [withMuteMember(), withMuteMember(), withMuteMember()];
  dialled.links.unopened.add('a');
  for (const node of [open, dialled, flushed]) node.send('k');
  flushed.sendBarrier();
  assert.deepEqual([open, dialled, flushed].map(msUntilSilent), [1_250, 500, 250]);
});

test('a flush behind a backlog does not shorten the time that a member has to answer', () => {
  const node = withMuteMember();
  node.send('k', { valueBytes: 40_000 });
  node.sendBarrier();
  assert.equal(msUntilSilent(node), 1_250);
});

test('a member gets three times the delay of the uplink to answer, for as long as that delay lasts', () => {
  const [fast, busy, drained] = [withMuteMember(), withMuteMember(), withMuteMember()];
  fast.links.uplinkMs = 400;
  busy.links.uplinkMs = drained.links.uplinkMs = 1_000;
  drained.clock.schedule(1_980, () => (drained.links.uplinkMs = 0));
  for (const node of [fast, busy, drained]) node.send('k');
  assert.deepEqual([fast, busy, drained].map(msUntilSilent), [1_250, 3_000, 2_000]);
});

test('further writes do not put off the time at which a member counts as silent', () => {
  const node = new BareOutboxes();
  node.send('answered');
  node.run(2_000);
  node.links.mute.add('a');
  node.send('first');
  node.run(1_000);
  node.send('second');
  assert.deepEqual([msUntilSilent(node), node.silent], [250, ['first', 'second']]);
});

test('writes that were answered before a pause are not rerouted with a later one', () => {
  const node = new BareOutboxes();
  node.links.answerMs = 100;
  node.send('answered');
  node.run(1_200);
  node.send('answered after the first check');
  node.run(2_000);
  node.links.mute.add('a');
  node.send('lost');
  assert.deepEqual([msUntilSilent(node), node.silent], [1_250, ['lost']]);
});

test('when a steady flow of writes goes unanswered, all recent ones are rerouted, and no old ones', () => {
  const node = new BareOutboxes();
  node.links.answerMs = 70;
  let count = 0;
  for (; node.silent.length === 0 && count < 100; count += 1) {
    if (count === 50) node.links.mute.add('a');
    node.send(`${count}`);
    node.run(100);
  }
  const handedBack = node.silent.map(Number);
  assert.ok(count > 61 && count < 76, `silent after ${count} writes`);
  assert.ok(Math.min(...handedBack) > 25, handedBack.join());
  for (let at = 50; at < count; at += 1) assert.ok(handedBack.includes(at), `${at}`);
  assert.equal(new Set(handedBack).size, handedBack.length);
});

test('the last write before a pause gets the full time for its answer, and no more', () => {
  const node = new BareOutboxes();
  node.send('answered');
  node.run(1_000);
  node.links.mute.add('a');
  node.send('lost');
  assert.equal(msUntilSilent(node), 1_250);
  assert.ok(node.silent.includes('lost'));
});

test('a flush that has been answered leaves no earlier deadline behind that a later write could miss', () => {
  const node = new BareOutboxes();
  node.send('answered');
  node.sendBarrier();
  node.run(1_000);
  node.links.mute.add('a');
  node.send('lost');
  assert.deepEqual([msUntilSilent(node), node.silent], [1_250, ['lost']]);
});

test('a silent member is pinged once, and its writes are rerouted once, until it is heard again', () => {
  const node = withMuteMember();
  node.send('before');
  node.run(1_300);
  node.links.carried.length = 0;
  assert.ok(node.outboxes.isSilent('prod', 'a') && node.outboxes.isSilent('prod', 'a'));
  assert.equal(node.links.carried.length, 1);
  node.send('during');
  node.run(1_000);
  node.links.hear('a');
  assert.ok(!node.outboxes.isSilent('prod', 'a'));
  node.links.end('a');
  assert.ok(!node.outboxes.isSilent('prod', 'a'), 'an idle link may end');
  node.run(1);
  node.send('after');
  assert.deepEqual(node.silent.splice(0), ['before']);
  assert.deepEqual([msUntilSilent(node), node.silent], [1_250, ['after']]);
});

test('a silent member that cannot be dialled is not pinged', () => {
  const node = withMuteMember();
  node.send('k');
  node.run(1_300);
  node.links.unreachable.add('a');
  assert.ok(node.outboxes.isSilent('prod', 'a'));
  assert.equal(node.links.carried.length, 1);
});

test('a silent member keeps its own writes, but loses those that it should pass on', () => {
  const node = withMuteMember();
  node.links.clogged.add('a');
  node.send('kept');
  node.send('forwarded', { mode: { zone: '', from: 'b', to: '' } });
  node.send('detour', { isLastLeg: true });
  node.run(1_300);
  assert.deepEqual(
    [node.silent, node.outboxes.lengths],
    [
      ['kept', 'forwarded'],
      [2, 0],
    ],
  );
});

slow(
  'of a long burst to a silent member, only the first keys are remembered, unless it should pass them on',
  () => {
    for (const [mode, count] of [
      ['store', 32_768],
      [{ zone: '', from: 'b', to: '' }, 32_800],
    ] as const) {
      const node = withMuteMember();
      node.links.clogged.add('a');
      for (let at = 0; at < 32_800; at += 1) node.send(`${at}`, { mode });
      node.run(1_300);
      assert.equal(node.silent.length, count);
    }
  },
);

test('a failed dial reroutes, once, what was sent since a silent member was last heard', () => {
  const node = withMuteMember();
  node.send('answered late');
  node.run(1_300);
  node.links.hear('a');
  node.run(1);
  node.send('before');
  node.run(1_300);
  node.send('during');
  node.send('forwarded', { mode: { zone: '', from: 'b', to: '' } });
  for (let dial = 0; dial < 2; dial += 1) node.outboxes.dialFailed('a', 'prod');
  assert.deepEqual(node.lost.sort(), ['before', 'during']);
});

test('a member that is gone is not watched any longer', () => {
  const node = withMuteMember();
  node.send('k');
  node.outboxes.memberGone('a');
  node.run(1_100);
  assert.deepEqual([node.clock.pendingCount, node.silent], [0, []]);
});
