import assert from 'node:assert/strict';
import { test } from 'node:test';

import { DbCluster } from '../../../testkit/cluster.ts';
import { runCommand } from '../../support/command.ts';
import { slow } from '../../support/slow.ts';

/*
 * `--key-file` with the environment files that services have.
 */

const KEY = Buffer.alloc(32, 0xfb).toString('base64');
const FOREIGN = '5e'.repeat(32);
const MEMBERS = ['members', '--seed', '10.1.0.1', '--key-file', '-'];

slow('the key is found in an ordinary environment file', async () => {
  const cluster = new DbCluster();
  await cluster.spawnDb({ encryption: { keys: [KEY] } });
  const pem = `TLS_KEY="-----BEGIN PRIVATE KEY-----\n${FOREIGN}\n-----END PRIVATE KEY-----"`;
  const files = [
    `PORT=3000\nSEARCH_API_KEY=example\nEMPTY=\nCLUSTER_KEY=${KEY}\n`,
    `\ufeff# ours\r\n\r\n  export NETWORKDB_KEY = "${KEY}" # quoted\r\nSESSION_KEY=${FOREIGN}\r\n`,
    `${pem}\nCLUSTER_KEYS='${FOREIGN},${KEY}'`,
    `a stray line\ncluster_key=${KEY}`,
    `API_KEY=example\nSESSION_KEY=${FOREIGN}\nGOSSIP_KEY=${KEY}\n`,
    `PORT=3000\n${KEY}\n`,
    `${'Q'.repeat(43)}=\n${KEY}\n`,
  ];
  for (const input of files) {
    const { exitCode, told } = await runCommand(cluster, MEMBERS, { input });
    assert.deepEqual([exitCode, told], [0, []], input);
  }
  const input = `CLUSTER_KEY=${FOREIGN}\nSECRET=${KEY}\n`;
  const named = await runCommand(cluster, [...MEMBERS, '--key-variable', 'SECRET'], { input });
  assert.equal(named.exitCode, 0);
  await cluster.close();
});

test('an environment file without a key is refused with the cause and without its values', async () => {
  const cluster = new DbCluster();
  const cases = [
    [`CLUSTER_KEY=hunter2\nOTHER_KEY=${KEY}`, [], /CLUSTER_KEY is not a key: it must be 16, 24/],
    ['PORT=1\nAPI_KEY=hunter2', [], /set CLUSTER_KEYS, or name one with --key-variable/],
    [`CLUSTER_KEY=${KEY}`, ['--key-variable', 'MINE'], /it does not set MINE/],
  ] as const;
  for (const [input, words, message] of cases) {
    const { exitCode, told } = await runCommand(cluster, [...MEMBERS, ...words], { input });
    assert.equal(exitCode, 2);
    assert.match(told.join(), message);
    assert.ok(!told.join().includes('hunter2') && !told.join().includes(KEY));
  }
  await cluster.close();
});
