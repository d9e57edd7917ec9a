// The requests of one repair: what they list, when they are repeated, and when the repair ends.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { ComparedRange } from '../../../../src/codec/index.ts';
import { rangeTo, WHOLE_KEYSPACE } from '../../../../src/networkdb/replication/compare/ranges.ts';
import { RepairRun } from '../../../../src/networkdb/replication/repair/comparison.ts';
import type { SentComparison } from '../sync/scripted-node.ts';
import { nodeWith, only, OWNED } from '../sync/scripted-node.ts';

const differing = (count: number, end = WHOLE_KEYSPACE.upTo): ComparedRange => ({
  ...rangeTo(end, 'differs'),
  count,
});

/** Starts a repair with the member `a` on a node that holds so many entries. */
function scene(entries = 0) {
  const node = nodeWith(['a']);
  node.fill(entries);
  const ends: number[] = [];
  const done = (): void => void ends.push(node.clock.now());
  const options = {
    peer: 'a',
    settled: 1,
    arriving: () => [],
    isThorough: false,
    isAwaited: false,
    isByStream: false,
    done,
  };
  const repair = new RepairRun(node.state, node.repairs.client, options);
  repair.start();
  /** Answers a request. @returns the next requests */
  const answer = (request: SentComparison, ranges: readonly ComparedRange[]): SentComparison[] => {
    node.answerComparison(request, { keyspaces: [{ name: OWNED, ranges }] });
    return node.comparisons();
  };
  return { node, repair, ends, answer, first: only(node.comparisons()) };
}

const kindsOf = ({ keyspaces }: SentComparison): string[] =>
  only(keyspaces).ranges.map((it) => it.kind);

test('a request is repeated every 200 ms, and given up after 2 s', () => {
  const { node, ends } = scene();
  assert.deepEqual([node.comparisons(5_000).length, ends], [9, [2_000]]);
  assert.equal(node.count('comparisons.begun'), 1);
});

test('a repair waits as long as announced entries keep arriving, and repeats no request that was answered', () => {
  const { node, repair, ends, first } = scene();
  node.answerComparison(first, { hasEntries: true });
  for (const isLast of [false, false, true]) {
    assert.deepEqual(node.comparisons(1_500), []);
    repair.received(isLast);
  }
  assert.deepEqual([ends, node.clock.pendingCount], [[4_500], 0]);
});

test('a repair that has ended keeps no timer, and ignores what arrives late', () => {
  const { node, repair, ends, answer, first } = scene();
  repair.finish();
  repair.received(true);
  assert.deepEqual(answer(first, [differing(1)]), []);
  assert.deepEqual([ends, repair.isAnswered, node.clock.pendingCount], [[0], false, 0]);
});

test('a repair that is ended while it reads a long answer sends nothing more', () => {
  const { node, repair, ends, first } = scene();
  const at = (time: number) => ({ owner: 'a', time, hash: 0 });
  const ranges = Array.from({ length: 100 }, (_, time) => differing(1, at(time + 1)));
  node.answerComparison(first, { keyspaces: [{ name: OWNED, ranges }] });
  repair.finish();
  assert.deepEqual([node.comparisons(5_000), ends], [[], [0]]);
});

test("a late copy of one round's answer is not taken for the next round's", () => {
  const { ends, answer, first } = scene();
  only(answer(first, [differing(1)]));
  assert.deepEqual([answer(first, [differing(1)]), ends], [[], []]);
});

test('a peer that says again and again that a range differs gets twelve requests', () => {
  const { repair, ends, answer, first } = scene();
  let [request, count] = [first as SentComparison | undefined, 0];
  for (; request !== undefined && count < 20; count += 1)
    [request] = answer(request, [differing(1)]);
  assert.deepEqual([count, ends, repair.hasDiffered], [12, [0], true]);
});

test('in a large keyspace, only the parts in which the peer has as many entries are listed', () => {
  for (const [count, kinds] of [
    [9, [['same', 'ids', 'same']]],
    [0, []],
  ] as const) {
    const { repair, answer, first } = scene(600);
    const second = only(answer(first, [differing(700)]));
    assert.deepEqual(new Set(kindsOf(second)), new Set(['checksum']));
    const [part] = only(second.keyspaces).ranges;
    const end = { owner: 'self', time: Number(part?.time) + 5, hash: 0 };
    const ranges = [
      differing(0, { ...end, time: end.time - 5 }),
      differing(count, end),
      differing(0),
    ];
    assert.deepEqual([answer(second, ranges).map(kindsOf), repair.isPartial], [kinds, true]);
  }
});

test('without room to split a large range, it is fetched whole only if more than a third of it is missing', () => {
  for (const count of [61, 60]) {
    const { node, repair, answer, first } = scene(40);
    const at = (time: number) => ({ owner: 'a', time, hash: 0 });
    const equal = Array.from({ length: 2_040 }, (_, time) => rangeTo(at(time + 1), 'same'));
    const requests = answer(first, [...equal, differing(count)]);
    for (const request of requests) node.answerComparison(request);
    assert.deepEqual(
      [requests.map(kindsOf), repair.isPartial, node.count('comparisons.whole')],
      count === 61 ? [[['same', 'ids']], false, 1] : [[], true, 0],
    );
  }
});
