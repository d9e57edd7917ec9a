// What writes cost on links, in bytes, in writes to a connection and in virtual time.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../../../src/index.ts';
import { atMost, costOf, timeUntil } from '../../../../support/costs.ts';
import { slow } from '../../../../support/slow.ts';
import { counted, fill, memberOf, withMembers } from './members.ts';

const ON_LINKS = { tables: { route: 'links' } } as const;

// @shows saving-14
test('writes that follow each other closely wake a member together', async () => {
  const run: Parameters<typeof withMembers>[1] = async (world, [a, b]) => {
    const cost = await costOf(world, async () => {
      for (let at = 0; at < 200; at += 1) {
        a.table.set(`key-${at}`, 'x');
        await world.sleep(1);
      }
      await world.until(() => b.table.size === 200);
    });
    atMost(cost.writesOf(a.node), 50, 'writes to the connection');
  };
  await withMembers(2, run, ON_LINKS);
});

slow('the first write after a pause leaves at once on every link', async () => {
  const run: Parameters<typeof withMembers>[1] = async (world, [a, ...others]) => {
    a.table.set('opens the links', 'x');
    await world.sleep(100);
    a.table.set('key', 'x');
    const hasArrived = (): boolean => others.every(({ table }) => table.has('key'));
    atMost(await timeUntil(world, hasArrived, 50), 5, 'ms');
  };
  await withMembers(3, run, ON_LINKS);
});

// @shows saving-24
slow('a member answers a steady flow of writes about once a second', async () => {
  const run: Parameters<typeof withMembers>[1] = async (world, [a, b]) => {
    await a.network.flush();
    const cost = await costOf(world, async () => {
      for (let at = 0; at < 200; at += 1) {
        a.table.set('key', `${at}`);
        await world.sleep(100);
      }
    });
    atMost(cost.writesOf(b.node), 32, 'answers in 20 s');
  };
  await withMembers(2, run, ON_LINKS);
});

// @shows saving-14
test('a burst of writes shares its headers on a link', async () => {
  const run: Parameters<typeof withMembers>[1] = async (world, [a, b]) => {
    const { streamBytes } = await costOf(world, () => {
      fill(a.table, 500, 'x');
      return world.until(() => b.table.size === 500);
    });
    atMost(streamBytes / 500, 50, 'bytes per write');
  };
  await withMembers(2, run, ON_LINKS);
});

// @shows saving-17
test('a write on a link does not wait behind the large values of another table', async () => {
  const run: Parameters<typeof withMembers>[1] = async (world, [a, b]) => {
    world.network.setBandwidth(a.node.host, 1_000_000);
    fill(a.table, 10, 'x'.repeat(100_000));
    a.network.table('other', utf8()).set('key', 'x');
    const other = b.network.table('other', utf8());
    atMost(await timeUntil(world, () => other.has('key'), 2_000), 400, 'ms');
  };
  await withMembers(2, run, ON_LINKS);
});

// @shows saving-18
test('a delete does not carry the long value that it removes', async () => {
  await withMembers(2, async (world, [a, b]) => {
    a.table.set('key', 'x'.repeat(50_000));
    await a.network.flush();
    const { packetBytes, streamBytes } = await costOf(world, () => {
      a.table.delete('key');
      return world.until(() => !b.table.has('key'));
    });
    atMost(packetBytes + streamBytes, 2_000, 'bytes');
  });
});

for (const { what, isEqual, limitBytes } of [
  { what: 'one checksum if the tables are equal', isEqual: true, limitBytes: 2_000 },
  { what: 'keys but no values if other entries differ', isEqual: false, limitBytes: 30_000 },
]) {
  // @shows saving-19
  test(`a flush for a member that fetched the writes costs ${what}`, async () => {
    await withMembers(1, async (world, [a]) => {
      fill(a.table, 200, 'x'.repeat(1_000));
      const b = await memberOf(await world.spawn());
      await world.sleep(1_000);
      if (!isEqual) {
        world.cut(a.node, b.node, 'both', 'packets');
        b.table.set('only here', 'x');
      }
      const { streamBytes } = await costOf(world, () => a.network.flush());
      assert.equal(counted([a], 'tables.audits'), 1);
      atMost(streamBytes, limitBytes, 'bytes');
    });
  });
}
