import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brotliCompressSync, constants } from 'node:zlib';

import { MAX_FRAME_BYTES, MAX_STREAM_MESSAGE_BYTES } from '../../../src/codec/index.ts';
import { requestOfFrames } from '../../../testkit/streams.ts';
import type { WireSide } from '../../fuzz/wires.ts';
import { envelopeOf, noiseOf, wireOf } from '../../fuzz/wires.ts';
import { quickOr, slow } from '../../support/slow.ts';
import { joinBytes, noise, openAll, utf8 } from '../support.ts';

const [RAW, LZW, BROTLI] = [0, 1, 2];
const LAST = 0x80;
const TEXT = utf8(Array.from({ length: 9_000 }, (_, at) => `{"user":${at},"cart":[]}`).join());

/** @returns the handshake, then the frames */
function seal(data: Uint8Array, side: WireSide = {}, readsBrotli = true): Uint8Array[] {
  const { request } = wireOf(side).streams.initiate(readsBrotli);
  return [...request.push(data), ...request.finish()];
}

function open(stream: readonly Uint8Array[], side: WireSide = {}): Uint8Array {
  return joinBytes(openAll(wireOf(side).streams.accept().request, joinBytes(stream)));
}

function flagsOf([hello, ...frames]: readonly Uint8Array[]): unknown[] {
  const end = noiseOf().accept(() => undefined);
  end.opener.push(hello!);
  const bodies = frames.flatMap((frame) => end.records().opener.push(frame));
  return [...new Set(bodies.map((body) => body[0]! & ~LAST))];
}

function compressed(data: Uint8Array, windowBits = 18): Uint8Array {
  const { BROTLI_PARAM_LGWIN, BROTLI_PARAM_QUALITY } = constants;
  return brotliCompressSync(data, {
    params: { [BROTLI_PARAM_QUALITY]: 2, [BROTLI_PARAM_LGWIN]: windowBits },
  });
}

/** A stream of Brotli frames. */
function streamOf(...bodies: Uint8Array[]): Uint8Array[] {
  const flagAt = (at: number): number => BROTLI + (at === bodies.length - 1 ? LAST : 0);
  const frames = bodies.map((body, at) => joinBytes([Uint8Array.of(flagAt(at)), body]));
  return requestOfFrames(envelopeOf({}), frames);
}

test('a stream for a reader of Brotli arrives whole, wherever its last frame ends', () => {
  for (const side of quickOr([{}], [{}, { keys: [1] }])) {
    for (const length of [0, MAX_FRAME_BYTES, MAX_FRAME_BYTES + 1, 2 * MAX_FRAME_BYTES, Infinity]) {
      const data = TEXT.slice(0, length);
      assert.deepEqual(open(seal(data, side), side), data);
    }
  }
});

test('only a large message that compresses gets Brotli frames, and only if its reader knows them', () => {
  assert.deepEqual(flagsOf(seal(TEXT)), [BROTLI]);
  assert.deepEqual(flagsOf(seal(TEXT, {}, false)), [LZW]);
  assert.deepEqual(flagsOf(seal(TEXT.subarray(0, MAX_FRAME_BYTES))), [LZW]);
  assert.deepEqual(flagsOf(seal(noise(2 * MAX_FRAME_BYTES))), [RAW]);
  assert.deepEqual(seal(TEXT, { wire: 'memberlist' }), seal(TEXT, { wire: 'memberlist' }, false));
});

test('without compression, a node reads Brotli frames and writes none', () => {
  assert.deepEqual(flagsOf(seal(TEXT, { compression: false })), [RAW]);
  assert.deepEqual(open(seal(TEXT), { compression: false }), TEXT);
});

test('a Brotli frame that is cut short, or changed inside its record, is refused', () => {
  const body = compressed(TEXT.subarray(0, 500));
  for (let length = 0; length < body.length; length += 1)
    assert.throws(() => open(streamOf(body.subarray(0, length))), { code: 'ERR_CODEC_MALFORMED' });
  const sealed = seal(TEXT, { keys: [1] });
  sealed[2]![40]! ^= 1;
  assert.throws(() => open(sealed, { keys: [1] }), { code: 'ERR_KEY_MISMATCH' });
});

test('a Brotli frame inflates to at most 64 KiB, and only the last one to less', () => {
  const zeros = (extra: number): Uint8Array => compressed(new Uint8Array(MAX_FRAME_BYTES + extra));
  assert.equal(open(streamOf(zeros(0), zeros(-1))).length, 2 * MAX_FRAME_BYTES - 1);
  for (const bodies of [[zeros(1)], [zeros(2 ** 22)], [zeros(-1), zeros(0)]])
    assert.throws(() => open(streamOf(...bodies)), { code: 'ERR_CODEC_MALFORMED' });
});

slow('a Brotli frame may not ask for a window above 256 KiB', () => {
  const data = TEXT.slice(0, 500);
  for (let bits = 10; bits <= 24; bits += 1) {
    const read = (): Uint8Array => open(streamOf(compressed(data, bits)));
    if (bits <= 18) assert.deepEqual(read(), data);
    else assert.throws(read, { code: 'ERR_CODEC_LIMIT' });
  }
});

slow('Brotli frames inflate two at a time at most, up to the size of the largest message', () => {
  const bodies = Array<Uint8Array>(2_000).fill(compressed(new Uint8Array(MAX_FRAME_BYTES)));
  const { request } = wireOf().streams.accept();
  let bytes = joinBytes(request.push(joinBytes(streamOf(...bodies)))).length;
  assert.ok(bytes <= 2 * MAX_FRAME_BYTES);
  const readOn = (): void => {
    for (const { length } of openAll(request, new Uint8Array(0))) bytes += length;
  };
  assert.throws(readOn, { code: 'ERR_CODEC_LIMIT' });
  assert.ok(bytes <= MAX_STREAM_MESSAGE_BYTES);
});
