import { bytesOf } from '../../../src/codec/index.ts';

/*
 * Copies short stored values while a large buffer keeps V8 on the edge of a collection, which then often begins within
 * the copy. It needs a small heap, and a fault ends it, so it runs as a process of its own.
 */

for (let round = 0; round < 60; round += 1) {
  const upload = Buffer.allocUnsafeSlow(32 * 2 ** 20 - 8_192 * (round % 20));
  // A new string, which a collection moves.
  const kept = Buffer.from(`Zoë Müller from Köln, visit ${round}`).toString('latin1');
  for (let read = 0; read < 3_000; read += 1)
    if (new TextDecoder().decode(bytesOf(kept)).slice(0, 3) !== 'Zoë') console.log('wrong bytes');
  upload[0] = 1;
  await new Promise(setImmediate);
}
console.log('done');
