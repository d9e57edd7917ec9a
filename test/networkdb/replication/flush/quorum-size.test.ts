// Which failed members count towards the size of a majority, and which new members take their places.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { IdleMember } from './idle-member.ts';

/** A member that has been on the network with `peers` for so long that none of them counts as a new arrival. */
function memberWith(...peers: string[]) {
  const member = new IdleMember();
  const { state, vacancies } = member.engine;
  for (const name of peers) member.add(name);
  state.replica.onParticipant = (network, name) => vacancies.participantAdded(network, name);
  const fail = (name: string): void => {
    vacancies.memberFailed(name);
    member.remove(name, 'fail');
  };
  const vacant = (network = 'prod'): number =>
    vacancies.fullSize(network) - state.attachments.participantCount(network);
  return { member, state, vacancies, fail, vacant };
}

const namesOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `n${at}`);

test('a member that fails after it has left the network leaves no vacancy', () => {
  const { state, fail, vacant } = memberWith('a');
  state.replica.detach('a', 'prod', 2);
  fail('a');
  assert.equal(vacant(), 0);
});

test('a member that left has one successor, and the next new member fills a vacancy', () => {
  const { member, fail, vacant } = memberWith('failed', 'left');
  fail('failed');
  member.remove('left', 'depart');
  member.add('successor');
  assert.equal(vacant(), 1);
  member.add('next');
  assert.equal(vacant(), 0);
});

test('failures count only if they happened since this node last joined the network', () => {
  const { member, vacancies, fail, vacant } = memberWith('a');
  member.add('a', { network: 'other' });
  fail('a');
  member.engine.state.replica.onParticipant = null;
  member.join('other');
  assert.deepEqual([vacant('prod'), vacant('other')], [1, 0]);
  vacancies.leaveNetwork('prod');
  assert.equal(vacant('prod'), 0);
});

test('a member that left takes its own place again, until it has been away for reapEntryMs', () => {
  for (const extraMs of [0, 1]) {
    const { member, state, fail, vacant } = memberWith('failed', 'left');
    member.remove('left', 'depart');
    member.clock.runFor(state.options.reapEntryMs + extraMs);
    fail('failed');
    member.add('left');
    assert.equal(vacant(), extraMs === 0 ? 1 : 0);
  }
});

test('only the latest 256 leaves are remembered', () => {
  const names = namesOf(257);
  const { member, fail, vacant } = memberWith('failed', ...names);
  for (const name of names) member.remove(name, 'depart');
  // From now on a new member is nobody's successor.
  member.clock.runFor(300_001);
  fail('failed');
  member.add('n1');
  assert.equal(vacant(), 1);
  member.add('n0');
  assert.equal(vacant(), 0);
});

test('only the latest 256 arrivals are remembered as successors of members that leave later', () => {
  for (const count of [256, 257]) {
    const { member, fail, vacant } = memberWith('failed');
    for (const name of namesOf(count)) member.add(name);
    for (const name of namesOf(count)) member.remove(name, 'depart');
    fail('failed');
    member.add('new');
    assert.equal(vacant(), count === 256 ? 0 : 1);
  }
});
