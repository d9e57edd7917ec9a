import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  isKeyMessage,
  KEY_BODY_BYTES,
  KeyMessageCodec,
  ringKeyOf,
} from '../../../src/codec/index.ts';
import { SeededRandom } from '../../../src/runtime/index.ts';
import { seededEntropy } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

const [OURS, OTHER] = [1, 2].map((byte) => ringKeyOf(new Uint8Array(32).fill(byte))) as [
  ReturnType<typeof ringKeyOf>,
  ReturnType<typeof ringKeyOf>,
];
const BODY = new Uint8Array(KEY_BODY_BYTES).fill(9);

function codecOf(label = ''): KeyMessageCodec {
  const entropy = seededEntropy(new SeededRandom(1));
  return new KeyMessageCodec({ label: new TextEncoder().encode(label), entropy });
}

test('a key datagram opens only with its key and label, and fits the smallest packet', () => {
  const datagram = codecOf('prod').seal(BODY, OURS);
  assert.ok(isKeyMessage(datagram) && datagram.length <= 512);
  assert.deepEqual(codecOf('prod').open(datagram, [OTHER, OURS]), { body: BODY, key: OURS });
  assert.equal(codecOf('prod').open(datagram, [OTHER]), null);
  assert.equal(codecOf('test').open(datagram, [OURS]), null);
});

slow('a key datagram with any byte changed does not open', () => {
  const datagram = codecOf().seal(BODY, OURS);
  for (let at = 1; at < datagram.length; at += 1) {
    const changed = datagram.slice();
    changed[at] = (changed[at] as number) ^ 1;
    assert.equal(codecOf().open(changed, [OURS, OTHER]), null, `byte ${at}`);
  }
  assert.equal(codecOf().open(datagram.subarray(1), [OURS]), null);
  assert.equal(codecOf().open(new Uint8Array([0xe3]), [OURS]), null);
});

test('the same body never gives the same datagram twice', () => {
  const codec = codecOf();
  assert.notDeepEqual(codec.seal(BODY, OURS), codec.seal(BODY, OURS));
});
