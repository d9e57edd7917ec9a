import assert from 'node:assert/strict';
import { test } from 'node:test';

import { LANE, laneId } from '../../../src/codec/index.ts';
import type { QueuedItem } from '../../../src/networkdb/links/lane.ts';
import { randomBelow } from '../../../src/runtime/index.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';
import type { End } from './wires.ts';
import { Wires } from './wires.ts';

const [X, Y] = [laneId(LANE.writes, 'n', 'x'), laneId(LANE.writes, 'n', 'y')];

/** An item that starts and ends with its number. */
function numbered(number: number, sizeBytes = 8): Uint8Array[] {
  const mark = new Uint8Array(Uint32Array.of(number).buffer);
  return [mark, new Uint8Array(sizeBytes - 8), mark];
}

function numbersOn({ received }: End, name: string): number[] {
  return received
    .filter(({ lane }) => lane.name === name)
    .map(({ item }) => {
      const bytes = Buffer.from(item.buffer, item.byteOffset, item.length);
      assert.equal(bytes.readUInt32LE(bytes.length - 4), bytes.readUInt32LE(0));
      return bytes.readUInt32LE(0);
    });
}

function pair(seed?: number): [Wires, End, End] {
  const wires = new Wires(seed);
  return [wires, wires.add('a'), wires.add('b')];
}

for (const isForgetful of [false, true]) {
  const outcome = isForgetful ? 'and ends forget, or is reported' : 'and none is lost';
  slow(`each item arrives once and in order while connections break ${outcome}`, async () => {
    for (const seed of seedsUpTo(10)) {
      const [wires, a, b] = pair(seed);
      wires.maxDelayMs = 40;
      const sent: { to: End; name: string; number: number; queuedItem: QueuedItem }[] = [];
      for (let number = 0; number < 200; number += 1) {
        const draw = (below: number): number => randomBelow(wires.random, below);
        const [from, to, name] = draw(2) === 0 ? ([a, b, 'b'] as const) : ([b, a, 'a'] as const);
        const lane = draw(2) === 0 ? X : Y;
        const queuedItem = from.links.send(
          name,
          lane,
          numbered(number, draw(30) === 0 ? 150_000 : 8),
        );
        sent.push({ to, name: lane.name, number, queuedItem });
        if (draw(15) === 0) wires.breakAll();
        if (isForgetful && draw(30) === 0) {
          if (draw(3) === 0) wires.forgotten.add(name);
          from.links.memberGone(name, false);
          wires.forgotten.clear();
        }
        await wires.run(draw(40), 4);
      }
      await wires.run(3_000, 20);
      for (const end of [a, b]) {
        for (const name of ['x', 'y']) {
          const numbers = numbersOn(end, name);
          const due = sent.filter((each) => each.to === end && each.name === name);
          const expected = due.filter(
            (each) => !each.queuedItem.isLost || numbers.includes(each.number),
          );
          assert.deepEqual(
            numbers,
            expected.map(({ number }) => number),
            `seed ${seed}`,
          );
          assert.ok(
            due.every(({ queuedItem, number }) => queuedItem.isSent || !numbers.includes(number)),
          );
        }
        assert.deepEqual(
          Object.values(end.links.stats()).flatMap(({ lanes }) => lanes),
          [],
        );
      }
      const hasLost = sent.some(({ queuedItem }) => queuedItem.isLost);
      assert.equal(a.lost.length + b.lost.length > 0, hasLost);
      assert.ok(isForgetful || !hasLost);
    }
  });
}

test('a small item passes a large one on another lane', async () => {
  const [wires, a, b] = pair();
  a.links.send('b', X, numbered(1, 3_000_000));
  a.links.send('b', Y, numbered(2));
  await wires.run(100);
  assert.deepEqual(
    b.received.map(({ lane }) => lane.name),
    ['y', 'x'],
  );
});

slow('many large items at once all arrive', async () => {
  const [wires, a, b] = pair();
  for (let i = 0; i < 40; i += 1) {
    a.links.send('b', laneId(LANE.writes, 'n', `${i}`), numbered(i, i < 5 ? 3_000_000 : 100_000));
  }
  await wires.run(1_000);
  assert.deepEqual([b.received.length, a.lost], [40, []]);
});

test('a paused lane waits as long as it takes, shows in the stats and delays no other', async () => {
  const [wires, a, b] = pair();
  a.links.send('b', X, numbered(0));
  await wires.run(10);
  const release = b.links.pause('a', X);
  await wires.run(10);
  a.links.send('b', X, numbered(1));
  a.links.send('b', Y, numbered(2));
  await wires.run(30_000, 100);
  assert.deepEqual([numbersOn(b, 'x'), numbersOn(b, 'y')], [[0], [2]]);
  const waiting = { network: 'n', name: 'x', queued: 1, queuedBytes: 264, waitedMs: 30_000 };
  assert.deepEqual(a.links.stats(), {
    b: { isOpen: true, lanes: [{ kind: 'writes', ...waiting, isHeld: true }] },
  });
  release();
  await wires.run(10);
  assert.deepEqual([numbersOn(b, 'x'), a.lost], [[0, 1], []]);
});

slow('a source is asked only as far as its lane has credit', async () => {
  const [wires, a, b] = pair();
  wires.maxDelayMs = 20;
  let [taken, acknowledged, mostAhead] = [0, 0, 0];
  a.links.wake('b', X, {
    take: () => {
      mostAhead = Math.max(mostAhead, taken - acknowledged);
      return taken < 100 ? numbered((taken += 1), 60_000) : null;
    },
    backlog: () => ({ items: 100 - taken, bytes: 0, since: 0 }),
    acknowledged: () => (acknowledged += 1),
  });
  await wires.run(2_000);
  assert.deepEqual([b.received.length, acknowledged, mostAhead], [100, 100, 17]);
});

test('a member that cannot be dialled is unusable at once and given up after 10 s', async () => {
  const [wires, a] = pair();
  wires.isRefusing = true;
  const queuedItem = a.links.send('b', X, numbered(1));
  await wires.run(9_000, 50);
  assert.deepEqual([a.links.isUsable('b'), a.lost], [false, []]);
  await wires.run(12_000, 50);
  assert.deepEqual([a.lost, queuedItem.isSent, a.links.stats()], [['x silent'], false, {}]);
  assert.ok(a.links.isUsable('b'));
});

// @shows saving-26
test('an idle link closes its connection, resumes without loss, and is released later', async () => {
  const [wires, a, b] = pair();
  a.links.send('b', X, numbered(1));
  await wires.run(10);
  await wires.run(200_000, 500);
  assert.equal(wires.openCount, 0);
  b.links.send('a', X, numbered(2));
  await wires.run(10);
  assert.deepEqual([numbersOn(a, 'x'), a.counters.get('links.resumed')], [[2], 1]);
  await wires.run(400_000, 500);
  assert.deepEqual([a.links.stats(), b.links.stats(), a.lost, b.lost], [{}, {}, [], []]);
});

test('what is sent to an end that has given up arrives once, also after further ends', async () => {
  const [wires, a, b] = pair();
  a.links.send('b', X, numbered(1));
  await wires.run(1_500, 5);
  a.links.send('b', X, numbered(2));
  await wires.run(10);
  assert.deepEqual([numbersOn(b, 'x'), a.links.stats().b?.lanes[0]?.queued], [[1, 2], 1]);
  b.links.memberGone('a', false);
  b.links.send('a', Y, numbered(0));
  b.links.memberGone('a', false);
  a.links.send('b', X, numbered(3));
  await wires.run(2_000, 5);
  assert.deepEqual([numbersOn(b, 'x'), a.lost, b.lost], [[1, 2, 3], [], ['y gone']]);
  assert.deepEqual(a.links.stats().b?.lanes, []);
});

test('an end that gives up in the middle of an item has it reported to the sender', async () => {
  const [wires, a, b] = pair();
  a.links.send('b', X, numbered(0));
  await wires.run(500, 5);
  const queuedItem = a.links.send('b', X, numbered(1, 3_000_000));
  await wires.run(2);
  b.links.memberGone('a', false);
  await wires.run(1_000, 5);
  a.links.send('b', X, numbered(2));
  await wires.run(100);
  assert.deepEqual([numbersOn(b, 'x'), a.lost, queuedItem.isLost], [[0, 2], ['x gone'], true]);
});

test('a new process is not counted on from where the old one stopped', async () => {
  const [wires, a, b] = pair();
  a.links.send('b', X, numbered(1));
  await wires.run(500, 5);
  b.links.memberGone('a', false);
  a.links.stop();
  wires.add('a').links.send('b', X, numbered(2));
  await wires.run(500, 5);
  assert.deepEqual(numbersOn(b, 'x'), [1, 2]);
});

test('nothing is kept of a member that cannot return', async () => {
  const [wires, a, b] = pair();
  a.links.send('b', X, numbered(1));
  await wires.run(10);
  b.links.memberGone('a', false);
  wires.forgotten.add('a');
  b.links.memberGone('c', false);
  await wires.run(1_000, 5);
  assert.deepEqual([numbersOn(b, 'x'), a.lost], [[1], ['x gone']]);
});

test('above 64 MiB the largest lane is dropped, and the others stay', async () => {
  const [wires, a, b] = pair();
  const large = numbered(1, 1_000_000);
  for (let i = 0; i < 68; i += 1) a.links.send('b', X, large);
  a.links.send('b', Y, numbered(2));
  await wires.run(20);
  assert.deepEqual([a.lost, numbersOn(b, 'x'), numbersOn(b, 'y')], [['x full'], [], [2]]);
  a.links.send('b', X, numbered(3));
  await wires.run(20);
  assert.deepEqual(numbersOn(b, 'x'), [3]);
});

test('a connection that a firewall forgot while it was quiet is replaced within a second or so', async () => {
  const [wires, a, b] = pair();
  a.links.send('b', X, numbered(1));
  await wires.run(30_000, 100);
  a.links.send('b', X, numbered(2));
  await wires.run(30_000, 100);
  assert.equal(wires.dials.length, 1);
  wires.forgetAll();
  a.links.send('b', X, numbered(3));
  await wires.run(1_100, 10);
  assert.deepEqual([numbersOn(b, 'x'), a.lost, wires.dials.length], [[1, 2, 3], [], 2]);
});

// @shows saving-26
test('dials to a member that refuses grow rare, across links, and start anew when it returns', async () => {
  const [wires, a, b] = pair();
  wires.isRefusing = true;
  for (let second = 0; second < 65; second += 1) {
    a.links.send('b', X, numbered(second));
    await wires.run(1_000, 100);
  }
  const late = wires.dials.filter((at) => at >= 15_000).length;
  assert.ok(late >= 10 && late <= 20, `${late} dials in 50 s`);
  wires.isRefusing = false;
  a.links.send('b', X, numbered(65));
  a.links.memberBack('b');
  await wires.run(200, 10);
  assert.equal(numbersOn(b, 'x').at(-1), 65);
});

test('an outage of 7 s loses nothing, although dials back off', async () => {
  for (const seed of seedsUpTo(10)) {
    const [wires, a, b] = pair(seed);
    wires.isRefusing = true;
    a.links.send('b', X, numbered(1));
    await wires.run(7_000, 100);
    wires.isRefusing = false;
    await wires.run(1_000, 100);
    assert.deepEqual([numbersOn(b, 'x'), a.lost], [[1], []]);
  }
});

/** Sends an item every `everyMs` for two seconds. @returns the most that the sender has kept, and how often it let go */
async function keptItems(everyMs: number): Promise<{ most: number; releases: number }> {
  const [wires, a] = pair();
  let [kept, most, releases]: [QueuedItem[], number, number] = [[], 0, 0];
  for (let at = 0; at < 2_000; at += everyMs) {
    kept.push(a.links.send('b', X, numbered(at)));
    await wires.run(everyMs);
    if (kept[0]?.isSettled === true) releases += 1;
    kept = kept.filter(({ isSettled }) => !isSettled);
    most = Math.max(most, kept.length);
  }
  return { most, releases };
}

slow(
  'a busy link soon lets go of what has arrived, and a calm one acknowledges once a second',
  async () => {
    const [busy, calm] = [await keptItems(2), await keptItems(50)];
    assert.ok(busy.most < 100 && busy.releases < 16, JSON.stringify(busy));
    assert.ok(calm.releases <= 2, JSON.stringify(calm));
  },
);
