import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeGossip } from '../../../../src/codec/index.ts';
import type { Pings } from '../../../../src/memberlist/index.ts';
import { SyncStreams } from '../../../../src/networkdb/replication/sync/sync-streams.ts';
import { TimeoutError } from '../../../../src/runtime/index.ts';
import { dialRefused, dialReset, streamClosed } from '../../../../src/runtime/network/transport.ts';
import { compoundParts } from '../../../../testkit/peers/messages.ts';
import type { Announced } from '../bare-node.ts';
import { BareNode } from '../bare-node.ts';
import { GO, only } from './scripted-node.ts';

const ADDRESS = { host: '10.1.0.1', port: 7946 };
const RESET = streamClosed(ADDRESS, 'reset');
const LARGE_BYTES = 20_000;

interface Connection {
  readonly to: unknown;
  readonly bytes: Uint8Array;
  readonly end: (error: Error | null) => void;
}

/** The queues of a node with the peers `a` and `b`. The test decides how each connection ends. */
function queues(announced: Announced = {}) {
  const node = new BareNode();
  node.add(['a', 'b'], announced);
  const { clock, state } = node;
  const streams = new SyncStreams(state);
  const connections: Connection[] = [];
  const results: (Error | null)[] = [];
  const peer = { answersPings: true };
  const roundTrip: Pings['roundTrip'] = (_, timeoutMs, done) =>
    void clock.schedule(peer.answersPings ? 1 : timeoutMs, () => done(peer.answersPings));
  state.membership.pings = { ...state.membership.pings, roundTrip };
  state.membership.sendStream = (to, bytes, end) => void connections.push({ to, bytes, end });
  const send = (count: number, { to = 'a', sizeBytes = 100, isAnswer = false } = {}): void => {
    for (let at = 0; at < count; at += 1) {
      const bytes = new Uint8Array(sizeBytes).fill(at);
      streams.send(to, bytes, (error) => results.push(error), { isAnswer });
    }
  };
  /** Lets time pass. @returns the connections that were opened since the last call */
  const opened = (ms = 0): Connection[] => {
    clock.runFor(ms);
    return connections.splice(0);
  };
  /** Resets every connection until a message has failed. @returns how long that took */
  const resetAll = (): number => {
    const since = clock.now();
    while (results.length === 0 && clock.now() - since < 60_000)
      for (const { end } of opened(10)) end(RESET);
    return clock.now() - since;
  };
  return { opened, peer, resetAll, results, send, streams };
}

test('beyond the first few, the small messages of a turn share a connection, in their order', () => {
  const { opened, results, send } = queues();
  send(200);
  const first = opened();
  assert.equal(first.length, 9);
  const batch = first.at(-1) ?? assert.fail();
  const order = [...compoundParts(decodeGossip(batch.bytes).data)].map(([at]) => at);
  assert.deepEqual(order, [...Array(200).keys()].slice(8));
  for (const { end } of first) end(null);
  assert.deepEqual(results, Array(200).fill(null));
});

test('batches are bounded in size and number', () => {
  const { opened, send } = queues();
  send(200, { sizeBytes: 16_000 });
  const sizes = opened().map(({ bytes }) => bytes.length);
  assert.ok(sizes.length === 16 && Math.max(...sizes) < 263_000, sizes.join());
});

test('a Go member gets each message on its own connection, and only so many at once', () => {
  const { opened, send } = queues(GO);
  send(100);
  const first = opened();
  assert.equal(first.length, 64);
  for (const { end } of first) end(null);
  const sizes = opened().map(({ bytes }) => bytes.length);
  assert.deepEqual(sizes, Array(36).fill(100));
});

test('large uploads to one peer delay neither another peer, nor a small message, nor an answer', () => {
  const { opened, send } = queues();
  send(100, { sizeBytes: LARGE_BYTES });
  assert.equal(opened().length, 64);
  send(1, { sizeBytes: LARGE_BYTES, to: 'b' });
  send(1);
  send(1, { sizeBytes: LARGE_BYTES, isAnswer: true });
  assert.equal(opened().length, 3);
});

test('after a reset one connection is tried, and each success allows one more', () => {
  for (const reset of [RESET, dialReset(ADDRESS, undefined)]) {
    const { opened, results, send } = queues();
    send(20, { sizeBytes: LARGE_BYTES });
    for (const { end } of opened()) end(reset);
    assert.deepEqual(opened(), []);
    const counts: number[] = [];
    for (let open = opened(50); open.length > 0; open = opened()) {
      counts.push(open.length);
      for (const { end } of open) end(null);
    }
    assert.deepEqual(counts, [1, 2, 4, 8, 5]);
    assert.deepEqual(results, Array(20).fill(null));
  }
});

test('a peer that keeps resetting is given about ten seconds, for all waiting messages together', () => {
  const { resetAll, results, send } = queues();
  send(100, { sizeBytes: LARGE_BYTES });
  const tookMs = resetAll();
  assert.ok(tookMs > 7_000 && tookMs < 15_000, `${tookMs} ms`);
  assert.deepEqual(results, Array(100).fill(RESET));
});

test('a proxy in front of an ended process is given only the time of a ping', () => {
  const { opened, peer, resetAll, results, send } = queues();
  peer.answersPings = false;
  send(1);
  assert.ok(resetAll() < 600);
  assert.deepEqual([results, opened(5_000)], [[RESET], []]);
});

test('a closed port or a timeout is not retried, and also fails the messages that wait', () => {
  for (const error of [dialRefused(ADDRESS), new TimeoutError('ERR_TIMEOUT', 'timed out')]) {
    const { opened, results, send } = queues();
    send(100, { sizeBytes: LARGE_BYTES });
    for (const { end } of opened()) end(error);
    assert.deepEqual([results, opened(5_000)], [Array(100).fill(error), []]);
  }
});

test('one connection that times out beside working ones fails only its own message', () => {
  const { opened, results, send } = queues();
  const timeout = new TimeoutError('ERR_TIMEOUT', 'timed out');
  send(100, { sizeBytes: LARGE_BYTES });
  const [lost, working] = opened();
  working?.end(null);
  lost?.end(timeout);
  assert.deepEqual([results, opened().length], [[null, timeout], 2]);
});

test('the retries to a peer end when it has gone, and those to others go on', () => {
  const { opened, results, send, streams } = queues();
  const gone = new Error('gone');
  for (const to of ['a', 'b']) send(1, { to });
  for (const { end } of opened()) end(RESET);
  streams.fail(gone, 'a');
  assert.deepEqual([results, only(opened(50)).to], [[gone], 'b']);
});
