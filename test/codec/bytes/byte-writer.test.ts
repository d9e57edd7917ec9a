import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ByteWriter, varintBytes } from '../../../src/codec/bytes/byte-writer.ts';
import { createWire, Keyring, WIRE_NAMES } from '../../../src/codec/index.ts';
import { countingEntropy, noise } from '../support.ts';

test('finished messages stay intact, and abandoned ones leave no trace', () => {
  const out = new ByteWriter(new Uint8Array(16));
  const wanted = Array.from({ length: 100 }, (_, length) => noise(length));
  const written = wanted.map((bytes) => {
    out.begin().byte(0xff);
    return out.begin().put(bytes.subarray(0, 5)).put(bytes.subarray(5)).finish();
  });
  assert.deepEqual(written, wanted);
});

test('varints of up to 53 bits are exact and have the announced size', () => {
  const out = new ByteWriter();
  for (let bits = 0; bits < 53; bits += 1) {
    for (const value of [2 ** bits, 2 ** (bits + 1) - 1]) {
      const bytes = out.varint(value).finish();
      assert.equal(bytes.length, varintBytes(value));
      assert.equal(
        bytes.reduceRight((sum, byte) => sum * 128 + (byte & 127), 0),
        value,
      );
    }
  }
});

test('encoders keep working after a message was transferred to a worker', () => {
  for (const name of WIRE_NAMES) {
    const wire = createWire(name, {
      keyring: new Keyring([], [32]),
      label: new Uint8Array(0),
      entropy: countingEntropy(),
      verifyIncoming: true,
      verifyOutgoing: true,
      compression: false,
    });
    // Fill the current array, because other tests in this process still hold views of it.
    const payload = new Uint8Array(1_000);
    const arrayOf = () => wire.encodePacketMessage({ type: 'ack', seq: 1, payload }).buffer;
    for (const shared = arrayOf(); arrayOf() === shared;);
    const first = wire.encodePacketMessage({ type: 'nack', seq: 7 });
    const moved = structuredClone(first, { transfer: [first.buffer as ArrayBuffer] });
    assert.deepEqual(wire.encodePacketMessage({ type: 'nack', seq: 7 }), moved);
  }
});
