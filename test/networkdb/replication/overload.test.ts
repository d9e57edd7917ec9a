// Members that are short of processor time do not answer that with more work, and still get their writes through.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Stalls } from '../../../src/networkdb/links/stalls.ts';
import { atMost } from '../../support/costs.ts';
import { slow } from '../../support/slow.ts';
import type { Member } from './spread/outboxes/members.ts';
import { counted, fill, withMembers } from './spread/outboxes/members.ts';

function overload({ node }: Member, turnMs: number): void {
  node.every(1, () => node.pause(turnMs));
}

test('only long stalls that take most of the time are an overload, and it ends within seconds', () => {
  const isOverloaded = (count: number, stallMs: number, gapMs: number, calmMs = 0): boolean => {
    let now = 0;
    const listeners: ((beganAt: number, endedAt: number) => void)[] = [];
    const stalls = new Stalls({ now: () => now, onStall: listeners.push.bind(listeners) } as never);
    for (let at = 0; at < count; at += 1) {
      now += gapMs + stallMs;
      // As from two late timers.
      for (const report of [...listeners, ...listeners]) report(now - stallMs, now);
    }
    now += calmMs;
    return stalls.isOverloaded;
  };
  assert.equal(isOverloaded(5, 400, 10), true);
  assert.equal(isOverloaded(100, 400, 10, 4_000), false);
  assert.equal(isOverloaded(1, 60_000, 0), false);
  assert.equal(isOverloaded(100, 130, 1), false);
  assert.equal(isOverloaded(100, 400, 600), false);
});

slow(
  'overloaded members send each write at most twice, also while changes of keys close their links',
  async () => {
    const config = { encryption: { keys: ['ab'.repeat(32)] } };
    await withMembers(
      5,
      async (world, members) => {
        const [writer] = members;
        await writer.network.flush();
        for (const [at, member] of members.entries()) overload(member, 500 + 100 * at);
        await world.sleep(3_000);
        const flushes: Promise<unknown>[] = [];
        for (let at = 0; at < 20; at += 1) {
          if (at % 5 === 0)
            for (const { node } of members) node.db.keyring.add(new Uint8Array(32).fill(at + 1));
          writer.lasting.set(`key-${at}`, 'x');
          flushes.push(writer.network.flush());
          await world.sleep(500);
        }
        await Promise.all(flushes);
        assert.ok(members.every(({ lasting }) => lasting.size === 20));
        atMost(counted(members, 'tables.sent.events') / (20 * 4), 2, 'copies');
      },
      config,
    );
  },
);

slow('members whose overload has ended confirm writes at once, and go quiet', async () => {
  const config = { encryption: { keys: ['ab'.repeat(32)] } };
  await withMembers(
    5,
    async (world, members) => {
      const [writer] = members;
      const endsAt = world.now + 30_000;
      for (const [at, { node }] of members.entries())
        node.every(1, () => {
          if (world.now < endsAt) node.pause(500 + 100 * at);
        });
      for (let at = 0; world.now < endsAt; at += 1) {
        if (at % 10 === 0) void writer.node.db.rotateKey({ revoke: false }).catch(() => undefined);
        for (const { lasting, network, node } of members) {
          lasting.set(`${node.name}-${at}`, 'x');
          void network.flush({ timeoutMs: 1_000 }).catch(() => undefined);
        }
        await world.sleep(500);
      }
      await world.sleep(10_000);
      for (const { lasting, network, node } of members) {
        lasting.set(node.name, 'x');
        atMost((await network.flush()).tookMs, 50, 'ms');
      }
      assert.ok(members.every(({ lasting }) => lasting.size === 5 * 61));
      const sent = counted(members, 'tables.sent.events');
      await world.sleep(10_000);
      assert.equal(counted(members, 'tables.sent.events'), sent);
    },
    config,
  );
});

slow('polls open no connections beside the dial of a link', async () => {
  await withMembers(3, async (world, [a, b, c]) => {
    for (const { node } of [a, b]) world.cut(node, c.node, 'both', 'streams');
    fill(a.table, 3);
    await world.until(() => b.table.size === 3);
    fill(b.table, 3, 'x'.repeat(2_000));
    await b.network.flush({ members: 1 });
    await assert.rejects(a.network.flush({ timeoutMs: 3_000 }), { code: 'ERR_TIMEOUT' });
    atMost(counted([a], 'tables.comparisons.bytes'), 6_000, 'bytes');
  });
});

for (const blocked of ['streams', 'packets'] as const) {
  slow(`an overloaded member's write reaches a member whose ${blocked} are blocked`, async () => {
    await withMembers(3, async (world, [a, b, c]) => {
      await a.network.flush();
      overload(a, 400);
      await world.sleep(3_000);
      for (const { node } of [a, b]) world.cut(node, c.node, 'both', blocked);
      a.lasting.set('key', 'value');
      const { tookMs } = await a.network.flush();
      assert.equal(c.lasting.get('key'), 'value');
      atMost(tookMs, 6_000, 'ms');
    });
  });
}
