// Members send on a channel under partitions, pauses, crashes and restarts. A receiver must get each
// sender's messages in order and at most once. After a gap both must get a loss event.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import type { Talker } from '../../support/channels.ts';
import { talker, talkers } from '../../support/channels.ts';
import { slow, smallOr } from '../../support/slow.ts';

const NODES = 4;
const SEND_EVERY_MS = smallOr(250, 40);
const CHAOS_MS = 40_000;
const SEEDS = smallOr(1, 3);

/** One process and its send count. Messages are `life number`. */
interface Life extends Talker {
  readonly name: string;
  readonly life: string;
  sent: number;
  isRunning: boolean;
}

class Chat {
  readonly world: World;
  readonly lives: Life[] = [];
  isSending = true;

  constructor(world: World) {
    this.world = world;
  }

  begin(base: Talker): Life {
    const { node } = base;
    const life: Life = {
      ...{ ...base, name: node.name, life: `${node.name}#${this.lives.length}`, sent: 0 },
      isRunning: true,
    };
    this.lives.push(life);
    void this.#talk(life);
    return life;
  }

  async #talk(life: Life): Promise<void> {
    while (this.isSending && life.isRunning) {
      const message = `${life.life} ${life.sent}`;
      await life.channel.publish(message).catch((error: unknown) => {
        if (life.isRunning) assert.equal((error as { code?: string }).code, 'ERR_SESSION_LOST');
      });
      life.sent += 1;
      await this.world.sleep(SEND_EVERY_MS);
    }
  }

  /** Returns the message numbers that `to` received from `from`. */
  heard(from: Life, to: Life): number[] {
    const head = `${from.name}: ${from.life} `;
    return to.heard.filter((l) => l.startsWith(head)).map((l) => Number(l.slice(head.length)));
  }
}

async function disturb(chat: Chat): Promise<void> {
  const { world } = chat;
  const until = world.now + CHAOS_MS;
  const pick = (): SimNode => world.nodes[world.random.uint32() % world.nodes.length]!;
  while (world.now < until) {
    await world.sleep(500 + (world.random.uint32() % 6_000));
    const node = pick();
    const others = world.nodes.filter((each) => each !== node);
    switch (world.random.uint32() % 4) {
      case 0:
        world.partition([[node], others]);
        await world.sleep(500 + (world.random.uint32() % 15_000));
        world.heal();
        break;
      case 1:
        node.pause(500 + (world.random.uint32() % 15_000));
        break;
      case 2:
        world.cut(node, others[0]!, 'oneWay', 'streams');
        await world.sleep(world.random.uint32() % 8_000);
        world.heal();
        break;
      case 3: {
        chat.lives.findLast((life) => life.node === node)!.isRunning = false;
        chat.begin(await talker(await world.restart(node)));
      }
    }
  }
}

for (let seed = 1; seed <= SEEDS; seed += 1) {
  const declare = seed === 1 ? test : slow;
  void declare(
    `seed ${seed}: messages arrive in order, at most once, and losses are reported`,
    async () => {
      await simulate({ seed, nodes: NODES }, async (world) => {
        const chat = new Chat(world);
        for (const base of await talkers(world)) chat.begin(base);
        await disturb(chat);
        await world.until(() => world.hasOneView());
        await world.sleep(20_000);
        const calmFrom = new Map(chat.lives.map((life) => [life, life.sent]));
        await world.sleep(5_000);
        chat.isSending = false;
        await world.sleep(5_000);
        let compared = 0;
        let incomplete = 0;
        for (const from of chat.lives) {
          for (const to of chat.lives) {
            if (from.name === to.name) continue;
            const numbers = chat.heard(from, to);
            assert.deepEqual(
              numbers,
              [...new Set(numbers)].sort((a, b) => a - b),
              `${from.life} ${to.life}`,
            );
            if (!from.isRunning || !to.isRunning) continue;
            compared += 1;
            const since = calmFrom.get(from)!;
            const calm = numbers.filter((number) => number >= since);
            assert.equal(
              calm.length,
              from.sent - since,
              `${from.life} to ${to.life} after the faults ended`,
            );
            const first = numbers[0]!;
            const isWhole = numbers.length === from.sent - first;
            if (isWhole) continue;
            incomplete += 1;
            const isTold = to.lost.some((loss) => loss.from === from.name);
            assert.ok(isTold, `${to.life} was not told that messages of ${from.life} are missing`);
            const knows = from.lost.some((loss) => loss.to === to.name);
            assert.ok(knows, `${from.life} was not told that ${to.life} missed messages`);
          }
        }
        assert.equal(compared, NODES * (NODES - 1));
        assert.ok(incomplete > 0, 'the faults should lose some messages');
      });
    },
  );
}
