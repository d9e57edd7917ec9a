// The key file and the peers file on a volume with fixed modes, such as SMB.
import assert from 'node:assert/strict';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { NetworkDB } from '../../src/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { slow } from '../support/slow.ts';
import { SmallVolume } from '../support/small-volume.ts';
import { NEEDS_UNIX } from '../support/systems.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const KEY = '07'.repeat(32);

slow(
  'the first start says once per file that its volume is not private, unless that is accepted',
  async () => {
    for (const trustVolume of [false, true]) {
      await simulate({ nodes: 1, config: { encryption: { keys: [KEY] } } }, async (world) => {
        const files = new SmallVolume();
        files.exposure = { problem: 'has the mode 0777', isWritableByAll: true };
        const config = {
          encryption: { keys: [KEY], keyFile: '/data/keys' },
          rejoin: { peersFile: '/data/peers' },
          tables: { trustVolume },
        };
        const { db } = await world.spawn({ files, config });
        const told: string[] = [];
        db.on('warning', ({ code, message }) => told.push(`${code} ${message}`));
        await world.sleep(10_000);
        await world.spawn();
        await db.rotateKey({ revoke: false });
        await world.sleep(10_000);
        assert.deepEqual(
          told.map((line) => line.split(' ')[0]),
          trustVolume ? [] : ['WARN_KEY_FILE', 'WARN_PEERS_FILE'],
        );
        for (const line of told)
          assert.match(line, /0777.*next start.*file_mode=0600.*tables.trustVolume/);
      });
    }
  },
);

test(
  'a key file and a peers file that every user can write to are read only with tables.trustVolume',
  NEEDS_UNIX,
  async (t) => {
    const folder = temporaryFolder(t);
    const exposed = (name: string, text: string): string => {
      writeFileSync(join(folder, name), text);
      chmodSync(join(folder, name), 0o777);
      return join(folder, name);
    };
    const local = { bindAddress: '127.0.0.1', bindPort: 0 };
    const seed = await NetworkDB.create({ ...local, encryption: { keys: [KEY] } });
    t.after(() => seed.close());
    const peers = seed.members().map(({ host, port }) => `${host}:${port}`);
    const options = {
      ...local,
      encryption: { keyFile: exposed('keys', `hex:${KEY}\n`) },
      rejoin: { peersFile: exposed('peers', JSON.stringify({ version: 1, peers })) },
    };
    await assert.rejects(NetworkDB.create(options), {
      code: 'ERR_FILE',
      message: /chmod o-w.*file_mode=0600.*tables.trustVolume/,
    });
    const db = await NetworkDB.create({ ...options, tables: { trustVolume: true } });
    try {
      await db.joinNetwork('n');
      assert.equal(db.members().length, 2);
    } finally {
      await db.close();
    }
  },
);
