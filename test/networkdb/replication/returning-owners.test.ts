// When the entries of an owner that had failed are shown again, and what is asked of it until then.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ReturningOwners } from '../../../src/networkdb/replication/returning-owners.ts';
import { isVisible } from '../../../src/networkdb/store/entry.ts';
import { PLAIN } from '../../../testkit/plain-write.ts';
import type { Announced } from './bare-node.ts';
import { BareNode } from './bare-node.ts';
import { GO, locationOf } from './spread/bare-router.ts';

/** A node to which the owner `a` has just returned. The test answers its checks and syncs. */
function afterReturn(announced: Announced = {}, isDeleted = false) {
  const node = new BareNode();
  const { replica, store } = node.state;
  const steps: string[] = [];
  /** The checks that wait for an answer. */
  const checks = new Set<(answer: { keyspaces: unknown[] }) => void>();
  const syncs: (() => void)[] = [];
  const request = (...call: [string, string[], string, () => void]): void => {
    steps.push('sync');
    syncs.push(call[3]);
  };
  const open = (onAnswer: (answer: { keyspaces: unknown[] }) => void) => {
    checks.add(onAnswer);
    return { send: () => steps.push('check'), cancel: () => checks.delete(onAnswer) };
  };
  const repairs = { client: { open }, hurry: () => steps.push('repair') };
  const owners = new ReturningOwners(node.state, { request } as never, repairs as never);
  node.add(['a'], announced);
  replica.write(
    locationOf('k'),
    { ...PLAIN, time: 1, owner: 'a', isDeleted, value: 'v' },
    0,
    'remote',
  );
  const fail = (): void => {
    replica.fail(node.record('a'));
    owners.memberGone('a');
  };
  const comeBack = (): void => {
    replica.activate(node.record('a'));
    owners.returned('a');
    owners.compare('a');
  };
  fail();
  comeBack();
  owners.whenShown('a', () => steps.push('receipt'));
  const answer = (isMatch: boolean, ranges = [{ kind: 'differs' }]): void => {
    for (const onAnswer of [...checks]) onAnswer({ keyspaces: isMatch ? [] : [{ ranges }] });
  };
  const isShown = (): boolean => isVisible(store.get(locationOf('k').keyspace, 't', 'k'));
  return { node, owners, steps, checks, syncs, answer, isShown, fail, comeBack };
}

/** A silent owner is asked this often before it gets a stream. */
const CHECKS = ['check', 'check', 'check'];

test('after a false alarm one check shows the entries, and leaves no timer or request', () => {
  const { node, owners, steps, checks, answer, isShown } = afterReturn();
  assert.deepEqual([isShown(), steps], [false, ['check']]);
  answer(true);
  owners.whenShown('a', () => steps.push('later acknowledgement'));
  assert.deepEqual([isShown(), steps], [true, ['check', 'receipt', 'later acknowledgement']]);
  assert.deepEqual([checks.size, node.clock.pendingCount], [0, 0]);
});

test('checksums that differ lead to one sync, and then to a repair with repeated checks', () => {
  const { node, steps, checks, syncs, answer, isShown } = afterReturn();
  answer(false);
  assert.deepEqual([steps.splice(0), checks.size], [['check', 'sync'], 0]);
  node.run(300);
  syncs[0]?.();
  answer(false);
  node.run(100);
  assert.deepEqual([steps, checks.size, isShown()], [['check', 'repair', 'check'], 1, false]);
  answer(true);
  assert.ok(isShown());
});

test('an owner that does not list us yet is asked again by packet, and by stream in the end', () => {
  const { node, steps, answer } = afterReturn();
  for (const pauseMs of [40, 80]) {
    answer(false, []);
    node.run(pauseMs);
    assert.deepEqual([...new Set(steps.splice(0))], ['check']);
  }
  answer(false, []);
  node.run(160);
  assert.deepEqual(steps, ['sync']);
});

test('an owner that does not answer is asked for its entries, which are shown after a second anyway', () => {
  const { node, steps, syncs, isShown } = afterReturn();
  node.run(999);
  assert.deepEqual([isShown(), steps], [false, [...CHECKS, 'sync']]);
  node.run(1);
  syncs[0]?.();
  assert.deepEqual([isShown(), steps], [true, [...CHECKS, 'sync', 'receipt']]);
});

test('the entries of an owner that fails again stay hidden, and its next return gets its own second', () => {
  const { node, steps, syncs, isShown, fail, comeBack } = afterReturn();
  node.run(900);
  fail();
  assert.deepEqual([isShown(), steps.splice(0)], [false, [...CHECKS, 'sync', 'receipt']]);
  comeBack();
  syncs[0]?.();
  node.run(900);
  assert.deepEqual([isShown(), steps], [false, [...CHECKS, 'sync']]);
});

test('nothing waits for an owner that cannot compare, has only tombstones, or has left the network', () => {
  const go = afterReturn(GO);
  assert.deepEqual(
    [go.isShown(), go.steps, afterReturn({}, true).steps],
    [true, ['receipt'], ['receipt']],
  );
  const { node, owners, steps } = afterReturn();
  node.state.replica.detach('a', 'prod', 2);
  owners.compare('a');
  assert.deepEqual(steps, ['check', 'receipt']);
});
