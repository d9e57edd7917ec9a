import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';

import { shownKeyPath, withoutKeyPath } from '../../../src/cluster/index.ts';
import { GossipError } from '../../../src/runtime/index.ts';
import { nodeFiles } from '../../../src/runtime/node/files.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { runCommand } from '../../support/command.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

const SECRET = 'q83Vn0LrT5xYw1Zb/Hk7Pd2+Ms9EfAuC4jGiO6RtXyU=';
const SHOWN = /q83Vn0|Hk7Pd2|070707/;

// @shows secrets-8
test('a key that is given as --key-file is not printed', async () => {
  const forms = [
    SECRET,
    KEY,
    `hex:${KEY}`,
    `${SECRET},${KEY}`,
    `"${SECRET}"\n`,
    `CLUSTER_KEYS=${SECRET}`,
    SECRET.slice(0, -1),
    `/${SECRET.slice(1, -1)}`,
  ];
  for (const form of forms) {
    const { exitCode, told } = await runCommand(new Shop(), ['fingerprint', '--key-file', form]);
    assert.equal(exitCode, 2);
    assert.match(told.join(), /looks like a key/);
    assert.doesNotMatch(told.join(), SHOWN);
  }
});

test('ordinary paths are shown, even if they are valid base64', () => {
  for (const path of [
    '.env',
    '/run/secrets/shop-keys',
    '/opt/MyShop/app/secret',
    'keys\\shop.txt',
    `/var/${KEY}/keys`,
  ])
    assert.equal(shownKeyPath(path), path);
});

// @shows secrets-8
slow(
  'a key that is given as the key file of a member appears in no error, warning or status',
  async () => {
    const shop = await Shop.of(1);
    const error = await shop
      .spawnDb({ encryption: { keyFile: SECRET } })
      .catch((cause: unknown) => inspect(cause));
    assert.match(error as string, /looks like a key/);

    const host = '10.0.7.7';
    const runtime = createMemoryRuntime({ network: shop.network, host, seed: 9 });
    runtime.files.write = (path, _, done) =>
      done(new GossipError('ERR_FILE', `no folder for ${path}`, { path }));
    const { db } = await shop.add({
      bindAddress: host,
      runtime,
      // A key of 16 bytes without padding could be a real path, so it is not refused.
      encryption: { keys: [KEY], keyFile: SECRET.slice(0, 22) },
    });
    const warnings: unknown[] = [];
    db.on('warning', (warning) => warnings.push(warning));
    await shop.sleep(65_000);
    const { output } = await shop.run(['status']);
    for (const text of [error as string, inspect(warnings), output]) {
      assert.match(text, /looks like a key/);
      assert.doesNotMatch(text, SHOWN);
    }
  },
);

test('an error of the file system keeps its reason, but no part of the key', async () => {
  const error = await new Promise((resolve) =>
    nodeFiles().write(SECRET, '', (failure) => resolve(withoutKeyPath(failure!, SECRET))),
  );
  assert.match(inspect(error), /ENOENT/);
  assert.doesNotMatch(inspect(error), SHOWN);
});
