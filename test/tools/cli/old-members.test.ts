import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeCapabilities, NO_BYTES } from '../../../src/codec/index.ts';
import { encodeHint } from '../../../src/codec/protobuf-wire/refusals.ts';
import type { StreamConnection } from '../../../src/runtime/index.ts';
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

test('it does so too if the seed refuses the handshake as 2.0 does', async () => {
  const shop = new Shop();
  await shop.add();
  const host = '10.0.9.9';
  const limits = {
    maxInboundStreams: 4,
    maxStreamBytes: 1e6,
    streamIdleMs: 1e4,
    dialTimeoutMs: 1e4,
  };
  const onStream = (connection: StreamConnection) => {
    connection.write(
      encodeHint({ type: 'error', reason: 'malformed', text: 'ERR_CODEC_MALFORMED' }),
    );
    connection.end();
    return { onData: () => undefined, onClose: () => undefined };
  };
  shop.network
    .transport({ host })
    .listen(
      { bindAddress: host, bindPort: 7946, limits },
      { onPacket: () => undefined, onStream },
      () => undefined,
    );
  const { told } = await shop.run(['status', '--seed', `${host}:7946`]);
  assert.match(
    told.join(),
    /10\.0\.9\.9:7946 runs networkdb 2\.0 or earlier.* 3\.0 first, and use/,
  );
  await shop.close();
});
