// How many hits one client passes on busy members, beside limiters that hold nothing because they do not know the limit.
import assert from 'node:assert/strict';

import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { rateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';
import { ENDLESS, keepBusy, LIMIT, networksOf } from './busy.ts';

/** Picks the member that gets a client's nth hit. */
type Route = (hit: number, members: number) => number;

const spreadFor =
  (hits: number): Route =>
  (hit, members) =>
    hit < hits ? hit % members : 0;
const ROUTES = {
  even: spreadFor(Infinity),
  movesEarly: spreadFor(4),
  moves: spreadFor(20),
  hops: (hit, members) => Math.floor(hit / 30) % members,
} satisfies Record<string, Route>;

type Passed = Record<keyof typeof ROUTES, { held: number; prompt: number }>;

/** Plays four bursts on each route, at random moments. @returns the most that one of them passed */
async function mostPassed(
  seed: number,
  nodes: number,
  rate: number,
  cost: number,
): Promise<Passed> {
  const random = new SeededRandom(seed);
  const { value } = await simulate({ seed, nodes }, async (world) => {
    const members = (await networksOf(world)).map((network) => {
      const held = rateLimiter(network, ENDLESS);
      const prompt = rateLimiter(network, { ...ENDLESS, name: 'prompt' });
      return {
        held: (key: string) => held.consume(key, LIMIT * cost, cost).isAllowed,
        prompt: (key: string) => prompt.hit(key, cost) <= LIMIT * cost,
      };
    });
    await world.sleep(1_100);
    await keepBusy(
      world,
      members.flatMap(({ held, prompt }) => [held, prompt]),
    );
    const burst = async (key: string, route: Route, afterMs: number) => {
      await world.sleep(afterMs);
      const passed = { held: 0, prompt: 0 };
      for (let hit = 0; hit < 2 * LIMIT; hit += 1) {
        for (const side of ['held', 'prompt'] as const)
          if (members[route(hit, nodes)]![side](key)) passed[side] += 1;
        await world.sleep(1_000 / rate);
      }
      return passed;
    };
    const most: Record<string, { held: number; prompt: number }> = {};
    for (const [name, route] of Object.entries(ROUTES)) {
      const found = (most[name] = { held: 0, prompt: 0 });
      for (let count = 0; count < 4; count += 1) {
        const { held, prompt } = await burst(
          `${name}${count}`,
          route,
          randomBelow(random, 1_000) / 10,
        );
        [found.held, found.prompt] = [Math.max(found.held, held), Math.max(found.prompt, prompt)];
      }
    }
    return most as Passed;
  });
  return value;
}

for (const [nodes, rate, cost] of [
  [2, 2_000, 1],
  [4, 2_000, 1],
  [4, 10_000, 7],
  [8, 5_000, 1],
] as const) {
  slow(
    `on ${nodes} busy members, no client at ${rate} hits a second passes more than an even burst does without holding`,
    async () => {
      for (const seed of seedsUpTo(1)) {
        const passed = await mostPassed(seed, nodes, rate, cost);
        const text = JSON.stringify(passed);
        // A client that hops fast can beat an even burst even if nothing is held.
        for (const { held, prompt } of Object.values(passed))
          assert.ok(held >= LIMIT && held <= Math.max(prompt, passed.even.prompt), text);
        if (rate <= 2_000)
          assert.deepEqual([passed.moves.held, passed.movesEarly.held], [LIMIT, LIMIT], text);
      }
    },
  );
}
