// A member that a flush names as a holder has the writes, or later ones.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { FlushResult } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { slow } from '../../../support/slow.ts';
import { counted, fill, memberOf, withMembers } from '../spread/outboxes/members.ts';

const TIMEOUT = { code: 'ERR_TIMEOUT' };

slow('a write and its flush take one round trip on an open link', async () => {
  await withMembers(3, async (world, [a, b]) => {
    await a.network.flush();
    world.setLinks({ latencyMs: 10 });
    for (let at = 0; at < 30; at += 1) {
      a.table.set('key', `${at}`);
      const { tookMs } = await a.network.flush();
      assert.ok(tookMs <= 22, `${tookMs}`);
      assert.equal(b.table.get('key'), `${at}`);
    }
    assert.equal(counted([a], 'tables.audits'), 2);
  });
});

slow('a flush ends, with the key held, although the key is rewritten all the time', async () => {
  await withMembers(3, async (world, [a, b, c]) => {
    world.setLinks({ latencyMs: 30 });
    let version = 0;
    const write = (): void => a.lasting.set('hot', `${(version += 1)}`.padEnd(20_000));
    write();
    const stop = a.node.every(2, write);
    await a.network.flush({ timeoutMs: 2_000 });
    assert.ok(b.lasting.has('hot') && c.lasting.has('hot'));
    stop();
  });
});

// @shows flush-1
slow('a member that missed a write and the one that beat it is sent the winner', async () => {
  await withMembers(3, async (world, [a, b, c]) => {
    world.partition([[c.node]]);
    a.lasting.set('key', 'first');
    await world.until(() => b.lasting.has('key'));
    b.lasting.set('key', 'second');
    await world.until(() => a.lasting.get('key') === 'second');
    // So many that the first write is no longer remembered.
    fill(a.table, 300, 'x');
    await world.sleep(1_500);
    world.heal();
    await a.network.flush({ members: 2 });
    assert.equal(c.lasting.get('key'), 'second');
  });
});

// @shows flush-1
slow('a write that a limit refused is not held', async () => {
  await withMembers(2, async (world, [a, b]) => {
    const small = await memberOf(await world.spawn({ config: { limits: { maxEntries: 5 } } }));
    await a.network.flush();
    fill(a.table, 6);
    const fields = { timeoutMs: 5_000, holders: [b.node.name], missing: [small.node.name] };
    await assert.rejects(a.network.flush({ timeoutMs: 5_000 }), { ...TIMEOUT, fields });
    a.table.delete('key-0');
    assert.deepEqual((await a.network.flush()).missing, []);
    assert.equal(small.table.size, 5);
  });
});

test('a flush delivers what a full queue has dropped', async () => {
  const run: Parameters<typeof withMembers>[1] = async (_world, [a, b]) => {
    await a.network.flush();
    fill(a.table, 50, 'x'.repeat(2_000));
    assert.ok((await a.network.flush()).tookMs < 100);
    assert.ok(counted([a], 'tables.oversize.dropped') > 0);
    assert.equal(b.table.size, 50);
  };
  await withMembers(2, run, { limits: { maxQueuedEvents: 10 } });
});

slow(
  'a member that has restarted is confirmed anew, without being sent what it has fetched',
  async () => {
    await withMembers(3, async (world, [a, b, c]) => {
      fill(a.table, 200, 'x'.repeat(2_000));
      await a.network.flush();
      const again = await memberOf(await world.restart(b.node));
      await world.until(() => again.table.size === 200);
      const stop = c.node.every(1, () => c.table.set('busy', `${world.now}`));
      await world.sleep(20);
      const before = counted([a], 'tables.sent.overLinks');
      assert.deepEqual((await a.network.flush()).holders, [b.node.name, c.node.name]);
      assert.equal(counted([a], 'tables.sent.overLinks'), before);
      stop();
    });
  },
);

// @shows flush-8
test('a majority is more than half of majorityOf, whatever has failed or joined', async () => {
  await withMembers(5, async (world, [a, b, ...lost]) => {
    for (const { node } of lost) node.crash();
    await world.until(() => a.network.peers().length === 2);
    const flushOf = (majorityOf: number): Promise<FlushResult> =>
      a.network.flush({ members: 'majority', majorityOf, timeoutMs: 2_000 });
    await assert.rejects(flushOf(4), TIMEOUT);
    assert.deepEqual((await flushOf(3)).holders, [b.node.name]);
    await memberOf(await world.spawn());
    assert.equal((await flushOf(5)).holders.length, 2);
    await assert.rejects(flushOf(6), TIMEOUT);
  });
});

// @shows flush-8
test('a keeper counts for no majority, and the error says so', async () => {
  await withMembers(1, async (world, [a]) => {
    const keeper = await world.spawn();
    a.lasting.set('key', 'value');
    assert.deepEqual((await a.network.flush()).holders, [keeper.name]);
    await assert.rejects(a.network.flush({ members: 'majority', majorityOf: 2, timeoutMs: 500 }), {
      message: /only 1 of 2 members have them, which is no majority; keepers do not count \(n2\)\./,
    });
  });
});

slow(
  'a flush without links ends although the peer holds a delete of an earlier process with our name',
  async () => {
    await withMembers(2, async (world, [first, b]) => {
      world.network.refusesLinks = true;
      first.table.set('old', 'x');
      let a = first;
      for (let round = 0; round < 2; round += 1) {
        await world.sleep(3_000);
        a = await memberOf(await world.restart(a.node, { join: [b.node] }));
      }
      await world.sleep(3_000);
      a.table.set('new', 'x');
      assert.deepEqual((await a.network.flush({ timeoutMs: 5_000 })).holders, [b.node.name]);
    });
  },
);

test('a node that leaves the network during its flush does not count for the majority', async () => {
  await withMembers(2, async (world, [a]) => {
    world.partition([[a.node]]);
    a.lasting.set('key', 'value');
    const flushed = a.network.flush({ members: 'majority', majorityOf: 2, timeoutMs: 500 });
    a.network.leave();
    await assert.rejects(flushed, { code: 'ERR_NETWORK_NOT_JOINED' });
  });
});

for (const rejoins of [false, true]) {
  slow(
    `a flush names no holder of writes that were dropped by leaving${rejoins ? ' and joining again' : ''}`,
    async () => {
      await withMembers(3, async (world, [a, b, c]) => {
        const other = await a.node.db.joinNetwork('other');
        await c.node.db.joinNetwork('other');
        await world.sleep(1_000);
        world.partition([[c.node]]);
        a.lasting.set('key', 'value');
        const [flushed, unrelated] = [a.network.flush(), other.flush()];
        const fields = { network: 'prod', holders: [b.node.name], missing: [c.node.name] };
        const rejected = assert.rejects(flushed, { code: 'ERR_NETWORK_NOT_JOINED', fields });
        await world.sleep(200);
        a.network.leave();
        world.heal();
        if (rejoins) await memberOf(a.node);
        await rejected;
        assert.deepEqual((await unrelated).holders, [c.node.name]);
      });
    },
  );
}

test('a flush refuses wrong values of majorityOf and tables', async () => {
  await withMembers(1, async (_world, [{ network }]) => {
    const wrong = [
      { majorityOf: 3 },
      { members: 'majority' },
      { members: 'majority', majorityOf: 0 },
      { tables: [] },
      { tables: [''] },
      { tables: 't' },
    ];
    for (const options of wrong) {
      await assert.rejects(network.flush(options as never), { code: 'ERR_ARGUMENT_INVALID' });
    }
  });
});

slow('a member by whose date an entry has long expired does not hold up a flush', async () => {
  for (const lifetime of ['owner', 'network'] as const) {
    await withMembers(2, async (_, [a, b]) => {
      b.node.setDateOffset(86_400_000);
      a.network.table('leases', utf8(), { lifetime, ttlMs: 2_000 }).set('key', 'value');
      const { holders, missing } = await a.network.flush({ timeoutMs: 2_000 });
      const warnings = ['WARN_CLOCK_BEHIND', ...(lifetime === 'network' ? ['WARN_ONE_COPY'] : [])];
      assert.deepEqual([holders, missing, a.warnings], [[], [b.node.name], warnings]);
    });
  }
});

slow(
  'a member that only repeats its attachment, as for each starting process, stays a holder',
  async () => {
    await withMembers(3, async (world, [a, b, c]) => {
      await world.sleep(10_000);
      c.node.pause(400);
      a.table.set('key', 'value');
      const flushed = a.network.flush();
      await world.sleep(50);
      await b.node.db.join([a.node.host]);
      b.node.pause(3_000);
      const { holders, tookMs } = await flushed;
      assert.equal(holders.length, 2);
      assert.ok(tookMs < 1_000, `${tookMs}`);
    });
  },
);

slow('a flush that times out names the members that have not confirmed', async () => {
  await withMembers(3, async (world, [a]) => {
    world.partition([[a.node]]);
    a.table.set('key', 'value');
    const expected = [
      [{ members: 'all' }, /ms: no confirmation from n2, n3\./],
      [
        { members: 'majority', majorityOf: 3 },
        /ms: only 1 of 3 members have them, which is no majority; no confirmation from n2, n3\./,
      ],
      [{ members: 1 }, /ms: 0 of 1 other members have them; no confirmation from n2, n3\./],
    ] as const;
    for (const [enough, message] of expected)
      await assert.rejects(a.network.flush({ ...enough, timeoutMs: 100 }), { message });
  });
});
