import assert from 'node:assert/strict';
import { test } from 'node:test';

import { readKey } from '../../../src/codec/index.ts';

const SECRETBOX = [32];
const AES = [16, 24, 32];

/** Bytes whose base64 uses all character classes, including `+` and `/`. */
function bytesOf(length: number): Buffer {
  return Buffer.from(Array.from({ length }, (_, at) => (at * 251 + 0xfb) & 0xff));
}

function read(text: string, lengths: readonly number[]): string | null {
  const { bytes } = readKey(text, lengths);
  return bytes === null ? null : Buffer.from(bytes).toString('hex');
}

test('keys parse from common hex and base64 forms, with or without a prefix', () => {
  for (const [length, lengths] of [
    [32, SECRETBOX],
    [16, AES],
    [24, AES],
    [32, AES],
  ] as const) {
    const key = bytesOf(length);
    const hex = key.toString('hex');
    const base64 = key.toString('base64');
    const texts = [
      `hex:${hex}`,
      `HEX:${hex.toUpperCase()}`,
      `base64:${base64}`,
      `base64:${key.toString('base64url')}`,
      base64,
      key.toString('base64url'),
      ` ${base64}\r\n`,
      `\uFEFF${base64}\n`,
      ...(length === 16 ? [] : [hex, `${hex.toUpperCase()}\n`]),
    ];
    for (const text of texts) assert.equal(read(text, lengths), hex, `${length} bytes: ${text}`);
  }
});

test('an ambiguous key is rejected with advice to add a prefix', () => {
  const text = bytesOf(16).toString('hex');
  const { bytes, rule } = readKey(text, AES);
  assert.equal(bytes, null);
  assert.match(rule, /hex: or base64: in front/);
  assert.equal(read(`hex:${text}`, AES)?.length, 32);
  assert.equal(read(`base64:${text}`, AES)?.length, 48);
});

test('the error for an invalid key lists the valid sizes', () => {
  const key = bytesOf(32);
  const base64 = key.toString('base64');
  const wrong: unknown[] = [
    '',
    'hex:',
    'correct horse battery staple 1234',
    `!${base64}`,
    // The last digit sets bits beyond the last byte, which an encoder leaves zero.
    `${base64.slice(0, -2)}B=`,
    key.toString('hex').slice(1),
    `hex:${base64}`,
    `base64:${key.toString('hex')}`,
    `0x${key.toString('hex')}`,
    key.subarray(1),
    [...key],
    key.toJSON(),
    null,
  ];
  for (const given of wrong) {
    const { rule } = readKey(given, SECRETBOX);
    assert.match(rule ?? '', /32 bytes.*64 hex digits or 44 base64 characters/, String(given));
  }
  assert.match(readKey('', AES).rule ?? '', /32, 48 or 64 hex digits or 24, 32 or 44 base64/);
});
