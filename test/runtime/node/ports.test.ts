import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { nodeEntropy, nodeRandom } from '../../../src/runtime/node/index.ts';

describe("Node's randomness", () => {
  it('fills the whole target with entropy and nothing beside it', () => {
    const memory = new Uint8Array(96);
    nodeEntropy().fill(memory.subarray(32, 64));
    assert.ok(memory.subarray(0, 32).every((byte) => byte === 0));
    assert.ok(memory.subarray(64).every((byte) => byte === 0));
    assert.ok(new Set(memory.subarray(32, 64)).size > 8);
  });

  it('never reuses bytes across small requests', () => {
    const entropy = nodeEntropy();
    const given = new Set<string>();
    for (let i = 0; i < 3000; i += 1) {
      const nonce = new Uint8Array(i % 3 === 0 ? 24 : 16);
      entropy.fill(nonce);
      for (const part of [nonce.subarray(0, 8), nonce.subarray(-8)]) {
        given.add(Buffer.from(part).toString('hex'));
      }
    }
    assert.equal(given.size, 6000);
  });

  it('gives generators that differ', () => {
    const draws = Array.from({ length: 20 }, () => nodeRandom().uint32());
    assert.ok(new Set(draws).size >= 19);
  });
});
