import assert from 'node:assert/strict';
import { test } from 'node:test';

import { reconnectWindowMs } from '../../../src/add-ons/gateway/sessions.ts';
import { json } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';
import type { TestSocket } from './test-socket.ts';
import { gatewayOf } from './test-socket.ts';

/*
 * Limits and deadlines of a gateway, tested through fake sockets.
 */

slow(
  'sockets without a hello close after 5 s and are limited in total and per address',
  async () => {
    await simulate({ nodes: 1 }, async (world) => {
      const { gateway, open } = await gatewayOf(world);
      const sockets = Array.from({ length: 1_023 }, () => open());
      assert.ok(!gateway.isFull('one'));
      sockets.push(open());
      assert.ok(gateway.isFull('one') && !gateway.isFull('two'));
      for (let at = 0; at < 3 * 1_024; at += 1) sockets.push(open(`other ${at}`));
      assert.ok(gateway.isFull('two'));
      assert.equal(gateway.stats().waiting, 4_096);
      await world.sleep(4_900);
      assert.ok(sockets.every(({ end }) => end === ''));
      await world.sleep(200);
      assert.ok(sockets.every(({ end }) => end === '4508 ERR_TIMEOUT'));
      assert.equal(gateway.stats().waiting, 0);
      assert.ok(!gateway.isFull('one'));
    });
  },
);

test('a hanging authorize times out after 5 s', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { enter } = await gatewayOf(world, { authorize: () => new Promise(() => undefined) });
    const socket = await enter('ann');
    await world.sleep(5_100);
    assert.equal(socket.end, '4508 ERR_TIMEOUT');
  });
});

test('too many heartbeats or states close the socket, and the agent can reconnect', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { enter } = await gatewayOf(world);
    const socket = await enter('ann');
    for (let at = 0; at < 40; at += 1) socket.handlers?.message('{"beat":1}');
    assert.equal(socket.end, '');
    await world.sleep(1_000);
    for (let at = 0; at < 16; at += 1) socket.handlers?.message(`{"state":${at}}`);
    assert.equal(socket.end, '4529 ERR_AGENT_LIMIT');
    assert.equal((await enter('ann')).end, '');
  });
});

test('a slow reader gets a snapshot when it catches up, or is dropped after 30 s', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const prod = await world.node('n1').db.joinNetwork('prod');
    const table = prod.table('news', json<number>());
    const { gateway, enter } = await gatewayOf(world, { tables: () => [{ table }] });
    const [slow, deaf] = [await enter('slow'), await enter('deaf')];
    for (const socket of [slow, deaf]) socket.waitingBytes = 300_000;
    const tables = ({ sent }: TestSocket): string[] =>
      sent.filter((each) => each.includes('"news"'));
    for (let at = 1; at <= 50; at += 1) {
      table.set('last', at);
      await world.sleep(200);
    }
    assert.deepEqual(tables(slow), ['{"table":"news","all":[]}']);
    slow.waitingBytes = 0;
    await world.sleep(1_100);
    assert.deepEqual(tables(slow).slice(1), ['{"table":"news","all":[["last",50]]}']);
    for (let at = 0; at < 10; at += 1) {
      for (const socket of [slow, deaf]) socket.handlers?.message('{"beat":1}');
      await world.sleep(2_500);
    }
    assert.equal(slow.end, '');
    assert.equal(deaf.end, '4529 ERR_AGENT_LIMIT');
    assert.equal(gateway.stats().counters['closed.unread'], 1);
  });
});

test('an agent that does not read its answers is disconnected', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { enter } = await gatewayOf(world, { onRequest: () => 'x'.repeat(1_000) });
    const socket = await enter('ann');
    socket.handlers?.message('{"ask":1}');
    await world.sleep(1);
    assert.match(socket.sent.at(-1)!, /^\{"answer":1,"body":"x+"\}$/);
    socket.waitingBytes = 300_000;
    socket.handlers?.message('{"ask":2}');
    assert.equal(socket.end, '4529 ERR_AGENT_LIMIT');
  });
});

test('nothing more is queued for an agent that sends heartbeats but does not read', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { gateway, enter } = await gatewayOf(world);
    const socket = await enter('ann');
    const sent = socket.sent.length;
    socket.handlers?.message('{"beat":1}');
    assert.equal(socket.sent.length, sent + 1);
    socket.waitingBytes = 300_000;
    for (let beat = 0; beat < 100; beat += 1) {
      await world.sleep(1_000);
      socket.handlers?.message('{"beat":1}');
    }
    gateway.setWeight(3);
    await world.sleep(1_000);
    assert.equal(socket.sent.length, sent + 1);
    assert.equal(socket.end, '');
    assert.equal(gateway.agents.get('ann')?.status, 'up');
  });
});

test('a silent agent is probed before it is declared down', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { gateway, enter } = await gatewayOf(world);
    const socket = await enter('ann');
    for (let minute = 0; minute < 60; minute += 1) {
      await world.sleep(9_000);
      assert.equal(socket.sent.pop(), '{"ask":1}');
      socket.handlers?.message('{"beat":1}');
    }
    assert.equal(gateway.agents.get('ann')?.status, 'up');
    await world.sleep(17_000);
    assert.equal(gateway.agents.get('ann'), undefined);
    assert.equal(socket.end, '4508 ERR_TIMEOUT');
  });
});

slow('heartbeat intervals are jittered by up to 10 %', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { enter } = await gatewayOf(world);
    const intervals: number[] = [];
    for (let at = 0; at < 100; at += 1) {
      const { sent } = await enter(`a${at}`);
      intervals.push((JSON.parse(sent[1]!) as { next: number }).next);
    }
    const [min, max] = [Math.min(...intervals), Math.max(...intervals)];
    assert.ok(min >= 4_500 && min < 4_700 && max > 5_300 && max <= 5_500, `${min} to ${max}`);
  });
});

slow('the reconnect window grows with the number of agents', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { enter } = await gatewayOf(world);
    for (let at = 1; at < 200; at += 1) await enter(`a${at}`);
    assert.match((await enter('last')).sent[1]!, /"spread":50}/);
    assert.deepEqual(
      [1_000, 5_000, 10_000, 50_000].map(reconnectWindowMs),
      [250, 2_500, 10_000, 10_000],
    );
  });
});

test('a stall of the gateway extends the deadlines by its length', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { gateway, enter } = await gatewayOf(world);
    const socket = await enter('ann');
    world.node('n1').pause(60_000);
    await world.sleep(72_000);
    assert.equal(gateway.agents.get('ann')?.status, 'up');
    await world.sleep(5_000);
    assert.equal(socket.end, '4508 ERR_TIMEOUT');
  });
});

test('requests above the rate are delayed, then refused, and a flood closes the socket', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    let handled = 0;
    const { enter } = await gatewayOf(world, {
      requestsPerSecond: 10,
      onRequest: () => (handled += 1),
    });
    const ask = ({ handlers }: TestSocket, count: number): void => {
      for (let at = 1; at <= count; at += 1) handlers?.message(`{"body":0,"ask":${at}}`);
    };
    const socket = await enter('ann');
    ask(socket, 65);
    assert.equal(handled, 10);
    assert.equal(socket.sent.at(-1), '{"answer":65,"error":"ERR_AGENT_LIMIT"}');
    await world.sleep(1_050);
    assert.equal(handled, 20);
    ask(socket, 100);
    assert.equal(socket.end, '4529 ERR_AGENT_LIMIT');
    const again = await enter('ann');
    ask(again, 1);
    assert.match(again.sent.at(-1)!, /ERR_AGENT_LIMIT/);
    ask(await enter('bob'), 1);
    assert.equal(handled, 21);
  });
});

test('a request that the local handler never answers fails after 30 s', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const onRequest = (): Promise<never> => new Promise(() => undefined);
    const { enter } = await gatewayOf(world, { heartbeatMs: 60_000, onRequest });
    const socket = await enter('ann');
    socket.handlers?.message('{"ask":1}');
    await world.sleep(29_900);
    assert.equal(socket.sent.length, 2);
    await world.sleep(200);
    assert.equal(socket.sent[2], '{"answer":1,"error":"ERR_REQUEST_LOST"}');
  });
});

test('an id with markup is refused if it has a slash, and is otherwise kept as data', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { gateway, enter } = await gatewayOf(world);
    assert.equal((await enter('<b>x</b>')).end, '4403 ERR_AGENT_REFUSED');
    await enter('<script>"]');
    assert.deepEqual(
      gateway.agents.list().map(({ id }) => id),
      ['<script>"]'],
    );
  });
});

test('a slow reader gets the gateway list that it missed, once', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { gateway, enter } = await gatewayOf(world);
    const socket = await enter('ann');
    socket.waitingBytes = 300_000;
    gateway.setWeight(3);
    await world.sleep(1_000);
    socket.waitingBytes = 0;
    for (let beat = 0; beat < 2; beat += 1) socket.handlers?.message('{"beat":1}');
    assert.equal(socket.sent.filter((text) => text.includes('"weight":3')).length, 1);
  });
});
