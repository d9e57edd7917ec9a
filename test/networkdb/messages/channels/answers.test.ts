import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Channel, Network } from '../../../../src/index.ts';
import { bytes } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { firstAndLast, slow } from '../../../support/slow.ts';

const JOBS = 600;
const [JOB, ANSWER] = [1, 2];

function message(kind: number, sizeBytes = 20_000): Uint8Array {
  return new Uint8Array(sizeBytes).fill(kind, 0, 1);
}

type Answer = (channel: Channel<Uint8Array>, from: string, world: World) => Promise<void>;

const WAYS: Record<string, { readonly answer: Answer; readonly count: number }> = {
  'with send()': { count: 1, answer: (channel, from) => channel.send(from, message(ANSWER, 1)) },
  'with publish(), at equal size': {
    count: 1,
    answer: (channel) => channel.publish(message(ANSWER)),
  },
  'after other work': {
    count: 1,
    answer: async (channel, from, world) => {
      await world.sleep(1);
      await channel.send(from, message(ANSWER));
    },
  },
  'twenty times': {
    count: 20,
    answer: async (channel, from) => {
      for (let left = 20; left > 0; left -= 1) await channel.send(from, message(ANSWER, 1));
    },
  },
};

async function joined(world: World): Promise<Network[]> {
  const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
  await world.sleep(1_000);
  return networks;
}

function queuedBytes(world: World): number {
  const links = world.nodes.flatMap(({ db }) => Object.values(db.stats().tables.links));
  return Math.max(0, ...links.flatMap(({ lanes }) => lanes.map((lane) => lane.queuedBytes)));
}

for (const [way, { answer, count }] of firstAndLast(Object.entries(WAYS))) {
  slow(
    `two members that flood each other and answer in their watches ${way} get all answers`,
    async () => {
      await simulate({ seed: 1, nodes: 2 }, async (world) => {
        let [answers, mostBytes] = [0, 0];
        const play = async (network: Network): Promise<void> => {
          const channel = network.channel('jobs');
          void (async () => {
            for await (const { from, message: body } of channel.watch()) {
              if (body[0] === ANSWER) answers += 1;
              else await answer(channel, from, world);
            }
          })().catch(() => undefined);
          for (let sent = 0; sent < JOBS; sent += 1) {
            await channel.publish(message(JOB));
            if (sent % 50 === 0) mostBytes = Math.max(mostBytes, queuedBytes(world));
          }
        };
        await Promise.all((await joined(world)).map(play));
        await world.until(() => answers === 2 * JOBS * count, { withinMs: 9_000 });
        assert.ok(mostBytes < 8_000_000, `the publishers ran ${mostBytes} bytes ahead`);
      });
    },
  );
}

// @shows messages-12
test('three members in a ring that answer on another channel do not block each other', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    let answers = 0;
    const play = async (network: Network, at: number): Promise<void> => {
      // Each member reads its own channel, and writes to that of the next.
      const next = network.channel(`ring${(at + 1) % 3}`, bytes, { route: 'watchers' });
      const watch = network.channel(`ring${at}`).watch();
      void (async () => {
        for await (const { message: body } of watch) {
          if (body[0] === ANSWER) answers += 1;
          else await next.publish(message(ANSWER, 1));
        }
      })().catch(() => undefined);
      await next.publish(message(ANSWER, 1));
      await world.sleep(500);
      for (let sent = 0; sent < JOBS; sent += 1) await next.publish(message(JOB));
    };
    await Promise.all((await joined(world)).map(play));
    await world.until(() => answers === 3 * (JOBS + 1), { withinMs: 9_000 });
  });
});

test('a reader that publishes to its own full watch goes on', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const channel = (await joined(world))[0]!.channel('jobs');
    const watch = channel.watch({ local: true });
    for (let sent = 0; sent < 100; sent += 1) void channel.publish(message(JOB));
    let answers = 0;
    for await (const { message: body } of watch) {
      if (body[0] === JOB) await channel.publish(message(ANSWER));
      else if ((answers += 1) === 100) break;
    }
    assert.equal(answers, 100);
  });
});

slow('two publishers still wait for readers that are merely slow', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    let mostBytes = 0;
    const play = async (network: Network): Promise<void> => {
      const channel = network.channel('jobs');
      const watch = channel.watch();
      void (async () => {
        while ((await watch.next()).done !== true) await world.sleep(30);
      })().catch(() => undefined);
      for (let sent = 0; sent < JOBS; sent += 1) {
        await channel.publish(message(JOB));
        if (sent % 10 === 0) mostBytes = Math.max(mostBytes, queuedBytes(world));
      }
      await watch.return();
    };
    await Promise.all((await joined(world)).map(play));
    assert.ok(mostBytes < 5_000_000, `${mostBytes} bytes`);
  });
});
