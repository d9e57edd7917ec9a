import assert from 'node:assert/strict';
import { test } from 'node:test';

import { SimFleet } from '../../../testkit/agents/fleet.ts';
import { json } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import type { TestSocket } from './test-socket.ts';
import { gatewayOf } from './test-socket.ts';

function batches({ sent }: TestSocket): unknown[][] {
  return sent
    .map((text) => (JSON.parse(text) as { changes?: unknown[] }).changes)
    .filter((rows) => rows !== undefined);
}

test('the first change goes out at once, and later ones every 100 ms', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const table = (await world.node('n1').db.joinNetwork('prod')).table('news', json<number>());
    table.set('old', 0);
    const { enter } = await gatewayOf(world, { tables: () => [{ table }] });
    const socket = await enter('ann');
    for (const key of ['a', 'b', 'c']) {
      table.set(key, 1);
      await world.sleep(30);
      assert.deepEqual(batches(socket), [[['a', 1]]]);
    }
    await world.sleep(15);
    assert.equal(batches(socket)[1]?.length, 2);
    await world.sleep(150);
    table.delete('old');
    await world.sleep(5);
    assert.deepEqual(batches(socket)[2], [['old']]);
  });
});

test('a batch holds at most 100 changes, and a full batch does not wait', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const table = (await world.node('n1').db.joinNetwork('prod')).table('news', json<number>());
    const { enter } = await gatewayOf(world, { tables: () => [{ table }] });
    const socket = await enter('ann');
    table.set('first', 0);
    await world.sleep(5);
    for (let at = 0; at < 250; at += 1) table.set(`k${at}`, at);
    const sizes = (): number[] => batches(socket).map(({ length }) => length);
    await world.sleep(20);
    assert.deepEqual(sizes(), [1, 100, 100]);
    await world.sleep(100);
    assert.deepEqual(sizes(), [1, 100, 100, 50]);
  });
});

slow('agents with their own prefixes share watches, which end with the last agent', async (t) => {
  await simulate({ nodes: 1 }, async (world) => {
    const table = (await world.node('n1').db.joinNetwork('prod')).table('news', json<number>());
    const watch = t.mock.method(table, 'watch');
    const { enter } = await gatewayOf(world, { tables: ({ id }) => [{ table, prefix: `${id}/` }] });
    const sockets: TestSocket[] = [];
    for (let at = 0; at < 300; at += 1) sockets.push(await enter(`a${at}`));
    for (const at of sockets.keys()) table.set(`a${at}/task`, at);
    await world.sleep(200);
    for (const [at, socket] of sockets.entries()) {
      assert.deepEqual(batches(socket), [[[`a${at}/task`, at]]]);
      socket.drop();
    }
    assert.deepEqual(
      watch.mock.calls.map((call) => call.arguments[0]?.signal?.aborted),
      [true, true],
    );
  });
});

test('tables of the same name in different networks stay separate', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { db } = world.node('n1');
    const red = (await db.joinNetwork('red')).table('news', json<number>());
    const blue = (await db.joinNetwork('blue')).table('news', json<number>());
    const { enter } = await gatewayOf(world, {
      tables: ({ id }) => [{ table: id === 'red' ? red : blue }],
    });
    const sockets = [await enter('red'), await enter('blue')];
    red.set('r', 1);
    blue.set('b', 2);
    await world.sleep(200);
    assert.deepEqual(sockets.map(batches), [[[['r', 1]]], [[['b', 2]]]]);
  });
});

test('an agent sees several prefixes of a table, and forgets one that it loses', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const table = (await world.node('n1').db.joinNetwork('prod')).table('news', json<number>());
    for (const key of ['all/1', 'ann/1', 'bob/1']) table.set(key, 1);
    const views = ['all/', 'ann/'].map((prefix) => ({ table, prefix }));
    const fleet = new SimFleet(world, { tables: () => [...views] });
    const { gateway } = await fleet.serve(world.node('n1'));
    const map = fleet.connect('ann').table('news');
    await world.sleep(100);
    assert.deepEqual([...map.keys()], ['all/1', 'ann/1']);
    views.pop();
    await gateway.drain();
    await world.sleep(1_000);
    assert.deepEqual([...map.keys()], ['all/1']);
  });
});

slow('agents get a snapshot when the watch overflows', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const table = (await world.node('n1').db.joinNetwork('prod')).table('news', json<number>());
    table.set('old', 0);
    const { enter } = await gatewayOf(world, { tables: () => [{ table }] });
    const socket = await enter('ann');
    for (let at = 1; at <= 70_000; at += 1) table.set('count', at);
    table.delete('old');
    await world.sleep(1_000);
    assert.equal(socket.sent.at(-1), '{"table":"news","all":[["count",70000]]}');
    table.set('count', 0);
    await world.sleep(200);
    assert.deepEqual(batches(socket).at(-1), [['count', 0]]);
  });
});

test('handles opened in the tables callback share watches, unless their codecs differ', async (t) => {
  await simulate({ nodes: 1 }, async (world) => {
    const prod = await world.node('n1').db.joinNetwork('prod');
    const table = prod.table('news', json());
    const redacted = json(() => 'hidden');
    const { enter } = await gatewayOf(world, {
      tables: ({ id }) => [{ table: prod.table('news', id === 'guest' ? redacted : json()) }],
    });
    const watch = t.mock.method(Object.getPrototypeOf(table) as typeof table, 'watch');
    const [first, ...sockets] = [await enter('ann'), await enter('bob'), await enter('guest')];
    first.drop();
    table.set('a', 'secret');
    await world.sleep(200);
    assert.deepEqual(sockets.map(batches), [[[['a', 'secret']]], [[['a', 'hidden']]]]);
    for (const socket of sockets) socket.drop();
    assert.deepEqual(
      watch.mock.calls.map((call) => call.arguments[0]?.signal?.aborted),
      [true, true],
    );
  });
});

test('an invalid result of the tables callback refuses the agent before it is listed', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const table = (await world.node('n1').db.joinNetwork('prod')).table('news', json());
    const results = [Promise.resolve([]), { table }, [undefined], [table], [{ table, prefix: 1 }]];
    const { gateway, enter } = await gatewayOf(world, {
      tables: ({ id }) => results[Number(id)] as never,
    });
    for (const at of results.keys()) assert.equal((await enter(`${at}`)).end, '4500 ERR_INTERNAL');
    assert.deepEqual(gateway.agents.list(), []);
  });
});

test('a subscription ends with its socket even if the caller has changed its views', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const table = (await world.node('n1').db.joinNetwork('prod')).table('news', json());
    const views = [{ table }];
    const socket = await (await gatewayOf(world, { tables: () => views })).enter('ann');
    views.pop();
    socket.drop();
    table.set('a', 1);
    await world.sleep(200);
    assert.deepEqual(batches(socket), []);
  });
});

test('agents follow a table after their gateway leaves its network and joins again', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { db } = world.node('n1');
    const prod = await db.joinNetwork('prod');
    const table = prod.table('news', json());
    table.set('old', 0);
    const fleet = new SimFleet(world, { tables: () => [{ table }] });
    await fleet.serve(world.node('n1'));
    const map = fleet.connect('ann').table('news');
    await world.sleep(200);
    prod.leave();
    await world.sleep(2_000);
    (await db.joinNetwork('prod')).table('news', json()).set('new', 1);
    await world.sleep(5_000);
    assert.deepEqual([...map], [['new', 1]]);
  });
});

slow('a view that is too large is encoded once, and arrives when it has shrunk', async (t) => {
  await simulate({ nodes: 1 }, async (world) => {
    const table = (await world.node('n1').db.joinNetwork('prod')).table('news', json());
    for (let at = 0; at < 1_400; at += 1) table.set(`k${at}`, 'x'.repeat(800));
    const { enter } = await gatewayOf(world, { tables: () => [{ table }] });
    const entries = t.mock.method(table, 'entries');
    const sockets: TestSocket[] = [];
    for (const id of ['ann', 'bob', 'eve']) {
      sockets.push(await enter(id));
      table.set('last', id);
      await world.sleep(10);
    }
    assert.equal(entries.mock.callCount(), 1);
    await world.sleep(2_000);
    for (const { sent } of sockets) assert.match(sent.at(-1)!, /ERR_AGENT_LIMIT/);
    for (let at = 0; at < 1_400; at += 1) table.delete(`k${at}`);
    await world.sleep(2_000);
    table.delete('last');
    await world.sleep(200);
    for (const { sent } of sockets) {
      assert.deepEqual(sent.slice(3), [
        '{"table":"news","all":[["last","eve"]]}',
        '{"table":"news","changes":[["last"]]}',
      ]);
    }
  });
});
