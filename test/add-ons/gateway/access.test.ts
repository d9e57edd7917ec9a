import assert from 'node:assert/strict';
import { test } from 'node:test';

import { SimFleet } from '../../../testkit/agents/fleet.ts';
import { json } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import { gatewayOf } from './test-socket.ts';

/*
 * Who may connect, for how long, and what they see.
 */

// @shows gateways-1
test('a view with an unknown field or an undefined prefix admits nobody', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { db } = world.node('n1');
    const warnings: string[] = [];
    db.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
    const table = (await db.joinNetwork('prod')).table('orders', json());
    table.set('acme/1', 'private');
    const views = {
      whole: { table },
      empty: { table, prefix: '' },
      typo: { table, keyPrefix: 'x/' },
      unset: { table, prefix: undefined },
    };
    const { enter } = await gatewayOf(world, { tables: ({ id }) => [views[id as 'whole']] });
    for (const id of ['whole', 'empty']) assert.match((await enter(id)).sent.join(), /private/);
    assert.equal(warnings.length, 0);
    for (const id of ['typo', 'unset']) {
      const { end, sent } = await enter(id);
      assert.deepEqual([end, sent], ['4500 ERR_INTERNAL', []]);
    }
    assert.match(warnings.join('\n'), /^WARN_USAGE .*keyPrefix\nWARN_USAGE .*prefix .* undefined/);
  });
});

// @shows gateways-2
slow('disconnect removes an agent from another gateway', async () => {
  await simulate({ nodes: 3 }, async (world) => {
    const banned = new Set<unknown>();
    const fleet = new SimFleet(world, {
      authorize: ({ token }) => (banned.has(token) ? null : token),
    });
    for (const node of world.nodes) await fleet.serve(node);
    const [first, , last] = fleet.gateways;
    const gateways = [last!.url];
    const fixed = fleet.connect('ann', { gateways });
    const renewing = fleet.connect('bob', { gateways, token: () => 'bob' });
    const other = fleet.connect('cy', { gateways });
    await world.sleep(2_000);
    banned.add('ann').add('bob');
    for (const id of ['ann', 'bob']) assert.equal(await first!.gateway.disconnect(id), true);
    assert.equal(last?.gateway.stats().connected, 1);
    assert.equal(await first!.gateway.disconnect('nobody'), false);
    await world.sleep(5_000);
    assert.deepEqual(
      [fixed.status, renewing.status, other.status],
      ['closed', 'connecting', 'connected'],
    );
    assert.deepEqual(
      first?.gateway.agents.list().map(({ id }) => id),
      ['cy'],
    );
    await assert.rejects(first.gateway.disconnect('a/b'), { code: 'ERR_ARGUMENT_INVALID' });
    last.node.pause(20_000);
    await assert.rejects(first.gateway.disconnect('cy'), {
      code: 'ERR_TIMEOUT',
      message: /call disconnect\(\) again/,
      fields: { missing: ['n3'] },
    });
    await world.sleep(60_000);
    await first.gateway.disconnect('cy');
    await world.sleep(1_000);
    assert.equal(other.status, 'closed');
  });
});

test('disconnect overrules an authorize that is still running', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { gateway, enter } = await gatewayOf(world, {
      authorize: () => world.sleep(500).then(() => 'ann'),
    });
    const early = await enter('ann');
    await gateway.disconnect('ann');
    await world.sleep(1_000);
    assert.deepEqual([early.end, early.sent], ['4503 ERR_AUTHORIZE_UNAVAILABLE', []]);
    await enter('ann');
    await world.sleep(1_000);
    assert.equal(gateway.stats().connected, 1);
  });
});

// @shows gateways-3
slow(
  'an agent presents a fresh token before each expiry, loses no request and stays up',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const today = (): number => world.node('n1').runtime.clock.wallTime?.() ?? world.now;
      const expiries: number[] = [];
      const fleet = new SimFleet(world, {
        authorize: ({ id = '', token }) => {
          if (id === 'ann') assert.ok(today() < (expiries.at(-1) ?? Infinity));
          if (id === 'ann') expiries.push(Number(token));
          return { id, expiresAt: Number(token) };
        },
        onRequest: (_, body) => world.sleep(700).then(() => body),
      });
      for (const node of world.nodes) await fleet.serve(node);
      const ann = fleet.connect('', { id: 'ann', token: () => String(today() + 60_000) });
      const bob = fleet.connect('', { id: 'bob', token: String(today() + 60_000) });
      await world.sleep(2_000);
      for (let step = 0; step < 200; step += 1) {
        assert.equal(await ann.request(step), step);
        assert.equal(fleet.gateways[0]?.gateway.agents.get('ann')?.status, 'up');
        if (step === 75) assert.equal(bob.status, 'connected');
      }
      assert.equal(expiries.length, 5);
      assert.equal(bob.status, 'closed');
    });
  },
);

// @shows gateways-3
test('a hanging request does not keep a connection beyond its expiry', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const today = world.node('n1').runtime.clock.wallTime?.() ?? world.now;
    const { enter } = await gatewayOf(world, {
      authorize: () => ({ id: 'ann', expiresAt: new Date(today + 4_000) }),
      onRequest: () => new Promise(() => undefined),
    });
    const socket = await enter('ann');
    socket.handlers?.message('{"ask":1}');
    await world.sleep(3_700);
    assert.equal(socket.end, '');
    await world.sleep(200);
    assert.equal(socket.end, '4501 ERR_AGENT_EXPIRED');
  });
});

test('an outage in authorize means try again, and a doubtful result refuses', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const system = Object.assign(new Error('ECONNREFUSED'), { syscall: 'connect' });
    const outages = [new TypeError('fetch failed'), system, new AggregateError([system])];
    const refusals = [
      new Error('no'),
      { id: 'a', exp: 1e15 },
      { id: 'a', expiresAt: -1 },
      { id: 'a', expiresAt: NaN },
      { id: 'a', expiresAt: null },
    ];
    const results: unknown[] = [...outages, ...refusals];
    const { enter } = await gatewayOf(world, {
      authorize: () => {
        const result = results.shift();
        if (result instanceof Error) throw result;
        return result as string;
      },
    });
    while (results.length > 0) {
      const end =
        results.length > refusals.length
          ? '4503 ERR_AUTHORIZE_UNAVAILABLE'
          : '4403 ERR_AGENT_REFUSED';
      assert.equal((await enter('a')).end, end);
    }
  });
});

// @shows gateways-4
test('closing and reconnecting does not reset the request rate', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    let runs = 0;
    const { enter } = await gatewayOf(world, {
      requestsPerSecond: 10,
      onRequest: () => (runs += 1),
    });
    for (let round = 0; round < 30; round += 1) {
      const socket = await enter('ann');
      for (let ask = 0; ask < 10; ask += 1) socket.handlers?.message(`{"ask":${ask}}`);
      await world.sleep(99);
      socket.close(1_000, '');
    }
    assert.ok(runs >= 10 && runs <= 40, `${runs} requests ran in 3 s`);
  });
});

// @shows gateways-4
test('a connection counts against the limit until it is really closed and authorize has ended', async (t) => {
  await simulate({ nodes: 1 }, async (world) => {
    const { gateway, open, enter } = await gatewayOf(world, {
      authorize: ({ token }) => (token === 'slow' ? world.sleep(2_000).then(() => null) : token),
    });
    const waiting = (): number => gateway.stats().waiting;
    const refused = open();
    t.mock.method(refused, 'close', () => undefined);
    refused.handlers?.message('junk');
    await world.sleep(900);
    assert.equal(waiting(), 1);
    await world.sleep(200);
    assert.deepEqual([waiting(), refused.end], [0, 'dropped']);

    (await enter('slow')).drop();
    assert.equal(waiting(), 1);
    await world.sleep(2_100);
    assert.equal(waiting(), 0);

    const replaced = await enter('ann');
    t.mock.method(replaced, 'close', () => undefined);
    await enter('ann');
    assert.equal(waiting(), 1);
    replaced.drop();
    assert.equal(waiting(), 0);
  });
});

test('no request is lost with tokens that are short-lived, or cached until their last seconds', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const today = (): number => world.node('n1').runtime.clock.wallTime?.() ?? world.now;
    const fleet = new SimFleet(world, {
      authorize: ({ id = '', token }) => ({ id, expiresAt: Number(token) }),
      onRequest: (_, body) => world.sleep(700).then(() => body),
    });
    await fleet.serve(world.node('n1'));
    let cached = 0;
    const tokens = {
      short: () => today() + 15_000,
      cached: () => (cached = cached - today() < 10_000 ? today() + 60_000 : cached),
    };
    const work = Object.entries(tokens).map(async ([id, token]) => {
      const agent = fleet.connect('', { id, token: () => String(token()) });
      for (let step = 0; step < 100; step += 1) assert.equal(await agent.request(step), step);
    });
    await Promise.all(work);
  });
});

test('an agent empties a table that it has lost as soon as it reconnects', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('prod');
    const [kept, lost] = [network.table('kept', json()), network.table('lost', json())];
    for (const table of [kept, lost]) table.set('key', 1);
    let views = [{ table: kept }, { table: lost }];
    const fleet = new SimFleet(world, { tables: () => views, heartbeatMs: 60_000 });
    const { gateway } = await fleet.serve(world.node('n1'));
    const agent = fleet.connect('ann', { token: () => 'ann' });
    await world.until(() => agent.table('lost').size === 1);
    views = [{ table: kept }];
    await gateway.disconnect('ann');
    await world.until(() => agent.table('lost').size === 0, { withinMs: 1_000 });
    assert.deepEqual([agent.status, agent.table('kept').size], ['connected', 1]);
  });
});

test('views that would overwrite each other at the agent warn, and those with distinct prefixes do not', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { db } = world.node('n1');
    const warnings: string[] = [];
    db.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
    const one = (await db.joinNetwork('one')).table('orders', json());
    const two = (await db.joinNetwork('two')).table('orders', json());
    const { enter } = await gatewayOf(world, {
      tables: ({ id }) => [
        { table: one, prefix: 'a/' },
        { table: one, prefix: 'a/b' },
        { table: two, prefix: id },
      ],
    });
    await enter('a');
    assert.match(
      warnings.splice(0).join(),
      /^WARN_USAGE .*orders overlap.*distinct names or prefixes/,
    );
    await world.sleep(61_000);
    await enter('b');
    assert.deepEqual(warnings, []);
  });
});

slow('disconnect needs no confirmation from a member that is no gateway', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    await world.node('n2').db.joinNetwork('networkdb.agents');
    const { gateway, enter } = await gatewayOf(world);
    await enter('ann');
    assert.equal(await gateway.disconnect('ann'), true);
  });
});
