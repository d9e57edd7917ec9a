// A decoder's own fault is counted as ours. It is never blamed on the sender, and never thrown out of a handler.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeBulkSync, FieldReader } from '../../src/codec/index.ts';
import { utf8 } from '../../src/index.ts';
import type { SimNode } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { slow } from '../support/slow.ts';

function refusalsOf({ db }: SimNode): string[] {
  const { membership, tables } = db.stats();
  return Object.entries({ ...tables.counters, ...membership.counters })
    .filter(([name, count]) => count > 0 && /malformed|internal|unreadable|record$/i.test(name))
    .map(([name]) => name);
}

function fault(): never {
  throw new TypeError('this.size is not a function');
}

slow('a fault in the decoder of writes is not counted as malformed traffic', async (t) => {
  await simulate({}, async (world) => {
    const [writer, reader] = [await world.spawn(), await world.spawn()];
    const network = await writer.db.joinNetwork('shop');
    await reader.db.joinNetwork('shop');
    await world.sleep(1_000);
    world.setLinks({ latencyMs: 50 });
    for (const length of [200, 20_000])
      network.table('t', utf8()).set(`${length}`, 'x'.repeat(length));
    // The writer reads its own packet too, so the fault begins once that has left.
    await world.sleep(20);
    // Only fields of 128 bytes or more need this method.
    t.mock.method(FieldReader.prototype, 'size', fault);
    await world.sleep(3_000);
    const refusals = refusalsOf(reader);
    assert.ok(refusals.includes('tables.dropped.internal'), refusals.join());
    for (const name of refusals) assert.match(name, /internal/i);
  });
});

test('a fault in the decoder of streams and packets is not counted as malformed traffic', async (t) => {
  await simulate({}, async (world) => {
    const [first, second] = [await world.spawn(), await world.spawn()];
    await world.sleep(1_000);
    t.mock.method(FieldReader.prototype, 'tag', fault);
    await assert.rejects(second.db.join([first.host]), { code: 'ERR_JOIN_FAILED' });
    await world.sleep(2_000);
    assert.deepEqual(refusalsOf(first).sort(), [
      'packets.dropped.ERR_INTERNAL',
      'streams.rejected.ERR_INTERNAL',
    ]);
  });
});

test('a name that is not UTF-8 is the fault of its sender', () => {
  const NODE_TAG = 0x1a;
  assert.throws(() => decodeBulkSync(Uint8Array.of(NODE_TAG, 2, 0xff, 0xfe)), {
    code: 'ERR_CODEC_MALFORMED',
  });
});
