// The current code must decode every release's golden file to the same values, because old and new
// nodes talk to each other during a rolling upgrade.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';

import { MESSAGE_TYPE } from '../../src/codec/index.ts';
import { slow } from '../support/slow.ts';
import { fromHex, toHex } from './values.ts';
import { WIRE_KINDS, wireKind } from './wire-kinds.ts';
import type { GoldenEntry } from './wire-release.ts';
import {
  goldenReleases,
  newestGolden,
  presentEntries,
  readGolden,
  valueOf,
} from './wire-release.ts';

/** The key messages in this file have formats that no peer sends any longer. */
const WITH_EARLY_KEYS = '1.8.0';
const isAboutKeys = ({ kind }: GoldenEntry): boolean => ['keyMessage', 'keyBody'].includes(kind);

for (const release of goldenReleases()) {
  test(`the bytes that ${release} sent decode to the original values`, () => {
    const { entries } = readGolden(release);
    assert.ok(entries.length > 50);
    for (const entry of entries) {
      const { read } = wireKind(entry.kind);
      const value = valueOf(entry);
      if (read === null || (release === WITH_EARLY_KEYS && isAboutKeys(entry))) continue;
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
  assert.ok(begins(/^stream/, framed) && begins(/^stream/, sealed) && begins(/^stream/, label));
  assert.ok(begins(/^noiseStream$/, noise) && !begins(/^packet$/, compress));
});

test('a changed byte in a golden file is detected', () => {
  const { entries } = newestGolden();
  const [first] = entries;
  assert.ok(first !== undefined);
  const damaged = { ...first, hex: first.hex.replace(/..$/, '00') };
  assert.notDeepEqual(wireKind(first.kind).read?.(fromHex(damaged.hex), null), valueOf(first));
});
