import assert from 'node:assert/strict';

import { NetworkDB } from '../../src/networkdb/index.ts';
import { createMemoryRuntime } from '../../src/simulator/index.ts';
import { Cluster } from '../../testkit/cluster.ts';
import { loadRelease } from '../../testkit/released.ts';
import { runCommand } from '../support/command.ts';
import { needs } from '../support/releases.ts';
import { slow } from '../support/slow.ts';

/*
 * Tests the CLI against members of 0.1, which predates it.
 */

const KEY = '07'.repeat(32);

for (const wire of ['protobuf', 'memberlist'] as const) {
  slow(`members of 0.1 are shown and not disturbed: ${wire}`, needs('0.1'), async () => {
    const released = await loadRelease('0.1');
    const cluster = new Cluster();
    const dbs: NetworkDB[] = [];
    for (const [at, Class] of [released.NetworkDB, released.NetworkDB, NetworkDB].entries()) {
      const host = `10.2.0.${at + 1}`;
      const runtime = createMemoryRuntime({ network: cluster.network, host, seed: at + 50 });
      const options = {
        nodeName: `n${at}`,
        bindAddress: host,
        encryption: { keys: [new Uint8Array(32).fill(7)] },
      };
      const db = await cluster.settle(Class.create({ ...options, wire, runtime }));
      if (at > 0) await cluster.settle(db.join(['10.2.0.1']));
      await cluster.settle(db.joinNetwork('shop'));
      dbs.push(db);
    }
    cluster.runFor(5_000);
    const asked = ['--seed', '10.2.0.1', '--wire', wire, '--key-file', '-'];
    const [members, doctor, tables] = [
      await runCommand(cluster, ['members', ...asked], { input: KEY }),
      await runCommand(cluster, ['doctor', ...asked], { input: KEY }),
      await runCommand(cluster, ['tables', ...asked], { input: KEY }),
    ];
    assert.match(members.output, /^n0 +10\.2\.0\.1:7946 +alive +- +[\d.]+( +-){5}$/m);
    assert.match(members.output, /^n2 .* 0\.3\.0 /m);
    assert.match(doctor.output, /^3 members, 1 of them answered queries: nothing is wrong$/m);
    assert.match(tables.output, /^shop +- +0 +1 +0 +-$/m);
    assert.deepEqual([members.exitCode, doctor.exitCode, tables.exitCode], [0, 0, 0]);
    for (const db of dbs) {
      const { counters } = db.stats().membership;
      const complaints = Object.keys(counters).filter((name) => /^warnings|rejected/.test(name));
      assert.deepEqual(complaints, []);
      assert.equal(db.members().length, 3);
      await cluster.settle(db.close());
    }
  });
}
