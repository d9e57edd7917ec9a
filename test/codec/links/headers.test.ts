import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeHeaders, encodeHeaders, LinkRecordWriter } from '../../../src/codec/index.ts';
import { Frame } from '../../../src/networkdb/links/lane.ts';
import { fromHex, toHex } from '../../golden/values.ts';

const encode = (block: object): Uint8Array => encodeHeaders(block as never, () => undefined)!;

test('a frame of headers has the bytes of release 1.1', () => {
  const blocks = [{ id: '7', baggage: 'a=ü' }, { id: '' }];
  const released = '020269640137076261676761676504613dc3bc0102696400';
  assert.deepEqual(decodeHeaders(fromHex(released)), blocks);
  const writer = new LinkRecordWriter();
  writer.begin(0);
  writer.add(Frame.ofHeaders(null as never, Buffer.concat(blocks.map(encode))));
  assert.equal(toHex(writer.finish()), `01000308303a1818${released}`);
});

test('headers keep 64 fields of text, under any name', () => {
  const many = Object.fromEntries(Array.from({ length: 70 }, (_, at) => [`h${at}`, '']));
  assert.equal(Object.keys(decodeHeaders(encode(many))[0]!).length, 64);
  const odd = { ['__proto__']: '\ud800', count: 1, none: undefined };
  assert.deepEqual(Object.entries(decodeHeaders(encode(odd))[0]!), [['__proto__', '\ufffd']]);
  for (const damaged of ['00', '010161', '01016105', '0101ff00', `41${'0000'.repeat(65)}`])
    assert.throws(() => decodeHeaders(fromHex(damaged)), { name: 'CodecError' });
});
