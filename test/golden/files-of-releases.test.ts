// In `files-of-releases.json`, a member of each release has written, deleted and rotated its key, and then stopped.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { utf8 } from '../../src/index.ts';
import { MemoryFiles, simulate } from '../../src/simulator/index.ts';

interface Sample {
  /** Of the key that the member used last. */
  readonly fingerprint: string;
  readonly files: Readonly<Record<string, string>>;
}

const SAMPLES = JSON.parse(readFileSync('test/golden/files-of-releases.json', 'utf8')) as Record<
  string,
  Sample
>;
const keys = [new Uint8Array(32).fill(7)];
const FLAGS = { empty: '', text: 'Zoë "表" 😀\n', theirs: 'on' };

for (const [release, sample] of Object.entries(SAMPLES)) {
  test(`the peers, keys and tables that ${release} saved open whole`, async () => {
    await simulate({ nodes: 0, checks: false }, async (world) => {
      const files = new MemoryFiles();
      for (const [path, text] of Object.entries(sample.files)) files.set(path, text);
      await world.sleep(80_000);
      const peer = await world.spawn({
        host: '10.3.0.2',
        join: false,
        config: { encryption: { keys } },
      });
      const config = {
        encryption: { keys, keyFile: '/keys' },
        rejoin: { peersFile: '/peers' },
        tables: { file: '/tables' },
      };
      const { db } = await world.spawn({ files, config, join: false });
      assert.equal(db.keyring.list()[0]?.fingerprint, sample.fingerprint);
      await world.until(() => db.member(peer.name) !== undefined);

      const network = await db.joinNetwork('prod');
      const flags = network.table('flags', utf8(), { lifetime: 'network' });
      const sessions = network.table('sessions', utf8(), { lifetime: 'network', ttlMs: 3_600_000 });
      // The tables file came with 0.2, and expiry with 0.3.
      assert.deepEqual(Object.fromEntries(flags), release < '0.2' ? {} : FLAGS);
      assert.deepEqual(Object.fromEntries(sessions), release < '0.3' ? {} : { ann: 'admin' });
      const warnings = Object.keys(db.stats().membership.counters).filter((name) =>
        name.endsWith('_FILE'),
      );
      assert.deepEqual(warnings, []);
    });
  });
}
