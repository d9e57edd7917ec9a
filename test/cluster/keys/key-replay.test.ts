import assert from 'node:assert/strict';

import type { WireName } from '../../../src/codec/index.ts';
import { isKeyMessage, keyFingerprint } from '../../../src/codec/index.ts';
import { NetworkDB } from '../../../src/index.ts';
import { createMemoryRuntime, simulate } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { loadRelease, RELEASES } from '../../../testkit/released.ts';
import { settleFully } from '../../support/command.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

const KEY = new Uint8Array(32).fill(7);
const encryption = { keys: [KEY] };
const ringOf = ({ keyring }: NetworkDB): string =>
  keyring
    .list()
    .map(({ fingerprint }) => fingerprint)
    .join();

/** Records a rotation and a join, restarts all members, and delivers the recording to one. @returns its keyring */
async function ringAfterReplay(wire: WireName, way: 'packets' | 'streams'): Promise<string> {
  const { value } = await simulate({ nodes: 2, config: { wire, encryption } }, async (world) => {
    const recorded: Uint8Array[] = [];
    world.network.onPacket = (_from, _to, bytes) => {
      if (isKeyMessage(bytes)) recorded.push(bytes.slice());
    };
    await world.node('n1').db.rotateKey({ revoke: false });
    await world.spawn();
    world.network.onPacket = null;
    for (const node of [...world.nodes]) await node.stop();
    await world.sleep(120_000);
    const [sender, receiver] = [await world.spawn(), await world.spawn()];
    const [{ transport }, to] = [sender.runtime, { host: receiver.host, port: 7946 }];
    for (const bytes of recorded) {
      if (way === 'packets') transport.sendPacket(to, bytes);
      else transport.dial(to, { onData: () => undefined, onClose: () => undefined }).write(bytes);
      await world.sleep(20);
    }
    await world.sleep(10_000);
    return ringOf(receiver.db);
  });
  return value;
}

// @shows replays-3
slow(
  'the messages of a rotation change no key two minutes later, after all members have restarted',
  async () => {
    for (const way of ['packets', 'streams'] as const)
      assert.equal(await ringAfterReplay('protobuf', way), keyFingerprint(KEY), way);
  },
);

// @shows beside-go-3
slow(
  'on the memberlist wire a recorded rotation brings no key after all members have restarted',
  async () => {
    assert.equal(await ringAfterReplay('memberlist', 'packets'), keyFingerprint(KEY));
  },
);

slow(
  'members whose clocks are a day apart join a rotated cluster, and rotate at once',
  async () => {
    for (const wire of ['protobuf', 'memberlist'] as const) {
      await simulate({ config: { wire, encryption } }, async (world) => {
        for (const days of [0, -1, 1]) {
          const { db } = await world.spawn({ dateOffsetMs: days * 86_400_000 });
          const { fingerprint } = await db.rotateKey({ timeoutMs: 2_000, revoke: false });
          for (const node of world.nodes) assert.equal(ringOf(node.db), fingerprint);
        }
      });
    }
  },
);

for (const release of RELEASES) {
  slow(
    `keys change beside ${release}, through an upgrade and a rollback under one name`,
    needs(release),
    async () => {
      const { NetworkDB: Earlier } = await loadRelease(release);
      const cluster = new DbCluster();
      const stayer = await cluster.spawnDb({ encryption });
      const host = '10.2.0.1';
      for (const [at, Release] of [Earlier, NetworkDB, Earlier].entries()) {
        const runtime = createMemoryRuntime({ network: cluster.network, host, seed: 100 + at });
        const options = {
          nodeName: 'same',
          bindAddress: host,
          runtime,
          encryption,
        };
        const db = await settleFully(cluster, Release.create(options));
        await settleFully(cluster, db.join([stayer.host]));
        cluster.runFor(5_000);
        const both = [db, stayer.db];
        for (const caller of both) {
          const { fingerprint, missing } = await settleFully(
            cluster,
            caller.rotateKey({ revoke: false }),
          );
          assert.deepEqual([missing, ...both.map(ringOf)], [[], fingerprint, fingerprint]);
        }
        cluster.runFor(15_000);
        for (const one of both) assert.equal(one.members().length, 2);
        await settleFully(cluster, db.close());
      }
      await cluster.close();
    },
  );
}
