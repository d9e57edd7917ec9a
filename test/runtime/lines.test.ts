import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';

import { decodePieces, splitLines } from '../../src/runtime/index.ts';
import { slow } from '../support/slow.ts';

async function read(bytes: Buffer, chunkBytes: number): Promise<string[]> {
  const chunks: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += chunkBytes)
    chunks.push(bytes.subarray(at, at + chunkBytes));
  const all: string[] = [];
  let open = '';
  for await (const { ended, rest } of splitLines(decodePieces(Readable.from(chunks)))) {
    for (const part of ended) {
      all.push(open + part);
      open = '';
    }
    open += rest;
  }
  return all;
}

test('lines are the same in every encoding, wherever the chunks end', async () => {
  const text = 'a\r\nä😀\ufffd\r\r\n\nlast';
  const wide = Buffer.from(`\ufeff${text}`, 'utf16le');
  const forms = [Buffer.from(text), Buffer.from(`\ufeff${text}`), wide, Buffer.from(wide).swap16()];
  for (const bytes of forms) {
    for (const chunkBytes of [1, 2, 3, 5, 100]) {
      assert.deepEqual(await read(bytes, chunkBytes), ['a', 'ä😀\ufffd', '', '', 'last']);
    }
  }
});

test('invalid bytes are refused with their line', async () => {
  for (const chunkBytes of [1, 4, 100]) {
    await assert.rejects(
      read(Buffer.from('a\r\nb\rgrün\nd', 'latin1'), chunkBytes),
      /line 3 is not UTF-8/,
    );
  }
});

slow('a run of zeros is not decoded, and the text around it stays as it is', async (context) => {
  const zeros = Buffer.alloc(262_144);
  const nearly = Buffer.from(zeros).fill('x', zeros.length - 1);
  const cut = Buffer.from('abé').subarray(0, 3);
  const run = Array.from({ length: 20 }, () => zeros);
  const decode = context.mock.method(TextDecoder.prototype, 'decode');
  for (const [encoding, chunks] of [
    ['utf-8', [cut, ...run, nearly, zeros]],
    ['utf-16le', [Buffer.from('\ufeffa', 'utf16le'), zeros, zeros]],
  ] as const) {
    let text = '';
    for await (const piece of decodePieces(Readable.from(chunks), true)) text += piece;
    assert.ok(text === new TextDecoder(encoding).decode(Buffer.concat(chunks)), encoding);
  }
  assert.ok(decode.mock.callCount() < run.length);
});
