import assert from 'node:assert/strict';
import { test } from 'node:test';

import { joinCluster } from '../../../../src/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';

test('await using stops the node once no call of joinCluster() uses it', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const { host, runtime } = world.start('script', () => undefined);
    const options = {
      runtime,
      bindAddress: host,
      encryption: false,
      allowUnencrypted: true,
    } as const;
    const outer = await joinCluster('shop', options);
    {
      await using inner = await joinCluster('blog', options);
      // A second disposal must not end the other call's use.
      await inner[Symbol.asyncDispose]();
    }
    assert.equal(outer.db.node.isOpen, true);
    await outer[Symbol.asyncDispose]();
    assert.equal(outer.db.node.isOpen, false);
  });
});
