import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MembershipChecker } from '../../../src/simulator/checkers/membership.ts';
import { assertRefused, feed, holds, own, start } from './history.ts';

/* Each membership rule, with a history that breaks only that rule. */

const make = (): MembershipChecker => new MembershipChecker();
const both = [...start('a'), ...start('b'), holds('a', 'b', 'alive', 1)];

test('a valid suspicion, refutation, death, return and leave pass', () => {
  const checker = make();
  const bound = '10.0.0.7:7946';
  feed(
    checker,
    both,
    [holds('b', 'a', 'alive', 1), holds('a', 'b', 'suspect', 1), own('b', 2)],
    [holds('a', 'b', 'alive', 2), holds('a', 'b', 'suspect', 2), holds('a', 'b', 'dead', 2)],
    { kind: 'end', life: 'b' },
    start("b'2", bound),
    [holds('a', 'b', 'alive', 1, bound), holds("b'2", 'a', 'alive', 1)],
  );
  assert.deepEqual(checker.problems(), []);
  feed(checker, own("b'2", 1, 'left'), holds('a', 'b', 'left', 1, bound));
  assert.deepEqual(checker.problems(), ["a holds left b'2, which runs at 10.0.0.7:7946"]);
});

test('an incarnation that its owner never issued is detected', () => {
  assertRefused(make, /only b raises/, both, holds('a', 'b', 'alive', 2));
  assertRefused(make, /only b raises/, both, holds('a', 'b', 'dead', 2));
});

test('an owner that lowers or repeats its incarnation is detected', () => {
  assertRefused(make, /never lowers or repeats/, both, own('b', 3), own('b', 2));
  assertRefused(make, /never lowers or repeats/, both, own('b', 1, 'left'), own('b', 1));
});

test('a node that accepts an accusation against itself is detected', () => {
  assertRefused(make, /never accepts an accusation/, both, {
    ...holds('b', 'b', 'suspect', 1),
    isOwn: true,
  });
});

test('a node revived with an old incarnation is detected', () => {
  for (const state of ['dead', 'suspect'] as const) {
    const history = [both, own('b', 2), holds('a', 'b', 'alive', 2), holds('a', 'b', state, 2)];
    assertRefused(make, /alive needs a higher/, ...history, holds('a', 'b', 'alive', 2));
    assertRefused(make, /alive needs a higher/, ...history, holds('a', 'b', 'alive', 1));
  }
});

test('a dead node that becomes suspect or left is detected', () => {
  const dead = [...both, holds('a', 'b', 'dead', 1)];
  assertRefused(make, /only alive replaces dead or left/, dead, holds('a', 'b', 'suspect', 1));
  assertRefused(
    make,
    /only alive replaces dead or left/,
    dead,
    own('b', 1, 'left'),
    holds('a', 'b', 'left', 1),
  );
});

test('a decreasing incarnation is detected', () => {
  const second = [...both, own('b', 2), holds('a', 'b', 'alive', 2)];
  assertRefused(make, /only rise/, second, holds('a', 'b', 'suspect', 1));
});

test('an unannounced leave is detected', () => {
  assertRefused(make, /has not left/, both, holds('a', 'b', 'left', 1));
  const left = [...both, own('b', 1, 'left'), holds('a', 'b', 'left', 1)];
  feed(make(), left);
  feed(make(), [...both, own('b', 2), own('b', 2, 'left'), holds('a', 'b', 'left', 1)]);
  const rejoined = [...left, own('b', 2), holds('a', 'b', 'alive', 2)];
  assertRefused(make, /has not left/, rejoined, holds('a', 'b', 'left', 2));
});

test('an accepted accusation against an unknown node is detected', () => {
  assertRefused(make, /for an unknown node/, start('a'), start('b'), holds('a', 'b', 'dead', 1));
});

test('a live member that changes its address is detected', () => {
  const elsewhere = holds('a', 'b', 'alive', 1, '10.0.0.7:7946');
  assertRefused(make, /moves to another endpoint/, both, elsewhere);
});

test('a suspicion that starts twice is detected', () => {
  const doubt = holds('a', 'b', 'suspect', 1);
  assertRefused(make, /not suspected again/, both, doubt, doubt);
});

test('nodes that disagree on membership are listed', () => {
  const checker = make();
  feed(checker, both, { kind: 'memberForgotten', life: 'a', node: 'b' });
  assert.deepEqual(checker.problems(), [
    'a does not know b, which runs at 10.0.0.2:7946',
    'b does not know a, which runs at 10.0.0.1:7946',
  ]);
  feed(checker, holds('a', 'b', 'alive', 1), { kind: 'end', life: 'b' });
  assert.deepEqual(checker.problems(), ['a holds alive b, which is not running']);
});
