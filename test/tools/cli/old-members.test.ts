import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeCapabilities, NO_BYTES } from '../../../src/codec/index.ts';
import { KEY, Shop } from '../../support/shop.ts';

test('the command refuses a cluster with a member of 2.0, and names the release to use', async () => {
  const shop = new Shop();
  await shop.add();
  const user = { localMetadata: () => encodeCapabilities(0x3dfbbff, NO_BYTES) };
  const options = { nodeName: 'old', encryption: { keys: [KEY] } };
  const { host } = await shop.spawn(options, { delegates: { user } });
  const { exitCode, output, told } = await shop.run(['status', '--seed', host]);
  assert.deepEqual([exitCode, output], [1, '']);
  assert.match(told.join(), /member old runs networkdb 2\.0 or earlier.* 3\.0 first, and use its/);
  await shop.close();
});
