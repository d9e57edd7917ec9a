import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MAX_RECORD_BYTES, MAX_RECORDS_PER_KEY } from '../../../src/codec/index.ts';
import type { Records } from '../../../src/codec/index.ts';
import { CipherState } from '../../../src/codec/noise/cipher-state.ts';
import { RecordOpener, RecordSealer } from '../../../src/codec/noise/records.ts';
import {
  longLivedKeys,
  GoRecordOpener,
  GoRecordSealer,
} from '../../../src/codec/memberlist-wire/records.ts';

const KEY = new Uint8Array(32).fill(5);
/** The plaintext that fills a Noise message. */
const FULL = 65_519;
const joined = (parts: readonly Uint8Array[]): Uint8Array => new Uint8Array(Buffer.concat(parts));

const FORMATS: Record<string, () => Records> = {
  Noise: () => ({
    sealer: new RecordSealer(new CipherState(KEY)),
    opener: new RecordOpener(new CipherState(KEY)),
  }),
  'the memberlist wire': () => ({
    sealer: new GoRecordSealer(KEY),
    opener: new GoRecordOpener(KEY),
  }),
};

for (const [format, records] of Object.entries(FORMATS)) {
  test(`records open in order however the stream is split: ${format}`, () => {
    const { sealer } = records();
    const sizes = [1, 0, 5_000, FULL - 1, FULL, FULL + 1, MAX_RECORD_BYTES, 1];
    const sent = sizes.map((size) => new Uint8Array(size).map((_, at) => at % 251));
    const stream = joined(sent.map((it) => sealer.seal([it.subarray(0, 9), it.subarray(9)])));
    for (const size of [7, 4_096, stream.length]) {
      const { opener } = records();
      const opened: Uint8Array[] = [];
      for (let at = 0; at < stream.length; at += size)
        opened.push(...opener.push(stream.subarray(at, at + size)));
      assert.deepEqual([opened, opener.isMidRecord], [sent, false]);
    }
  });

  // @shows traffic-2
  test(`modified, skipped, repeated or reordered records are rejected: ${format}`, () => {
    for (const sizes of [
      [1, 1],
      [5_000, 1],
      [MAX_RECORD_BYTES, 5_000],
    ]) {
      const { sealer } = records();
      const [first, second] = sizes.map((size) => sealer.seal([new Uint8Array(size)]));
      assert.ok(first !== undefined && second !== undefined);
      const changed = [4, first.length - 1].map((at) => [first.with(at, first[at]! ^ 1)]);
      for (const stream of [...changed, [second], [first, first], [second, first]])
        assert.throws(() => records().opener.push(joined(stream)), { code: 'ERR_KEY_MISMATCH' });
    }
  });

  test(`an oversized record is not sealed: ${format}`, () => {
    const tooLarge = new Uint8Array(MAX_RECORD_BYTES + 1);
    assert.throws(() => records().sealer.seal([tooLarge]), { code: 'ERR_CODEC_LIMIT' });
  });
}

test('a record that is continued beyond the limit is rejected', () => {
  const cipher = new CipherState(KEY);
  const messages = [1, 2].map(() => {
    const message = new Uint8Array(2 + 65_535).fill(0xff, 0, 2);
    cipher.seal(message, 2, [new Uint8Array(FULL)]);
    return message;
  });
  const opener = new RecordOpener(new CipherState(KEY));
  assert.throws(() => opener.push(joined(messages)), { code: 'ERR_CODEC_LIMIT' });
});

test('a key is spent while it could still seal a record of one message', () => {
  const cipher = new CipherState(KEY);
  const sealer = new RecordSealer(cipher);
  cipher.count = MAX_RECORDS_PER_KEY - 2;
  assert.equal(sealer.isSpent, false);
  sealer.seal([]);
  assert.equal(sealer.isSpent, true);
});

test('an oversized record of the memberlist wire is rejected before its body arrives', () => {
  const announced = Uint8Array.of(0x7f, 0, 0, 0);
  assert.throws(() => new GoRecordOpener(KEY).push(announced), { code: 'ERR_CODEC_LIMIT' });
});

test('on the memberlist wire, each direction and each pair of secrets has a key of its own', () => {
  const [a, b] = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)];
  const keys = [longLivedKeys(a, b), longLivedKeys(b, a), longLivedKeys(a, a)];
  const all = keys.flatMap(({ ofDialler, ofAcceptor }) => [ofDialler, ofAcceptor]);
  assert.equal(new Set(all.map((key) => Buffer.from(key).toString('hex'))).size, 6);
});
