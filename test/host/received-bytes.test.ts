import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../src/index.ts';
import { simulate } from '../../src/simulator/index.ts';

/* Received bytes belong to their reader, which may hand them to a worker or a stream. */

const SENT = [Uint8Array.of(1), Uint8Array.of(2), Uint8Array.of(3)];

function transfer(bytes: Uint8Array): Uint8Array {
  return structuredClone(bytes, { transfer: [bytes.buffer as ArrayBuffer] });
}

async function twoMembers(run: (here: Network, there: Network) => Promise<void>): Promise<void> {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [here, there] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('app')));
    await world.sleep(1_000);
    await run(here!, there!);
  });
}

test('a transferred message leaves later messages and other watches whole', async () => {
  await twoMembers(async (here, there) => {
    const watches = [there.channel('files').watch(), there.channel('files').watch()];
    await Promise.all(SENT.map((bytes) => here.channel('files').publish(bytes)));
    for (const watch of watches) {
      const read: Uint8Array[] = [];
      for await (const { message } of watch) {
        if (read.push(transfer(message)) === SENT.length) break;
      }
      assert.deepEqual(read, SENT);
    }
  });
});

test('a transferred request or reply leaves other calls whole', async () => {
  await twoMembers(async (here, there) => {
    there.service('echo').serve(transfer);
    const calls = SENT.map((bytes) => here.service('echo').call('n2', bytes).then(transfer));
    assert.deepEqual(await Promise.all(calls), SENT);
  });
});
