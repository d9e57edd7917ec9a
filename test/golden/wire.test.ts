// The current code must decode every release's golden file to the same values, because old and new
// nodes talk to each other during a rolling upgrade.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';

import { MESSAGE_TYPE } from '../../src/codec/index.ts';
import { slow } from '../support/slow.ts';
import { fromHex, toHex } from './values.ts';
import { WIRE_KINDS, wireKind } from './wire-kinds.ts';
import {
  goldenReleases,
  newestGolden,
  presentEntries,
  readGolden,
  valueOf,
} from './wire-release.ts';

/** Release 3.0 sent these only to members of 2.0. */
const RETIRED = ['streamRequest', 'streamReply'];

for (const release of goldenReleases()) {
  test(`the bytes that ${release} sent decode to the original values`, () => {
    const { entries } = readGolden(release);
    assert.ok(entries.length > 50);
    for (const entry of entries.filter(({ kind }) => !RETIRED.includes(kind))) {
      const { read } = wireKind(entry.kind);
      const value = valueOf(entry);
      if (read === null) continue;
      assert.deepEqual(read(fromHex(entry.hex), value), value, `${entry.kind} ${entry.hex}`);
    }
  });
}

slow('today still encodes the bytes of the newest golden file, which has every sample', () => {
  const { entries } = newestGolden();
  for (const entry of entries) {
    assert.equal(toHex(wireKind(entry.kind).write(valueOf(entry))), entry.hex, entry.kind);
  }
  assert.ok(isDeepStrictEqual(presentEntries(), entries), 'see test/golden/write-wire.ts');
});

test('the golden file covers every value kind and every packet and stream message', () => {
  const { entries } = newestGolden();
  assert.deepEqual(new Set(entries.map(({ kind }) => kind)), new Set(Object.keys(WIRE_KINDS)));
  const firstBytes = new Set(
    entries
      .filter(({ kind }) => ['packetMessage', 'news', 'streamMessage', 'compound'].includes(kind))
      .map(({ hex }) => Number.parseInt(hex.slice(0, 2), 16)),
  );
  // The remaining types are envelopes or belong to the other wire.
  const { compress, sealed, checksum, framed, label, noise, ...messages } = MESSAGE_TYPE;
  assert.deepEqual(firstBytes, new Set<number>(Object.values(messages)));
  const begins = (kind: RegExp, ...bytes: number[]): boolean =>
    entries.some((e) => kind.test(e.kind) && e.hex.startsWith(toHex(Uint8Array.from(bytes))));
  assert.ok(begins(/^packet$/, checksum) && begins(/^packet$/, label) && begins(/^packet$/, 0xe2));
  assert.ok(begins(/^refusal$/, framed) && begins(/^noiseStream$/, label));
  assert.ok(!begins(/^(packet|noiseStream)$/, sealed));
  assert.ok(begins(/^noiseStream$/, noise) && !begins(/^packet$/, compress));
});
