import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../src/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { slow } from '../support/slow.ts';

test('a date offset changes the date of one process, and not its timers', async () => {
  await simulate({}, async (world) => {
    const node = await world.spawn({ dateOffsetMs: -180_000 });
    const offset = (): number => (node.runtime.clock.wallTime?.() ?? NaN) - world.date;
    assert.equal(offset(), -180_000);
    const [startMs, slept] = [world.now, node.sleep(1_000)];
    node.setDateOffset(60_000);
    await slept;
    assert.deepEqual([offset(), world.now - startMs], [60_000, 1_000]);
    assert.throws(() => node.setDateOffset(NaN), { code: 'ERR_ARGUMENT_INVALID' });
  });
});

slow('converge() waits for entries that expire, except where the date is past them', async () => {
  await simulate({ nodes: 3, checks: true }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    const tables = networks.map((network) => network.table('t', utf8(), { ttlMs: 60_000 }));
    world.node('n3').setDateOffset(3_600_000);
    await world.converge();
    world.clog('n1', 'n2', 500);
    world.clog('n3', 'n2', 500);
    tables[0]?.set('k', 'v');
    await world.converge();
    assert.deepEqual(
      tables.map((table) => table.get('k')),
      ['v', 'v', undefined],
    );
  });
});

slow('converge() waits for an entry that expires, although its writer has crashed', async () => {
  await simulate({ nodes: 3, checks: true }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    const [written, ...copies] = networks.map((network) =>
      network.table('t', utf8(), { lifetime: 'network', ttlMs: 3_600_000 }),
    );
    await world.converge();
    world.cut('n1', 'n3');
    written?.set('k', 'v'.repeat(2_000));
    await networks[0]?.flush({ members: 1 });
    world.node('n1').crash();
    world.heal();
    await world.converge();
    assert.deepEqual(
      copies.map((table) => table.has('k')),
      [true, true],
    );
  });
});

for (const change of ['delete', 'touch', 'tie', 'expired write', 'short-lived write'] as const) {
  slow(`converge() waits for a flushed ${change} in a table that expires`, async () => {
    await simulate({ nodes: 2, checks: true }, async (world) => {
      const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
      const flush = () => Promise.all(networks.map((network) => network.flush()));
      const [here, there] = networks.map((network) =>
        network.table('t', utf8(), { lifetime: 'network', ttlMs: 60_000 }),
      );
      assert.ok(here !== undefined && there !== undefined);
      here.set('k', 'v');
      there.set('other', 'v');
      await flush();
      await world.converge();
      await world.sleep(50);
      world.clog('n1', 'n2', 900);
      if (change === 'tie') {
        here.set('k', 'here');
        there.set('k', 'there');
      } else if (change === 'expired write') here.set('k', 'new', { expiresAt: world.date - 1 });
      else if (change === 'short-lived write') here.set('k', 'new', { ttlMs: 100 });
      else here[change]('k');
      const flushed = flush();
      await world.converge();
      assert.deepEqual([...there.entries()], [...here.entries()]);
      await flushed;
    });
  });
}

slow('while links are refused, tables still spread and requests fail', async () => {
  await simulate({ nodes: 2, checks: true }, async (world) => {
    world.network.refusesLinks = true;
    const [a, b] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    assert.ok(a !== undefined && b !== undefined);
    b.service('echo', utf8()).serve((text) => text);
    a.table('t').set('k', new Uint8Array(9_000));
    await world.converge();
    assert.ok(b.table('t').has('k'));
    await assert.rejects(a.service('echo', utf8()).call('n2', 'hello', { timeoutMs: 2_000 }));
  });
});
