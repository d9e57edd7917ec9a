// The padding that blurs the length of compressed frames.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 as textCodec } from '../../../src/index.ts';
import { MAX_FRAME_BYTES } from '../../../src/codec/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import type { WireWithStreams } from '../../../testkit/streams.ts';
import { programOf } from '../../../testkit/released-program.ts';
import { wireOf } from '../../fuzz/wires.ts';
import { LAST_RELEASE } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';
import { joinBytes, noise, openAll, utf8 } from '../support.ts';

const KEYED = { keys: [1] };
const SECRET = 'Zq8Lm3Vx7Tk1Rb5N';
const rows = (count: number): string =>
  Array.from({ length: count }, (_, at) => `{"user":${at},"cart":[]}`).join();

/** @returns the handshake, then the frames */
function seal(wire: WireWithStreams, data: Uint8Array, readsBrotli = false): Uint8Array[] {
  const { request } = wire.streams.initiate(readsBrotli);
  return [...request.push(data), ...request.finish()];
}

function lengthsOf(wire: WireWithStreams, data: Uint8Array, count: number): number[] {
  return Array.from({ length: count }, () => joinBytes(seal(wire, data)).length);
}

// @shows traffic-6
test('the length of a sealed stream hardly tells a right guess from a wrong one', () => {
  const withGuess = (guess: string): Uint8Array =>
    utf8(`${rows(60)}token=${SECRET};token=${guess}`);
  const timesShorter = (wire: WireWithStreams): number => {
    const right = lengthsOf(wire, withGuess(SECRET), 200);
    const wrong = lengthsOf(wire, withGuess('Yp7Kn2Uw6Sj0Qa4M'), 200);
    return right.filter((length, at) => length < wrong[at]!).length;
  };
  assert.equal(timesShorter(wireOf()), 200);
  const padded = timesShorter(wireOf(KEYED));
  assert.ok(padded > 80 && padded < 135, `${padded} of 200`);
});

// @shows traffic-6
test('each frame has its own padding, with LZW and with Brotli', () => {
  const piece = utf8(rows(4_000)).subarray(0, MAX_FRAME_BYTES);
  const data = joinBytes([piece, piece, piece, piece]);
  for (const readsBrotli of [false, true]) {
    const stream = seal(wireOf(KEYED), data, readsBrotli);
    const bare = seal(wireOf(), data, readsBrotli)[1]!.length;
    const paddings = stream.slice(1).map(({ length }) => length - bare);
    assert.equal(new Set(paddings).size, 4);
    assert.ok(
      paddings.every((bytes) => bytes >= 0 && bytes <= 252),
      paddings.join(),
    );
    const opened = openAll(wireOf(KEYED).streams.accept().request, joinBytes(stream));
    assert.deepEqual(joinBytes(opened), data);
  }
});

test('padding never makes a frame longer than its uncompressed form', () => {
  for (const data of [utf8(rows(12)), noise(500)]) {
    const [raw = 0] = lengthsOf(wireOf({ ...KEYED, compression: false }), data, 1);
    assert.equal(Math.max(...lengthsOf(wireOf(KEYED), data, 50)), raw);
  }
});

// @shows beside-go-5
test("streams on Go's wire get no padding", () => {
  const lengths = lengthsOf(wireOf({ ...KEYED, wire: 'memberlist' }), utf8(rows(60)), 10);
  assert.equal(new Set(lengths).size, 1);
});

slow(
  'a member of the last release reads a large table from padded streams',
  needs(LAST_RELEASE),
  async () => {
    const { create } = await programOf(LAST_RELEASE);
    const config = { encryption: { keys: ['ab'.repeat(32)] } };
    await simulate({ seed: 1, nodes: 1, config }, async (world) => {
      const network = await world.node('n1').db.joinNetwork('shop');
      const carts = network.table('carts', textCodec(), { lifetime: 'network' });
      for (let at = 0; at < 300; at += 1) carts.set(`cart-${at}`, rows(50));
      world.createDb = create;
      const { db } = await world.spawn();
      const copy = await db.joinNetwork('shop');
      assert.equal(copy.table('carts', textCodec(), { lifetime: 'network' }).size, 300);
      assert.equal(db.stats().membership.counters['streams.failed'] ?? 0, 0);
    });
  },
);
