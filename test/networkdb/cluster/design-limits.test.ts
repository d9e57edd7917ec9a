import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../src/index.ts';
import { bytes, utf8 } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { quickOr, slow } from '../../support/slow.ts';
import { joinAll } from '../copies/readiness/replicas.ts';

/*
 * Shows limits of the design that `docs/reference/guarantees.md` lists. If one of these tests fails because its limit has
 * gone, remove it from that page, and its allowance from `sim/campaign/`.
 */

// @shows limit-11
test('a member without TCP that missed the gossip of a join never lists the new member, whose flushes time out', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    await joinAll(world);
    const [seed, blocked] = [world.node('n1'), world.node('n2')];
    world.partition([[blocked]], 'streams');
    world.cut(seed, blocked, 'oneWay', 'packets');
    const starting = world.spawn({ join: [seed] });
    world.cut('n3', blocked, 'oneWay', 'packets');
    const { db } = await starting;
    db.on('warning', () => undefined);
    // The notes of the join would introduce the member, so they are lost too.
    const joining = db.joinNetwork('prod');
    await world.sleep(1_500);
    world.mend(seed, blocked, 'oneWay', 'packets');
    const network = await joining;
    world.mend('n3', blocked, 'oneWay', 'packets');
    await world.sleep(quickOr(45_000, 120_000));

    assert.equal(db.member('n2')?.state, 'alive');
    assert.equal(blocked.db.member('n3'), undefined);
    network.table('t', utf8()).set('k', 'v');
    await assert.rejects(network.flush(), { code: 'ERR_TIMEOUT', message: /n2/ });
  });
});

// @shows limit-12
test('a member without TCP gets no value that exceeds a packet, so flushes time out', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [writer, blocked] = await joinAll(world);
    const table = writer!.table('t', utf8());
    world.partition([['n2']], 'streams');
    table.set('large', 'v'.repeat(2_000));
    await world.sleep(quickOr(45_000, 120_000));
    table.set('small', 'v');
    await assert.rejects(writer!.flush(), { code: 'ERR_TIMEOUT', message: /n2/ });
    const copy = blocked!.table('t', utf8());
    assert.deepEqual([copy.has('large'), copy.has('small')], [false, true]);

    world.heal();
    await world.until(() => copy.has('large'), { withinMs: 120_000 });
    await writer!.flush();
  });
});

// @shows limit-12
slow('a member without TCP gets no repair whose request exceeds a packet', async () => {
  for (const [count, expected] of [
    [30, 'new'],
    [400, 'old'],
  ] as const) {
    await simulate({ nodes: 3 }, async (world) => {
      const networks = await joinAll(world);
      const [table, , copy] = networks.map((it) => it.table('t', utf8(), { lifetime: 'network' }));
      for (let at = 0; at < count; at += 1) table!.set(`k${at}`, 'old');
      await networks[0]!.flush();
      world.partition([['n3']]);
      for (let at = 0; at < count; at += 10) table!.set(`k${at}`, 'new');
      await networks[0]!.flush({ members: 1 });
      world.node('n1').crash();
      await world.sleep(2_000);
      world.heal();
      world.partition([['n3']], 'streams');
      await world.sleep(quickOr(45_000, 120_000));
      assert.deepEqual([networks[2]!.peers(), copy!.get('k0')], [['n2', 'n3'], expected]);
    });
  }
});

slow(
  'a flush that skips suspects waits for the periodic probes if the last message of a frozen member crosses it',
  async () => {
    const options = {
      nodes: 4,
      network: { latencyMs: 5 },
      config: { tables: { route: 'links' } },
    } as const;
    const save = (network: Network, key: string): Promise<unknown> => {
      network.table('t', utf8()).set(key, 'v');
      return network.flush({ suspects: 'skip' });
    };
    // The wait depends on when the next probe is due.
    const longestMs = { plain: 0, crossed: 0 };
    for (const [seed, kind] of [
      [4, 'plain'],
      ...[1, 2, 3, 4, 5, 6, 7, 8].map((it) => [it, 'crossed'] as const),
    ] as const) {
      await simulate({ ...options, seed }, async (world) => {
        const [writer, frozen] = await joinAll(world);
        await world.sleep(3_000);
        await save(writer!, 'first');
        await world.sleep(2_000);
        if (kind === 'crossed') save(frozen!, 'last').catch(() => undefined);
        await world.sleep(1);
        world.node('n2').pause(60_000);
        const startedAt = world.now;
        await save(writer!, 'second');
        longestMs[kind] = Math.max(longestMs[kind], world.now - startedAt);
      });
    }
    assert.ok(longestMs.plain < 2_000 && longestMs.crossed > 2_000, JSON.stringify(longestMs));
  },
);

// @shows limit-14
test('entries beyond maxEntries end with their writer, whose stop rejects', async () => {
  await simulate({ nodes: 2, config: { limits: { maxEntries: 2 } } }, async (world) => {
    const [writer, full] = await joinAll(world);
    const warnings = new Set<string>();
    world.node('n2').db.on('warning', ({ code }) => warnings.add(code));
    for (const key of ['a', 'b', 'c'])
      writer!.table('t', bytes, { lifetime: 'network' }).set(key, new Uint8Array(1));
    await assert.rejects(world.node('n1').db.stop(), { code: 'ERR_TIMEOUT' });
    assert.equal(full!.table('t', bytes, { lifetime: 'network' }).size, 2);
    assert.ok(warnings.has('WARN_LIMIT'));
  });
});
