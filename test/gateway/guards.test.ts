import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Gateway } from '../../src/gateway/gateway.ts';
import type { GatewayOptions } from '../../src/gateway/gateway.ts';
import type { Link, LinkHandlers } from '../../src/runtime/index.ts';
import { json } from '../../src/index.ts';
import type { World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';

/*
 * What links can make a gateway do: a double of a link says what it likes, and reads when it likes.
 */

class TestLink implements Link {
  waitingBytes = 0;
  readonly sent: string[] = [];
  end = '';
  handlers: LinkHandlers | null = null;

  send(text: string | Uint8Array): void {
    this.sent.push(typeof text === 'string' ? text : new TextDecoder().decode(text));
  }

  close(code: number, reason: string): void {
    this.end ||= `${code} ${reason}`;
    this.handlers?.closed(code);
  }

  drop(): void {
    this.end ||= 'dropped';
    this.handlers?.closed(1006);
  }
}

async function gatewayOf(world: World, options: Partial<GatewayOptions> = {}) {
  const { db } = world.node('n1');
  const authorize: GatewayOptions['authorize'] = ({ token }) => token;
  const given = { url: 'ws://n1.test/', authorize, heartbeatMs: 5_000, ...options };
  const gateway = new Gateway(await db.joinNetwork('networkdb.agents'), given, () => undefined);
  const open = (address = 'one'): TestLink => {
    const link = new TestLink();
    link.handlers = gateway.accept(link, {}, { remoteAddress: address });
    return link;
  };
  const enter = async (id: string): Promise<TestLink> => {
    const link = open();
    link.handlers?.message(JSON.stringify({ hello: { token: id, session: id, dial: 1 } }));
    await world.sleep(1);
    return link;
  };
  return { db, gateway, open, enter };
}

test('a link without a hello is closed after 5 s, and there are so many in all and of one address', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { gateway, open } = await gatewayOf(world);
    const links = Array.from({ length: 1_023 }, () => open());
    assert.ok(!gateway.isFull('one'));
    links.push(open());
    assert.ok(gateway.isFull('one') && !gateway.isFull('two'));
    for (let at = 0; at < 3 * 1_024; at += 1) links.push(open(`other ${at}`));
    assert.ok(gateway.isFull('two'));
    assert.equal(gateway.stats().waiting, 4_096);
    await world.sleep(4_900);
    assert.ok(links.every(({ end }) => end === ''));
    await world.sleep(200);
    assert.ok(links.every(({ end }) => end === '4508 ERR_TIMEOUT'));
    assert.equal(gateway.stats().waiting, 0);
    assert.ok(!gateway.isFull('one'));
  });
});

test('an authorize that never answers keeps nobody waiting for more than 5 s', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { enter } = await gatewayOf(world, { authorize: () => new Promise(() => undefined) });
    const link = await enter('ann');
    await world.sleep(5_100);
    assert.equal(link.end, '4508 ERR_TIMEOUT');
  });
});

test('beats and states that come too often end the link, and the agent can come back', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { enter } = await gatewayOf(world);
    const link = await enter('ann');
    for (let at = 0; at < 40; at += 1) link.handlers?.message('{"beat":1}');
    assert.equal(link.end, '');
    await world.sleep(1_000);
    for (let at = 0; at < 16; at += 1) link.handlers?.message(`{"state":${at}}`);
    assert.equal(link.end, '4529 ERR_AGENT_LIMIT');
    assert.equal((await enter('ann')).end, '');
  });
});

test('an agent that stops reading is sent no more, gets the whole table when it reads, and is closed after 30 s', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const prod = await world.node('n1').db.joinNetwork('prod');
    const table = prod.table('news', json<number>());
    const { gateway, enter } = await gatewayOf(world, { tables: () => [{ table }] });
    const [slow, deaf] = [await enter('slow'), await enter('deaf')];
    for (const link of [slow, deaf]) link.waitingBytes = 300_000;
    const tables = ({ sent }: TestLink): string[] => sent.filter((each) => each.includes('"news"'));
    for (let at = 1; at <= 50; at += 1) {
      table.set('last', at);
      await world.sleep(200);
    }
    assert.deepEqual(tables(slow), ['{"table":"news","all":[]}']);
    slow.waitingBytes = 0;
    await world.sleep(1_100);
    assert.deepEqual(tables(slow).slice(1), ['{"table":"news","all":[["last",50]]}']);
    for (let at = 0; at < 10; at += 1) {
      for (const link of [slow, deaf]) link.handlers?.message('{"beat":1}');
      await world.sleep(2_500);
    }
    assert.equal(slow.end, '');
    assert.equal(deaf.end, 'dropped');
    assert.equal(gateway.stats().counters['closed.unread'], 1);
  });
});

test('an agent that asks and does not read the answers is closed', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { enter } = await gatewayOf(world, { onRequest: () => 'x'.repeat(1_000) });
    const link = await enter('ann');
    link.handlers?.message('{"ask":1}');
    await world.sleep(1);
    assert.match(link.sent.at(-1)!, /^\{"answer":1,"body":"x+"\}$/);
    link.waitingBytes = 300_000;
    link.handlers?.message('{"ask":2}');
    assert.equal(link.end, '4529 ERR_AGENT_LIMIT');
  });
});

test('an agent that sends beats and reads nothing lets no more than a limit wait', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { gateway, enter } = await gatewayOf(world);
    const link = await enter('ann');
    const sent = link.sent.length;
    link.handlers?.message('{"beat":1}');
    assert.equal(link.sent.length, sent + 1);
    link.waitingBytes = 300_000;
    for (let beat = 0; beat < 100; beat += 1) {
      await world.sleep(1_000);
      link.handlers?.message('{"beat":1}');
    }
    gateway.setWeight(3);
    await world.sleep(1_000);
    assert.equal(link.sent.length, sent + 1);
    assert.equal(link.end, '');
    assert.equal(gateway.agents.get('ann')?.status, 'up');
  });
});

test('an agent whose beats stay out is asked for one before it is called down', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { gateway, enter } = await gatewayOf(world);
    const link = await enter('ann');
    for (let minute = 0; minute < 60; minute += 1) {
      await world.sleep(9_000);
      assert.equal(link.sent.pop(), '{"ask":1}');
      link.handlers?.message('{"beat":1}');
    }
    assert.equal(gateway.agents.get('ann')?.status, 'up');
    await world.sleep(17_000);
    assert.equal(gateway.agents.get('ann'), undefined);
    assert.equal(link.end, 'dropped');
  });
});
