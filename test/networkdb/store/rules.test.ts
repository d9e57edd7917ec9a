import assert from 'node:assert/strict';
import { test } from 'node:test';

import { compareKept } from '../../../src/codec/index.ts';
import { encodeCapabilities, MAX_NAME_BYTES } from '../../../src/networkdb/index.ts';
import { PACKETS_PER_WINDOW, TablePacing } from '../../../src/networkdb/replica/peers/pacing.ts';
import {
  LamportClock,
  MAX_ACCEPTED_TIME,
  MAX_LAMPORT_JUMP,
  MAX_LAMPORT_TIME,
  ReaperClock,
  startOfClocks,
} from '../../../src/networkdb/store/clocks.ts';
import type { EntryVersion } from '../../../src/networkdb/store/entry.ts';
import { compareVersions } from '../../../src/networkdb/store/entry.ts';
import { checkName, isValidName } from '../../../src/networkdb/store/names.ts';
import { compareText } from '../../../src/networkdb/store/text-order.ts';
import { utf8Length } from '../../../src/runtime/index.ts';
import { SliceScheduler } from '../../../src/runtime/time/slices.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';
import { decodeCapabilities } from '../../../testkit/capabilities.ts';
import { encode, idleEngine } from '../../../testkit/peers/fake-membership.ts';
import { PLAIN } from '../../../testkit/plain-write.ts';

/*
 * The small pure pieces: clocks, order, names, budgets.
 */

test('witnessing a time at or past the clock moves it past that time', () => {
  const clock = new LamportClock();
  assert.equal(clock.increment(), 1);
  const cases: [number, number][] = [
    [0, 1],
    [1, 2],
    [1, 2],
    [10, 11],
    [5, 11],
    [MAX_LAMPORT_TIME, MAX_LAMPORT_TIME],
  ];
  for (const [seen, after] of cases) {
    clock.witness(seen);
    assert.equal(clock.time, after);
  }
  assert.throws(() => clock.increment(), { code: 'ERR_INTERNAL' });
});

test('clocks start at the current date, or at 0 if the date is unknown or implausible', () => {
  const cases: [number | undefined, number][] = [
    [undefined, 0],
    [0, 0],
    [Date.UTC(2019, 11, 31), 0],
    [Date.UTC(2020, 0, 1), 0],
    [Date.UTC(2026, 0, 1) + 0.75, 189_388_800_000],
    [Date.UTC(2051, 0, 1), Date.UTC(2051, 0, 1) - Date.UTC(2020, 0, 1)],
    [Date.UTC(2052, 0, 1), 0],
    [Number.NaN, 0],
    [Infinity, 0],
  ];
  for (const [date, start] of cases) {
    const clock = date === undefined ? {} : { wallTime: () => date };
    assert.equal(startOfClocks(clock), start, `${date}`);
    const settled = new LamportClock();
    settled.settle();
    assert.equal(settled.judge(start), 'ok', 'members whose clocks began at 0 take it');
  }
});

test('hostile times are detected without advancing the clock', () => {
  const clock = new LamportClock();
  assert.equal(clock.judge(MAX_ACCEPTED_TIME), 'ok');
  assert.equal(clock.judge(MAX_ACCEPTED_TIME + 1), 'unsafe');
  assert.equal(clock.judge(2n ** 53n), 'unsafe');
  assert.equal(clock.judge(2n ** 64n - 1n), 'unsafe');
  assert.equal(clock.judge(2 ** 53), 'unsafe');
  clock.settle();
  assert.equal(clock.judge(MAX_LAMPORT_JUMP), 'ok');
  assert.equal(clock.judge(MAX_LAMPORT_JUMP + 1), 'jump');
  assert.equal(clock.time, 0);
});

test('text is ordered by UTF-8 bytes, not UTF-16 code units', () => {
  const texts = ['', 'a', 'ab', 'b', '\u00e9', '\u07ff', '\ud7ff', '\ue000', '\uffff', '😀', '😀a'];
  for (const a of texts) {
    for (const b of texts) {
      const expected = Math.sign(Buffer.compare(Buffer.from(a), Buffer.from(b)));
      assert.equal(Math.sign(compareText(a, b)), expected, `${a} ${b}`);
      assert.equal(Math.sign(compareKept(encode(a), encode(b))), expected);
    }
    assert.equal(utf8Length(a), Buffer.byteLength(a));
  }
});

test('writes are totally ordered', () => {
  const version = (
    time: number,
    owner: string,
    isDeleted: boolean,
    value: string,
  ): EntryVersion => ({ ...PLAIN, time, owner, isDeleted, value: encode(value) });
  const ascending = [
    version(1, 'z', false, 'z'),
    version(2, 'a', true, 'z'),
    version(2, 'a', false, ''),
    version(2, 'a', false, 'a'),
    version(2, 'a', false, 'aa'),
    version(2, 'b', true, ''),
    version(2, 'b', true, 'b'),
    version(2, '\uffff', false, ''),
    version(2, '😀', false, ''),
    version(3, 'a', true, ''),
  ];
  ascending.forEach((a, i) => {
    ascending.forEach((b, j) => {
      assert.equal(Math.sign(compareVersions(a, b)), Math.sign(i - j), `${i} ${j}`);
    });
  });
});

test('empty, overlong and ill-formed names are rejected', () => {
  for (const kind of ['network', 'table', 'key'] as const) {
    const limit = MAX_NAME_BYTES[kind];
    const good = ['a', 'a/b', ' ', '😀', 'x'.repeat(limit)];
    const bad = ['', 'x'.repeat(limit + 1), '\u00e9'.repeat(limit / 2 + 1), '\ud83d', 'a\udc00'];
    for (const name of good) assert.ok(isValidName(kind, name), name);
    for (const name of bad) {
      assert.ok(!isValidName(kind, name), name);
      assert.throws(
        () => {
          checkName(kind, name);
        },
        { code: 'ERR_NAME_INVALID' },
      );
    }
  }
});

test('retention is counted in ticks, not wall time', () => {
  const countdown = new ReaperClock();
  const expiresAt = countdown.after(10_000);
  countdown.advance(5_000);
  assert.equal(countdown.leftMs(expiresAt), 5_000);
  countdown.advance(5_000);
  assert.equal(countdown.leftMs(expiresAt), 0);
});

test('capabilities round-trip, and foreign metadata has none', () => {
  for (const features of [0, 1, 127, 128, 0xffff, 0xffff_ffff]) {
    for (const user of ['', 'user bytes']) {
      for (const goLevel of [null, 0, 1, 0xf7]) {
        const read = decodeCapabilities(encodeCapabilities(features, encode(user), goLevel));
        const level = goLevel ?? 0;
        assert.deepEqual(read, { features, goLevel: level, user: encode(user), isOurs: true });
      }
    }
  }
  const foreign = ['', 'user', '\u00f7ND'].map(encode);
  const cut = encodeCapabilities(0xffff_ffff, new Uint8Array(0)).slice(0, 5);
  for (const metadata of [...foreign, cut, new Uint8Array([0xf7, 0x4e, 0x44])]) {
    const read = decodeCapabilities(metadata);
    const goLevel = metadata[0] ?? 0;
    assert.deepEqual(read, { features: 0, goLevel, user: metadata, isOurs: false });
  }
  const twoAhead = Uint8Array.of(1, 1, 0xf7, 0x4e, 0x44, 1);
  assert.equal(decodeCapabilities(twoAhead).isOurs, false);
});

test('decoded metadata is a copy, even of a Buffer', () => {
  for (const metadata of [encodeCapabilities(1, encode('user')), encode('of Go')]) {
    const buffer = Buffer.from(metadata);
    const { user } = decodeCapabilities(buffer);
    const before = [...user];
    buffer.fill(0);
    assert.deepEqual([...user], before);
  }
});

test('an early event survives reuse of its Buffer', () => {
  const { early } = idleEngine();
  const inner = Buffer.from('as it came');
  early.keep({ node: 'n', network: 'prod', inner });
  inner.fill(0);
  const [kept] = early.take('n', 'prod');
  assert.deepEqual(kept?.inner, encode('as it came'));
  early.stop();
});

test('credit may be overdrawn once and recovers over time', () => {
  const clock = new VirtualClock();
  const pacer = new TablePacing(clock, 1_000_000);
  assert.ok(pacer.hasCredit());
  pacer.spend(600_000);
  assert.ok(!pacer.hasCredit());
  const waitMs = pacer.msUntilCredit();
  assert.ok(waitMs >= 500 && waitMs <= 502);
  clock.runFor(waitMs - 2);
  assert.ok(!pacer.hasCredit());
  clock.runFor(2);
  assert.ok(pacer.hasCredit());
});

test('each destination has a packet limit per window', () => {
  const clock = new VirtualClock();
  const pacer = new TablePacing(clock, 1_000_000);
  for (let i = 0; i < PACKETS_PER_WINDOW; i += 1) {
    assert.ok(pacer.hasRoomFor(['a', 'b']));
    pacer.notePacket('a');
  }
  assert.ok(!pacer.hasRoomFor(['a', 'b']));
  assert.ok(pacer.hasRoomFor(['b']));
  clock.runFor(10);
  assert.ok(pacer.hasRoomFor(['a', 'b']));
});

test('long jobs take turns in slices of bounded size', () => {
  const clock = new VirtualClock();
  const slices = new SliceScheduler(clock);
  const log: string[] = [];
  const job = function* (name: string, items: number, bytes: number): Generator<number, void> {
    for (let i = 0; i < items; i += 1) {
      if (i % 128 === 0) log.push(name);
      yield bytes;
    }
  };
  slices.run(job('a', 300, 1), () => log.push('a done'));
  slices.run(job('b', 300, 1), () => log.push('b done'));
  assert.equal(log.length, 0);
  clock.runFor(1);
  assert.equal(log.join(' '), 'a b a b a b a done b done');
  slices.run(job('c', 100, 20_000), () => log.push('c done'));
  clock.runFor(1);
  assert.equal(slices.counts().items, 700);
  assert.equal(slices.counts().largestItems, 128);
  assert.equal(slices.counts().largestBytes, 80_000);
});

test('stop drops unfinished jobs', () => {
  const clock = new VirtualClock();
  const slices = new SliceScheduler(clock);
  let isDone = false;
  slices.run([1, 2, 3].values(), () => {
    isDone = true;
  });
  slices.stop();
  clock.runFor(10);
  assert.ok(!isDone);
  assert.equal(clock.pendingCount, 0);
});
