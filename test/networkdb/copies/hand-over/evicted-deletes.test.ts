// A member that leaves also hands over the deletes whose tombstones it has evicted.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { RepairScheduler } from '../../../../src/networkdb/replication/repair/scheduler.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import type { Member } from '../../replication/spread/outboxes/members.ts';
import { counted, fill, memberOf, withMembers } from '../../replication/spread/outboxes/members.ts';

/** Of 400 deletes in one turn, the queue takes the first 100, and the last 50 keep their tombstones. */
const SMALL = { limits: { maxTombstones: 50, maxQueuedEvents: 100 } };

function purge({ lasting }: Member): void {
  for (const key of [...lasting.keys()]) lasting.delete(key);
}

async function share({ lasting, network }: Member, count: number): Promise<void> {
  fill(lasting, count, 'x');
  await network.flush();
}

/** Deletes a key every 40 ms until the returned function is called. */
function churn({ lasting, node }: Member): () => void {
  let [count, isOver] = [0, false];
  node.every(40, () => {
    if (!isOver) lasting.delete(`${node.name}-${(count += 1)}`, { ifPresent: true });
  });
  return () => (isOver = true);
}

// @shows joins-14
slow(
  'a stop delivers the deletes that neither the queue nor the tombstones had room for',
  async () => {
    await withMembers(
      2,
      async (_, [service, job]) => {
        await share(service, 400);
        purge(job);
        await job.node.db.stop();
        assert.equal(service.lasting.size, 0);
      },
      SMALL,
    );
  },
);

slow('a stop delivers such deletes to a member whose TCP is blocked', async () => {
  await withMembers(
    2,
    async (world, [service, job]) => {
      const deleteAbsent = (...keys: string[]): void => {
        for (const key of keys) job.lasting.delete(key, { ifPresent: true });
      };
      world.partition([[job.node]], 'streams');
      await world.sleep(30_000);
      fill(service.lasting, 3, 'x');
      await world.sleep(1_000);
      world.partition([[job.node]]);
      purge(job);
      deleteAbsent('a', 'b');
      await world.sleep(1_000);
      world.heal();
      world.partition([[job.node]], 'streams');
      deleteAbsent('c', 'd');
      assert.equal(service.lasting.size, 3);
      await job.node.db.stop();
      assert.equal(service.lasting.size, 0);
    },
    { limits: { maxTombstones: 2 } },
  );
});

slow('a stop delivers such deletes when UDP has just been blocked', async () => {
  await withMembers(
    2,
    async (world, [service, job]) => {
      await share(service, 400);
      purge(job);
      await world.until(() => service.lasting.size <= 300);
      world.network.dropPacket = () => true;
      await job.node.db.stop();
      assert.equal(service.lasting.size, 0);
    },
    SMALL,
  );
});

slow('a leave rejects if it has no time to deliver such deletes', async () => {
  await withMembers(
    2,
    async (world, [service, job]) => {
      await share(service, 400);
      purge(job);
      // Only the search for the deletes needs more than the open link.
      world.network.dropPacket = (_from, to) => to.host === service.node.host;
      const left = job.node.db.leave({ timeoutMs: 300 });
      await assert.rejects(left, { code: 'ERR_TIMEOUT', message: /lasting entries/ });
      assert.ok(service.lasting.size > 0);
    },
    SMALL,
  );
});

slow(
  'an earlier flush does not vouch for later deletes, even if the table clock is ahead of the date',
  async () => {
    for (const end of ['flush', 'stop']) {
      await withMembers(
        2,
        async (_, [service, job]) => {
          await share(service, 400);
          fill(job.table, 1_000, 'x');
          await job.network.flush();
          purge(job);
          await (end === 'flush' ? job.network.flush() : job.node.db.stop());
          assert.equal(service.lasting.size, 0, end);
        },
        SMALL,
      );
    }
  },
);

slow("one member's confirmation does not count for another that was cut off", async () => {
  await withMembers(
    3,
    async (world, [job, witness, away]) => {
      await share(away, 400);
      world.partition([[away.node]]);
      purge(job);
      const endChurn = churn(job);
      await world.sleep(3_000);
      endChurn();
      assert.equal(witness.lasting.size, 0);
      witness.node.crash();
      world.heal();
      await job.node.db.stop();
      assert.equal(away.lasting.size, 0);
    },
    SMALL,
  );
});

// @shows joins-15
test('a stop delivers such deletes of a writer that has stopped or crashed', async () => {
  for (const end of ['stop', 'crash'] as const) {
    await withMembers(
      3,
      async (world, [job, heir, away]) => {
        await share(away, 90);
        world.partition([[away.node]]);
        purge(job);
        await world.until(() => heir.lasting.size === 0);
        await job.node[end]();
        await world.sleep(1_000);
        world.heal();
        await heir.node.db.stop();
        assert.equal(away.lasting.size, 0, end);
      },
      SMALL,
    );
  }
});

slow('a member that has joined after such deletes delivers them too', async () => {
  await withMembers(
    2,
    async (world, [job, away]) => {
      await share(away, 90);
      world.partition([[away.node]]);
      purge(job);
      await world.sleep(20_000);
      const successor = await world.spawn({ join: [job.node] });
      world.partition([[away.node]]);
      const heir = await memberOf(successor);
      await job.node.db.stop();
      world.heal();
      await successor.db.join([away.node.host]);
      await world.until(() => heir.network.peers().includes(away.node.name));
      await successor.db.stop();
      assert.equal(away.lasting.size, 0);
    },
    SMALL,
  );
});

slow('a stop at the limit waits for no search, also if a new member takes over', async (t) => {
  for (const isReplaced of [false, true]) {
    const config = { limits: { maxTombstones: 150 } };
    await simulate({ seed: 1, nodes: 2, config, network: { latencyMs: 50 } }, async (world) => {
      const [leaver, other] = (await Promise.all(world.nodes.map(memberOf))) as [Member, Member];
      const reconciliationsIn = async (ms: number): Promise<number> => {
        const before = counted([leaver], 'tables.audits');
        await world.sleep(ms);
        return counted([leaver], 'tables.audits') - before;
      };
      await world.sleep(1_000);
      const endChurn = churn(leaver);
      // The limit is reached after 6 s, which is then the life of a tombstone.
      assert.equal(await reconciliationsIn(5_000), 0);
      assert.ok((await reconciliationsIn(10_000)) <= 4);
      if (isReplaced) {
        await memberOf(await world.spawn());
        void other.node.db.stop();
      }
      endChurn();
      // From now on no search ends, so a stop that needed one would time out.
      const search = t.mock.method(RepairScheduler.prototype, 'searchForDeleted', () => undefined);
      await assert.doesNotReject(leaver.node.db.stop());
      search.mock.restore();
    });
  }
});
