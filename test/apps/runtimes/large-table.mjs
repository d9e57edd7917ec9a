// Copies a large table and reads it from a tables file, which takes Brotli and CRC-32 from the runtime's node:zlib.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { brotliCompressSync, constants } from 'node:zlib';

import { NetworkDB, utf8 } from 'networkdb';

const [count, value, file] = [1_000, `${randomBytes(750).toString('base64')}ü`, 'large-table'];

async function start(nodeName, tables, seed) {
  const encryption = { keys: ['ab'.repeat(32)] };
  const db = await NetworkDB.create({
    nodeName,
    bindAddress: '127.0.0.1',
    bindPort: 0,
    encryption,
    tables,
  });
  if (seed) await db.join([`127.0.0.1:${seed.localMember.port}`]);
  const network = await db.joinNetwork('shop');
  await network.ready();
  return { db, table: network.table('sessions', utf8(), { lifetime: 'network' }) };
}

const holder = await start('holder', {});
for (let at = 0; at < count; at += 1) holder.table.set(`key-${at}`, value);
const joiner = await start('joiner', { file }, holder.db);
// LZW would need more than a third.
assert.ok(
  joiner.db.stats().membership.counters['streams.receivedBytes'] < (count * value.length) / 5,
);
for (const { db } of [joiner, holder]) await db.close();
const restarted = await start('restarted', { file });
for (let at = 0; at < count; at += 1) assert.equal(restarted.table.get(`key-${at}`), value);
await restarted.db.close();
rmSync(file);

// No entry point takes a single frame, so the decoder comes from the sources.
const { decompressBrotli: open } = await import(process.env.BROTLI_MODULE);
const zeros = (bytes) =>
  brotliCompressSync(Buffer.alloc(bytes), { params: { [constants.BROTLI_PARAM_LGWIN]: 18 } });
assert.equal(open(zeros(65_536)).length, 65_536);
for (const body of [zeros(65_537), zeros(65_536).subarray(0, -2)])
  assert.throws(() => open(body), { code: 'ERR_CODEC_MALFORMED' });
// Deno returns the data of a truncated frame as far as it goes, which for zeros is nothing.
const text = brotliCompressSync(value.slice(0, 200), {
  params: { [constants.BROTLI_PARAM_LGWIN]: 18 },
});
assert.equal(open(text).length, 200);
for (let length = 0; length < text.length; length += 1)
  assert.throws(() => open(text.subarray(0, length)), { code: 'ERR_CODEC_MALFORMED' });
console.log('a large table works');
