import assert from 'node:assert/strict';
import { test } from 'node:test';

import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { layOut } from '../../../src/tools/page/map-layout.ts';
import { describeServices } from '../../../src/tools/page/services.ts';
import { readCallerReport } from '../../../src/tools/survey/calls/answer.ts';
import { ServiceCalls } from '../../../src/tools/survey/calls/service-calls.ts';
import type { CalledService } from '../../../src/tools/survey/index.ts';

/** @param failures - how many of each caller's 100 calls have failed */
function called(
  service: string,
  members: readonly string[],
  failures: Record<string, number>,
): CalledService {
  const calls = new ServiceCalls();
  for (const [caller, count] of Object.entries(failures)) {
    const line = { kind: 'calls', calls: 100, failures: count, windowMs: 50_000, latest: 'f' };
    calls.add(caller, readCallerReport([line], new Set()));
  }
  const about = { network: 'shop', service };
  const rows = members.map((member) => ({
    ...about,
    member,
    state: 'listed',
    value: null,
    wholeValue: null,
  }));
  const counts = { listed: rows.length, unseen: 0, readers: 1, failingOpen: [], isDown: false };
  return {
    ...about,
    ...counts,
    name: `shop/${service}`,
    rows,
    calls,
    silentCallers: [],
  };
}

function edgesOf(...services: CalledService[]): string[] {
  const { boxes, edges } = describeServices(services, false).map;
  return edges.map(
    ({ from, to, state, perSecond }) =>
      `${boxes[from]!.label} > ${boxes[to]!.label}: ${state} ${perSecond}`,
  );
}

test('a caller appears as what it registers, or under its name, and only failing edges are marked', () => {
  assert.deepEqual(
    edgesOf(
      called('orders', ['o1', 'o2'], { web: 0 }),
      called('mail', ['both'], {}),
      called('stock', ['both'], { o1: 90, o2: 80, web: 5, both: 0 }),
    ),
    [
      'web > orders: ok 2',
      'mail + stock > stock: ok 2',
      'orders > stock: failing 4',
      'web > stock: ok 2',
    ],
  );
});

test('many callers that call the same services share a box', () => {
  const replicas = Object.fromEntries(Array.from({ length: 50 }, (_, at) => [`web-${at}`, 0]));
  assert.deepEqual(
    edgesOf(called('orders', ['o'], { ...replicas, cron: 0 }), called('stock', ['s'], replicas)),
    [
      'cron > orders: ok 2',
      'web-0 and 49 more > orders: ok 100',
      'web-0 and 49 more > stock: ok 100',
    ],
  );
});

test('a map that is full keeps the failing edges, and counts the rest', () => {
  const services = Array.from({ length: 200 }, (_, at) =>
    called(`s${at}`, [`m${at}`], { web: at === 199 ? 100 : 0 }),
  );
  const { boxes, edges, omittedEdges } = describeServices(services, false).map;
  assert.deepEqual([boxes.length, edges.length, omittedEdges], [80, 79, 121]);
  assert.ok(edges.some(({ state }) => state === 'failing'));
});

test('in any graph, boxes do not overlap, and no edge crosses a box', () => {
  const random = new SeededRandom(1);
  for (let round = 0; round < 50; round += 1) {
    const count = 1 + randomBelow(random, 30);
    const links = Array.from({ length: 2 * count }, () => ({
      from: randomBelow(random, count),
      to: randomBelow(random, count),
    }));
    const { boxes, height, lanes } = layOut(count, links);
    const near = (column: number, y: number, distance: number): number =>
      boxes.filter((box) => box.column === column && Math.abs(box.y - y) < distance).length;
    for (const { column, y } of boxes)
      assert.ok(near(column, y, 47) === 1 && y >= 24 && y <= height - 24);
    for (const [at, { from, to }] of links.entries()) {
      const [a, b] = [boxes[from]!.column, boxes[to]!.column];
      assert.equal(lanes[at]!.length, from === to ? 0 : Math.abs(a - b) - 1);
      for (const [step, y] of lanes[at]!.entries())
        assert.equal(near(Math.min(a, b) + step + 1, y, 29), 0);
    }
  }
});
