import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { StreamMessage, WireName } from '../../../src/codec/index.ts';
import { Keyring } from '../../../src/codec/index.ts';
import { MessageStream } from '../../../src/memberlist/streams/message-stream.ts';
import { SeededRandom } from '../../../src/runtime/index.ts';
import { seededEntropy } from '../../../src/simulator/index.ts';
import { wireWithStreams } from '../../../testkit/streams.ts';
import { joinBytes, nodeOf, noise } from '../../codec/support.ts';
import { ClaimsBench } from '../../support/claims-bench.ts';
import { slow } from '../../support/slow.ts';

function wire(name: WireName = 'protobuf') {
  return wireWithStreams(name, {
    keyring: new Keyring([], [32]),
    label: new Uint8Array(0),
    entropy: seededEntropy(new SeededRandom(1)),
    verifyIncoming: true,
    verifyOutgoing: true,
    compression: true,
  });
}

function sealed(message: StreamMessage, name: WireName = 'protobuf'): Uint8Array {
  const { request } = wire(name).streams.initiate();
  const chunks: Uint8Array[] = [];
  for (const piece of wire(name).encodeStreamMessage(message)) chunks.push(...request.push(piece));
  return joinBytes([...chunks, ...request.finish()]);
}

/** Creates a stream that records its callbacks and the most bytes read in one turn. */
function bench(name: WireName = 'protobuf') {
  const { clock, parts } = new ClaimsBench({ wire: name });
  const told: string[] = [];
  let inTurn = 0;
  let largest = 0;
  const { request } = wire(name).streams.accept();
  const stream: MessageStream = new MessageStream(parts, request, 60_000, {
    onTimeout: () => undefined,
    onClose: () => undefined,
    onWhole: () => told.push(reader.message === null ? 'cut message' : reader.message.type),
    onCut: () => told.push('cut'),
    onFailed: (error) => told.push(error.code),
  });
  const { handlers, reader } = stream;
  const parse = reader.push.bind(reader);
  reader.push = (bytes) => {
    inTurn += bytes.length;
    largest = Math.max(largest, inTurn);
    parse(bytes);
  };
  const intake = { push: handlers.onData, end: handlers.onEnd!, stop: () => stream.stop() };
  const turn = (): boolean => {
    inTurn = 0;
    // The deadline is no turn of reading.
    return clock.runNext() && clock.now() < 60_000;
  };
  return { intake, told, turn, largestBytes: () => largest };
}

const pushPull: StreamMessage = {
  type: 'pushPull',
  join: true,
  nodes: Array.from({ length: 5000 }, (_, i) => nodeOf(i)),
  userState: noise(100_000),
};

slow('a large push/pull is read in pieces of 16 KiB, a large message in pieces of 64 KiB', () => {
  const kinds: [StreamMessage, number][] = [
    [pushPull, 16_384],
    [{ type: 'user', payload: new Uint8Array(1_000_000) }, 65_536],
  ];
  for (const [message, pieceBytes] of kinds) {
    const { intake, told, turn, largestBytes } = bench();
    intake.push(sealed(message));
    let turns = 0;
    while (turn()) turns += 1;
    assert.deepEqual(told, [message.type]);
    assert.ok(largestBytes() <= pieceBytes, `${largestBytes()} bytes in one turn`);
    assert.ok(turns >= 10);
  }
});

slow('the end of a stream is handled after the buffered bytes', () => {
  const { intake, told, turn } = bench();
  intake.push(sealed(pushPull));
  intake.end();
  assert.deepEqual(told, []);
  while (turn());
  assert.deepEqual(told, ['pushPull']);
});

slow('truncation and junk are each reported once, and nothing is reported after stop', () => {
  const bytes = sealed(pushPull);
  const cut = bench();
  cut.intake.push(bytes.subarray(0, bytes.length - 1));
  cut.intake.end();
  while (cut.turn());
  cut.intake.push(bytes.subarray(bytes.length - 1));
  cut.intake.end();
  assert.deepEqual(cut.told, ['cut']);

  const junk = bench();
  junk.intake.push(noise(100));
  junk.intake.end();
  assert.deepEqual(junk.told, ['ERR_CODEC_MALFORMED']);

  const stopped = bench();
  stopped.intake.push(bytes);
  stopped.intake.stop();
  while (stopped.turn());
  assert.deepEqual(stopped.told, []);
});

for (const name of ['protobuf', 'memberlist'] as const) {
  slow(`a burst on the ${name} wire is read over many turns of 64 KiB each`, () => {
    const message: StreamMessage = { type: 'user', payload: noise(2_000_000) };
    const bytes = sealed(message, name);
    const { intake, told, turn, largestBytes } = bench(name);
    for (let at = 0; at < bytes.length; at += 65_536) intake.push(bytes.slice(at, at + 65_536));
    intake.end();
    let turns = 0;
    while (turn()) turns += 1;
    assert.deepEqual(told, ['user']);
    assert.ok(largestBytes() <= 2 * 65_536, `${largestBytes()} bytes in one turn`);
    assert.ok(turns >= 28, `${turns} turns`);
  });
}

test('small pieces that arrive in one burst share turns', () => {
  const message: StreamMessage = { type: 'user', payload: noise(300_000) };
  const bytes = sealed(message);
  const { intake, told, turn } = bench();
  for (let at = 0; at < bytes.length; at += 1400) intake.push(bytes.slice(at, at + 1400));
  let turns = 0;
  while (turn()) turns += 1;
  assert.deepEqual(told, ['user']);
  assert.ok(turns <= 20, `${turns} turns`);
});
