import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { test } from 'node:test';

import { Server } from 'socket.io';

import { GossipError } from '../../../src/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { createAdapter } from '../../../src/drivers/socket.io/index.ts';
import { slow } from '../../support/slow.ts';

/* Servers are killed, frozen, closed or cut off in virtual time. Each has one socket, named after its node. */

async function serve(node: SimNode): Promise<Server> {
  const io = new Server(createServer(), {
    adapter: createAdapter(await node.db.joinNetwork('chat')),
  });
  const { name: id } = node;
  const namespace = io.of('/');
  const client = { writeToEngine: () => undefined };
  const socket = { id, client, handshake: {}, rooms: [id], data: {}, _onclose: () => undefined };
  namespace.sockets.set(id, socket as never);
  void namespace.adapter.addAll(id, new Set([id]));
  io.on('who', (reply: (name: string) => void) => {
    reply(id);
  });
  return io;
}

async function serveAll(world: World): Promise<[Server, Server]> {
  const servers = await Promise.all(world.nodes.map(serve));
  await world.sleep(1_000);
  return servers as [Server, Server];
}

const idsOf = async (io: Server): Promise<string[]> =>
  (await io.fetchSockets()).map(({ id }) => id).sort();

/** Fetches sockets every 100 ms. @returns the distinct answers in order, and the longest latency */
async function askOften(world: World, io: Server, durationMs: number): Promise<[string[], number]> {
  const asked: Promise<string>[] = [];
  let longestMs = 0;
  const end = world.now + durationMs;
  while (world.now < end) {
    const from = world.now;
    const ids = idsOf(io).then((found) => {
      longestMs = Math.max(longestMs, world.now - from);
      return found.join(' ');
    });
    ids.catch(() => undefined);
    asked.push(ids);
    await world.sleep(100);
  }
  return [[...new Set(await Promise.all(asked))], longestMs];
}

slow(
  'no request fails when a server is killed, and none waits for it once that is known',
  async () => {
    await simulate({ seed: 1, nodes: 3 }, async (world) => {
      const [io] = await serveAll(world);
      const asked = askOften(world, io, 10_000);
      await world.sleep(1_050);
      world.node('n2').crash();
      const names = io.serverSideEmitWithAck('who');
      const replies = io.timeout(60_000).to('nobody').emitWithAck('question');
      assert.deepEqual([await names, await replies], [['n3'], []]);
      const [answers, longestMs] = await asked;
      assert.deepEqual(answers, ['n1 n2 n3', 'n1 n3']);
      assert.ok(longestMs < 5_000, `${longestMs}`);
      assert.equal(await io.of('/').adapter.serverCount(), 2);
    });
  },
);

slow('no request fails while a server is frozen, and it counts again afterwards', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const [io] = await serveAll(world);
    const asked = askOften(world, io, 20_000);
    world.node('n2').pause(15_000);
    const [answers] = await asked;
    assert.deepEqual(answers, ['n1 n3', 'n1 n2 n3']);
  });
});

slow('a live server that does not answer causes an error that names it', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const [first, second] = await serveAll(world);
    second.on('question', () => undefined);
    first.serverSideEmit('question', (error: Error, replies: unknown) => {
      assert.ok(error instanceof GossipError);
      assert.equal(error.message, 'timeout reached: only 0 responses received out of 2');
      assert.deepEqual([error.code, replies], ['ERR_TIMEOUT', []]);
      missing = error.fields['missing'];
    });
    let missing: unknown;
    await world.sleep(5_010);
    assert.deepEqual(missing, ['n2', 'n3']);
  });
});

slow('a server that closes, or restarts under its name, is not waited for', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const [first, second] = await serveAll(world);
    const closing = second.close();
    assert.deepEqual(await idsOf(first), ['n1', 'n3']);
    await closing;
    world.node('n3').crash();
    const found = idsOf(first);
    const again = await world.spawn({ name: 'n3' });
    assert.deepEqual(await found, ['n1']);
    await serve(again);
    await world.sleep(1_000);
    assert.deepEqual(await idsOf(first), ['n1', 'n3']);
  });
});

test('a server whose node is closed serves its own clients', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [first] = await serveAll(world);
    world.node('n2').pause(10_000);
    const refused = assert.rejects(idsOf(first), { code: 'ERR_CLOSED' });
    await world.node('n1').stop();
    await refused;
    first.emit('news');
    first.serverSideEmit('news');
    assert.deepEqual(await idsOf(first), ['n1']);
    await first.close();
  });
});

test('a node allows one open server per name', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const [node] = world.nodes as [SimNode];
    const network = await node.db.joinNetwork('chat');
    const start = (name?: string): Server =>
      new Server(createServer(), { adapter: createAdapter(network, { name }) });
    const io = start();
    io.of('/more');
    assert.throws(() => start(), { code: 'ERR_ARGUMENT_INVALID', message: /a different name/ });
    await start('other').close();
    await io.close();
    await start().close();
  });
});

test('invalid and unsupported options are rejected', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const [node] = world.nodes as [SimNode];
    const network = await node.db.joinNetwork('chat');
    assert.throws(() => createAdapter(network, { key: 'x' } as never), {
      code: 'ERR_ARGUMENT_INVALID',
    });
    assert.throws(() => createAdapter(network, { name: '' }), { code: 'ERR_NAME_INVALID' });
    const adapter = createAdapter(network);
    const recovering = { adapter, connectionStateRecovery: {} };
    assert.throws(() => new Server(createServer(), recovering), { code: 'ERR_CONFIG_INVALID' });
    network.leave();
    assert.throws(() => new Server(createServer(), { adapter }), {
      code: 'ERR_NETWORK_NOT_JOINED',
    });
  });
});

test('an oversized message causes a warning', async () => {
  const config = { limits: { maxStreamMessageBytes: 1_048_576 } };
  await simulate({ seed: 1, nodes: 2, config }, async (world) => {
    const [first] = await serveAll(world);
    const warnings: string[] = [];
    world.node('n1').db.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
    first.emit('news', Buffer.alloc(1_048_576));
    await world.sleep(10);
    assert.match(
      warnings.join(),
      /^WARN_LIMIT socket\.io: a message of \d+ bytes exceeds the limit of 1048576$/,
    );
  });
});
