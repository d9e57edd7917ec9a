import type { Network } from '../../src/index.ts';
import type { World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';

/** Simulates two members of one network. */
export async function withPair(
  run: (a: Network, b: Network, world: World) => Promise<void>,
): Promise<void> {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [a, b] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    await world.sleep(1_000);
    await run(a!, b!, world);
  });
}

export const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);

/** Counts the calls of `add`, in all and in the busiest turn of a member's event loop. */
export function countCalls({ node }: Network) {
  let inTurn = 0;
  const calls = {
    total: 0,
    mostInOneTurn: 0,
    add: <T>(result: T): T => {
      if (inTurn === 0) node.clock.schedule(0, () => (inTurn = 0));
      calls.total += 1;
      calls.mostInOneTurn = Math.max(calls.mostInOneTurn, (inTurn += 1));
      return result;
    },
  };
  return calls;
}
