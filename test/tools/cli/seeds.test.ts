import assert from 'node:assert/strict';

import { seedsOf } from '../../../src/tools/cli/seeds.ts';
import { freePort } from '../../../testkit/ports.ts';
import { recordingTerminal } from '../../support/command.ts';
import { slow } from '../../support/slow.ts';

slow('an etcd that is down gives a warning, and the other seeds are asked', async () => {
  const etcd = `etcd:http://127.0.0.1:${await freePort()}`;
  const { terminal, told } = recordingTerminal([]);
  try {
    process.env['NETWORKDB_SEEDS'] = `${etcd},10.0.0.2`;
    assert.deepEqual(await seedsOf(terminal), ['10.0.0.2']);
    assert.match(told.join(), /^warning: .*etcd/);
    process.env['NETWORKDB_SEEDS'] = etcd;
    await assert.rejects(seedsOf(terminal), { exitCode: 3 });
  } finally {
    delete process.env['NETWORKDB_SEEDS'];
  }
});
