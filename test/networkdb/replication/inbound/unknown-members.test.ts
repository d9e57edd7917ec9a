// How a node learns the networks of a listed member, and what it reports about the time before.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { UnknownMembers } from '../../../../src/networkdb/replication/inbound/unknown-members.ts';
import { FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import { BareNode, recipientsOf } from '../bare-node.ts';

/** The named members are newly listed. No push/pull ends until the test ends it. */
function start(...names: string[]) {
  const node = new BareNode();
  const known: [member: string, missed: readonly string[]][] = [];
  const pushPulls: { member: string; end: (hasSucceeded: boolean) => void }[] = [];
  node.state.membership.pushPull = (member, end) => void pushPulls.push({ member, end });
  const unknown = new UnknownMembers(node.state, {
    whenMerged: (run) => run(),
    hasAnnounced: () => false,
    onKnown: (...news) => void known.push(news),
  });
  const list = (name: string): void => {
    node.list(name);
    unknown.listed(name, 'new');
  };
  const answers = (name: string): void => {
    node.attach(name);
    unknown.heardFrom(name);
  };
  for (const name of names) list(name);
  return { node, unknown, known, pushPulls, list, answers };
}

test('each member that was unknown during a message is reported once, if it is on that network', () => {
  const { unknown, known, list, answers } = start('a');
  unknown.published('prod');
  unknown.published('elsewhere');
  list('b');
  unknown.published('prod');
  list('c');
  for (const name of ['a', 'b', 'c', 'a']) answers(name);
  assert.deepEqual(known.splice(0), [
    ['a', ['prod']],
    ['b', ['prod']],
    ['c', []],
  ]);
  unknown.listed('a', 'returned');
  unknown.heardFrom('a');
  assert.deepEqual(known, [['a', []]]);
});

test('missed messages are remembered for a failed member, but not after a restart or a leave', () => {
  for (const [end, how, missed] of [
    ['fail', 'returned', ['prod']],
    ['fail', 'restarted', []],
    ['depart', 'returned', []],
  ] as const) {
    const { node, unknown, known, answers } = start('a');
    unknown.published('prod');
    node.state.replica[end](node.record('a'));
    unknown.memberGone('a');
    assert.deepEqual(known.splice(0), [['a', []]], 'nothing waits for a member that is gone');
    node.state.replica.activate(node.record('a'));
    unknown.listed('a', how);
    answers('a');
    assert.deepEqual(known, [['a', missed]], `${end}, ${how}`);
  }
});

test('a silent member is asked less and less often, and not after this node has left', () => {
  const { node } = start('a');
  assert.deepEqual(
    node.run(8_000).map(({ at }) => at),
    [200, 500, 1_100, 2_300, 4_700, 7_100],
  );
  assert.equal(node.state.counters.get('tables.attachments.asked'), 6);
  node.state.life.hasLeft = true;
  assert.deepEqual(node.run(8_000), []);
});

test('in a large cluster, a ready node waits longer for a process that has just started', () => {
  const firstQuestionAt = (members: number, isReady: boolean, ageMs = 0): number => {
    const { node, unknown } = start();
    node.add(Array.from({ length: members - 2 }, (_, at) => `m${at}`));
    if (!isReady) node.state.attachments.changeCopy('prod', { name: 'away' });
    node.list('a', { startedAt: node.clock.wallTime() - ageMs });
    unknown.listed('a', 'new');
    const at = node.run(2_100)[0]?.at ?? NaN;
    // Among 300 members, the turns take less than 100 ms.
    return at - (at % 100);
  };
  assert.deepEqual(
    [10, 100, 300].map((members) => firstQuestionAt(members, true)),
    [200, 1_500, 2_000],
  );
  assert.equal(firstQuestionAt(100, false), 200);
  assert.equal(firstQuestionAt(100, true, 60_000), 200, 'a member of another cluster, in a merge');
});

test('a newcomer gets no more questions at once among 1,600 members than among 100', () => {
  for (const members of [100, 1_600]) {
    const node = new BareNode();
    const names = Array.from({ length: members }, (_, at) => `api-${at}`);
    node.add(names);
    node.list('a');
    const hooks = { whenMerged: () => {}, hasAnnounced: () => false, onKnown: () => {} };
    for (const localName of names) {
      const unknown = new UnknownMembers({ ...node.state, localName }, hooks);
      unknown.listed('a', 'new');
    }
    const counts = new Map<number, number>();
    for (const { at } of node.run(490)) counts.set(at, (counts.get(at) ?? 0) + 1);
    const most = Math.max(...counts.values());
    assert.ok(most >= 1 && most <= 96, `${most} questions at once among ${members}`);
  }
});

test('a member that a joiner has compared tables with need not ask it', () => {
  // A joiner announces its join to 128 members at most. An engine alone announces it to none.
  const cluster = new FakeCluster();
  const others = cluster.startOn('prod', ['a', 'b', 'c', 'd', 'e', 'f']);
  const questions = (): number =>
    others.reduce((sum, it) => sum + it.engine.state.counters.get('tables.attachments.asked'), 0);
  const before = questions();
  cluster.startOn('prod', ['joiner']);
  assert.equal(questions() - before, 1, 'only the member that has sent the copy asks');
});

test('a waiting caller brings the first question forward, but causes no further ones', () => {
  const { node, unknown } = start('a');
  unknown.askNow();
  assert.deepEqual(recipientsOf(node.run(1)), ['a']);
  unknown.askNow();
  assert.deepEqual(node.run(100), []);
});

test('a question that does not fit in a packet goes by stream', () => {
  const { node } = start('a');
  for (let at = 0; at < 20; at += 1) node.join(`${at}`.padEnd(100, 'x'));
  assert.deepEqual(node.run(250), []);
  assert.deepEqual(recipientsOf(node.streams), ['a']);
});

test('at most four silent members get a push/pull at once, and only one that succeeds makes its member known', () => {
  const { node, known, pushPulls } = start('a', 'b', 'c', 'd', 'e');
  node.run(8_000);
  const [first, second, ...others] = pushPulls.splice(0);
  assert.deepEqual([first?.member, second?.member, others.length], ['a', 'b', 2]);
  first?.end(false);
  second?.end(true);
  assert.deepEqual(known, [['b', []]]);
  node.run(2_400);
  // Now that `b` is known, it is also asked as a third member.
  assert.deepEqual(
    pushPulls.map(({ member }) => member).filter((member) => member !== 'b'),
    ['a', 'e'],
  );
});

test('a third member is asked once at a time, and vouches only through a push/pull that succeeds', () => {
  const { node, unknown, pushPulls } = start('a');
  const withThird = () => pushPulls.splice(0).filter(({ member }) => member !== 'a');
  node.run(8_000);
  assert.deepEqual(withThird(), [], 'there is no third member yet');
  node.list('third');
  for (const hasSucceeded of [false, true]) {
    node.run(8_000);
    const asked = withThird();
    assert.equal(asked.length, 1);
    asked[0]?.end(hasSucceeded);
    assert.equal(unknown.has('a'), !hasSucceeded);
  }
});

test("a packet from a member's predecessor, or to this node's, does not make the member known", () => {
  const { node, unknown, known } = start('a');
  node.state.membership.identity.processOf = (name) => (name === 'a' ? 2 : 4);
  for (const isQuestion of [false, true]) {
    unknown.exchanged({ sender: 'a', isQuestion, fromProcess: 1, toProcess: 4 });
    unknown.exchanged({ sender: 'a', isQuestion, fromProcess: 2, toProcess: 3 });
  }
  assert.deepEqual(known.splice(0), []);
  unknown.exchanged({ sender: 'a', isQuestion: false, fromProcess: 2, toProcess: 4 });
  assert.deepEqual(known, [['a', []]]);
});
