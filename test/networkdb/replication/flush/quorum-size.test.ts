// Which failed members count towards the size of a majority, and which new members take their places.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { IdleMember } from './idle-member.ts';

/** A member that has been on the network with `peers` for so long that none of them counts as a new arrival. */
function memberWith(...peers: string[]) {
  const member = new IdleMember();
  const { state, quorumSize } = member.engine;
  for (const name of peers) member.add(name);
  state.replica.onHolder = (network, name) => quorumSize.holderAdded(network, name);
  const fail = (name: string): void => {
    quorumSize.memberFailed(name);
    member.remove(name, 'fail');
  };
  const failedCount = (network = 'prod'): number =>
    quorumSize.fullSize(network) - state.attachments.memberCount(network);
  return { member, state, quorumSize, fail, failedCount };
}

const namesOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `n${at}`);

test('a member that fails after it has left the network does not count as failed', () => {
  const { state, fail, failedCount } = memberWith('a');
  state.replica.detach('a', 'prod', 2);
  fail('a');
  assert.equal(failedCount(), 0);
});

test('a member that left has one successor, and the next new member replaces a failed one', () => {
  const { member, fail, failedCount } = memberWith('failed', 'left');
  fail('failed');
  member.remove('left', 'depart');
  member.add('successor');
  assert.equal(failedCount(), 1);
  member.add('next');
  assert.equal(failedCount(), 0);
});

test('failures count only if they happened since this node last joined the network', () => {
  const { member, fail, failedCount } = memberWith('a');
  member.add('a', { network: 'other' });
  fail('a');
  member.engine.state.replica.onHolder = null;
  member.join('other');
  assert.deepEqual([failedCount('prod'), failedCount('other')], [1, 0]);
  member.leave('prod');
  member.join('prod');
  assert.equal(failedCount('prod'), 0);
});

test('a member that left takes its own place again, until it has been away for reapEntryMs', () => {
  for (const extraMs of [0, 1]) {
    const { member, state, fail, failedCount } = memberWith('failed', 'left');
    member.remove('left', 'depart');
    member.clock.runFor(state.options.reapEntryMs + extraMs);
    fail('failed');
    member.add('left');
    assert.equal(failedCount(), extraMs === 0 ? 1 : 0);
  }
});

test('only the latest 256 leaves are remembered', () => {
  const names = namesOf(257);
  const { member, fail, failedCount } = memberWith('failed', ...names);
  for (const name of names) member.remove(name, 'depart');
  // From now on a new member is nobody's successor.
  member.clock.runFor(300_001);
  fail('failed');
  member.add('n1');
  assert.equal(failedCount(), 1);
  member.add('n0');
  assert.equal(failedCount(), 0);
});

test('only the latest 256 arrivals are remembered as successors of members that leave later', () => {
  for (const count of [256, 257]) {
    const { member, fail, failedCount } = memberWith('failed');
    for (const name of namesOf(count)) member.add(name);
    for (const name of namesOf(count)) member.remove(name, 'depart');
    fail('failed');
    member.add('new');
    assert.equal(failedCount(), count === 256 ? 0 : 1);
  }
});
