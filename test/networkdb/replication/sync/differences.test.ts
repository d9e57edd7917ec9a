// Joins, restarts and returns cost what differs, and still bring everything.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { programOf } from '../../../../testkit/released-program.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { LAST_RELEASE } from '../../../../testkit/released.ts';
import { atMost, costOf } from '../../../support/costs.ts';
import { seedsUpTo, slow, slowAfterFirst } from '../../../support/slow.ts';
import { needs } from '../../../support/releases.ts';
import type { Member } from '../spread/outboxes/members.ts';
import { counted, fill, memberOf, withMembers } from '../spread/outboxes/members.ts';

const PLAIN = { compression: false };
const WITH_FILE = { ...PLAIN, tables: { file: 'tables' } };

/** The members write lasting entries in turn. */
async function share(world: World, members: Member[], count: number, bytes: number): Promise<void> {
  for (let at = 0; at < count; at += 1)
    members[at % members.length]?.lasting.set(`key-${at}`, 'x'.repeat(bytes));
  await world.sleep(3_000);
}

/** Makes sure that no two checksums match. */
async function keepBusy(world: World, members: readonly Member[]): Promise<void> {
  for (const { node, lasting } of members) {
    node.every(20, () => lasting.set(node.name, `${world.now}`));
    await world.sleep(20 / members.length);
  }
}

function syncedBytes(members: readonly Member[]): number {
  return counted(members, 'tables.sync.bytes') + counted(members, 'tables.comparisons.bytes');
}

for (const path of ['fast', 'slow'] as const) {
  slow(`a joiner among busy members gets large values once, over ${path} uplinks`, async () => {
    await withMembers(
      5,
      async (world, members) => {
        await share(world, members, 20, 50_000);
        await keepBusy(world, members);
        if (path === 'slow')
          for (const { node } of members) world.network.setBandwidth(node.host, 125_000);
        const before = syncedBytes(members);
        const joiner = await memberOf(await world.spawn());
        assert.equal(joiner.lasting.size, 25);
        atMost(syncedBytes([...members, joiner]) - before, 1_100_000, 'bytes');
      },
      PLAIN,
    );
  });
}

for (const [how, name] of [
  ['stop', 'n3'],
  ['crash', 'n3'],
  ['stop', 'other'],
] as const) {
  slow(`after a ${how}, a start as ${name} gets hardly any entry that its file holds`, async () => {
    await withMembers(
      3,
      async (world, members) => {
        const [a, b, c] = members;
        await share(world, members, 1_500, 1_000);
        await c.node[how]();
        for (let at = 0; at < 1_500; at += 100) a.lasting.set(`key-${at}`, 'new'.padEnd(1_000));
        b.lasting.delete('key-1');
        await world.sleep(8_000);
        await keepBusy(world, [a, b]);
        const { streamBytes } = await costOf(world, async () => {
          const { lasting } = await memberOf(await world.restart(c.node, { name }));
          const renewed = [...lasting.entries()].filter(({ value }) => value.startsWith('new'));
          assert.deepEqual([lasting.size, renewed.length], [1_501, 15]);
          await world.sleep(1_000);
        });
        atMost(streamBytes, 150_000, 'bytes');
      },
      WITH_FILE,
    );
  });
}

slow('a start from a file brings the cluster the entries that only the file has', async () => {
  await withMembers(
    2,
    async (world, [a, b]) => {
      await share(world, [a, b], 1_500, 100);
      world.partition([[b.node]]);
      b.lasting.set('key-700', 'only in the file');
      await world.sleep(10_000);
      b.node.crash();
      world.heal();
      await memberOf(await world.restart(b.node, { name: 'other' }));
      assert.equal(a.lasting.get('key-700'), 'only in the file');
    },
    WITH_FILE,
  );
});

// @shows saving-29
slow('after a partition, owners send only the entries that differ', async () => {
  await withMembers(
    4,
    async (world, members) => {
      for (const { node, table } of members)
        for (let at = 0; at < 100; at += 1) table.set(`${node.name}-${at}`, 'x'.repeat(1_000));
      await share(world, members, 1_200, 1_000);
      world.partition([world.nodes.slice(0, 2)]);
      await world.sleep(20_000);
      for (const { node, table, lasting } of members) {
        lasting.set(node.name, 'record');
        table.set(node.name, 'listing');
      }
      await world.sleep(3_000);
      const before = syncedBytes(members);
      world.heal();
      await world.sleep(10_000);
      for (const { table, lasting } of members)
        assert.deepEqual([table.size, lasting.size], [404, 1_204]);
      atMost(syncedBytes(members) - before, 100_000, 'bytes');
    },
    PLAIN,
  );
});

// @shows joins-2
test('a joiner of a large table gets a confirmed write that only one survivor has', async () => {
  for (const seed of seedsUpTo(6)) {
    await simulate({ seed, nodes: 4 }, async (world) => {
      const [writer, , ...behind] = (await Promise.all(world.nodes.map(memberOf))) as [
        Member,
        ...Member[],
      ];
      fill(writer.lasting, 1_100, 'old');
      await writer.network.flush();
      await world.sleep(3_000);
      for (const { node } of behind) world.cut(writer.node, node);
      writer.lasting.set('key-0', 'new'.padEnd(10_000));
      await writer.network.flush({ members: 1 });
      writer.node.crash();
      const joiner = await memberOf(await world.spawn());
      assert.equal(joiner.lasting.get('key-0')?.trim(), 'new');
    });
  }
});

const names = slowAfterFirst();
for (const latencyMs of [0.25, 0.05, 1]) {
  for (const how of ['stop', 'crash'] as const) {
    names(
      `a restart under the same name waits for no timeout: ${how}, ${latencyMs} ms`,
      async () => {
        for (const seed of seedsUpTo(3)) {
          await simulate({ seed, nodes: 3, network: { latencyMs } }, async (world) => {
            await Promise.all(world.nodes.map(memberOf));
            for (const [at, pauseMs] of [3_000, 0, 100, 3_000, 3_000].entries()) {
              const old = world.node(`n${1 + (at % 3)}`);
              await world.sleep(5_000);
              await old[how]();
              await world.sleep(pauseMs);
              const startedAt = world.now;
              await (await memberOf(await world.restart(old))).network.ready();
              atMost(world.now - startedAt, 2_500, 'ms');
            }
          });
        }
      },
    );
  }
}

slow(
  'a rollback and an upgrade under one name, with a file, wait for no offer',
  needs(LAST_RELEASE),
  async () => {
    const { create } = await programOf(LAST_RELEASE);
    await withMembers(
      3,
      async (world, members) => {
        const today = world.createDb;
        await share(world, members, 1_500, 100);
        await keepBusy(world, members.slice(0, 2));
        for (const createDb of [create, today, create]) {
          const old = world.node('n3');
          old.crash();
          world.createDb = createDb;
          const startedAt = world.now;
          const { lasting } = await memberOf(await world.restart(old));
          assert.equal(lasting.size, 1_502);
          atMost(world.now - startedAt, 2_500, 'ms');
          await world.sleep(3_000);
        }
      },
      WITH_FILE,
    );
  },
);
