// Syncs and repairs from a member whose uplink carries 1 Mbit/s.
import assert from 'node:assert/strict';
import { createCipheriv } from 'node:crypto';

import type { Table } from '../../../../src/index.ts';
import { bytes } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import type { Member } from '../spread/outboxes/members.ts';
import { memberOf } from '../spread/outboxes/members.ts';

const BYTES_PER_MS = 125;

function filesOf({ network }: Pick<Member, 'network'>): Table<Uint8Array> {
  return network.table('files', bytes, { lifetime: 'network' });
}

/** Writes values that do not compress. */
function write(member: Member, count: number, sizeBytes: number): void {
  const noise = createCipheriv('aes-128-ctr', new Uint8Array(16), new Uint8Array(16));
  for (let at = 0; at < count; at += 1)
    filesOf(member).set(`file-${at}`, noise.update(new Uint8Array(sizeBytes)));
}

async function withSlowSource(run: (world: World, source: Member) => Promise<void>): Promise<void> {
  await simulate({ seed: 1, nodes: 1, network: { latencyMs: 10 } }, async (world) => {
    const source = await memberOf(world.nodes[0]!);
    world.network.setBandwidth(source.node.host, 1_000 * BYTES_PER_MS);
    await run(world, source);
  });
}

for (const [joiners, count, sizeBytes, slack] of [
  [2, 2, 1_000_000, 1.25],
  [8, 500, 1_000, 1.25],
  // Their first chunks outlast the timeout, so the source starts over with one joiner at a time.
  [4, 2, 1_000_000, 3],
] as const) {
  slow(
    `${joiners} members that join together fetch ${count} values of ${sizeBytes} bytes`,
    async () => {
      await withSlowSource(async (world, source) => {
        write(source, count, sizeBytes);
        let failures = 0;
        const join = async (): Promise<number> => {
          const node = await world.spawn();
          node.db.on('fail', () => (failures += 1));
          const member = await memberOf(node);
          await member.network.ready();
          return filesOf(member).size;
        };
        const sizes = Promise.all(Array.from({ length: joiners }, join));
        const neededMs = (joiners * count * sizeBytes) / BYTES_PER_MS;
        const late = world.sleep(slack * neededMs);
        assert.deepEqual(await Promise.race([sizes, late]), Array(joiners).fill(count));
        assert.equal(failures, 0);
      });
    },
  );
}

slow('a repair delivers a large value that takes longer than the timeout of a stream', async () => {
  await withSlowSource(async (world, source) => {
    const other = await memberOf(await world.spawn());
    world.partition([[source.node.host]]);
    await world.sleep(30_000);
    write(source, 1, 1_000_000);
    await world.sleep(3_000);
    // As if other traffic took half of the uplink.
    world.network.setBandwidth(source.node.host, 500 * BYTES_PER_MS);
    world.heal();
    await world.until(() => filesOf(other).size === 1, { withinMs: 60_000 });
  });
});

slow(
  'a member that stops while its successor fetches the tables sends them only once',
  async () => {
    await withSlowSource(async (world, source) => {
      write(source, 2, 1_000_000);
      const successor = memberOf(await world.spawn());
      await world.sleep(500);
      await source.node.db.stop();
      assert.equal(filesOf(await successor).size, 2);
    });
  },
);

slow(
  'waiting flushes do not flood the uplink with copies of their values after a cut',
  async () => {
    await withSlowSource(async (world, source) => {
      const other = await memberOf(await world.spawn());
      await world.sleep(2_000);
      const hosts = [source.node.host, other.node.host] as const;
      world.cut(...hosts, 'both', 'streams');
      const flushes = [];
      for (let count = 0; count < 4; count += 1) {
        write(source, 1, 300_000 + count);
        flushes.push(source.network.flush({ timeoutMs: 90_000 }));
        await world.sleep(4_000);
      }
      world.mend(...hosts, 'both', 'streams');
      await Promise.all(flushes);
      assert.equal(filesOf(other).get('file-0')?.length, 300_003);
    });
  },
);

slow('a member warns if only other joining members have sent it tables', async () => {
  await withSlowSource(async (world, source) => {
    write(source, 1, 1_000_000);
    const warned = new Set<string>();
    const networks = [];
    for (const { db } of [await world.spawn(), await world.spawn()]) {
      db.on('warning', ({ code }) => code === 'WARN_SYNC_INCOMPLETE' && warned.add(db.name));
      networks.push(await db.joinNetwork('prod', { waitForSync: false }));
    }
    await world.sleep(1_000);
    world.partition([[source.node.host]]);
    await world.until(() => warned.size === 2, { withinMs: 120_000 });
    assert.ok(networks.every(({ standing }) => standing === 'joining'));
  });
});
