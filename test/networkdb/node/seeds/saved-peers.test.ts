// A node whose only way to its cluster is the peers file.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../../src/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';

const PATH = '/peers.json';
const config = { rejoin: { peersFile: PATH } };
const LASTING = { lifetime: 'network' } as const;

test('a short run saves its peers, and the next joinNetwork() waits for their entries', async () => {
  for (const end of ['leave', 'close'] as const) {
    await simulate({ nodes: 0 }, async (world) => {
      const { db } = await world.spawn();
      (await db.joinNetwork('prod')).table('t', utf8(), LASTING).set('k', 'v');
      const files = new MemoryFiles();
      const first = await world.spawn({ files, config });
      await first.db[end]();
      assert.match(files.get(PATH) ?? '', new RegExp(db.localMember.host));
      await first.close();
      const next = await world.spawn({ files, config, join: false });
      const network = await next.db.joinNetwork('prod');
      assert.equal(network.table('t', utf8(), LASTING).get('k'), 'v');
    });
  }
});

test('saved peers that hang delay joinNetwork() by 3 s, and a missing file not at all', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const [frozen] = world.nodes;
    assert.ok(frozen);
    const { host, port } = frozen.db.localMember;
    const files = new MemoryFiles();
    frozen.pause(60_000);
    for (const limitMs of [10, 3_010]) {
      const node = await world.spawn({ files, config, join: false });
      const start = world.now;
      await node.db.joinNetwork('prod');
      assert.ok(world.now - start <= limitMs);
      await node.close();
      files.set(PATH, JSON.stringify({ version: 1, peers: [`${host}:${port}`] }));
    }
  });
});
