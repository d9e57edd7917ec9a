import type { Network } from '../../src/index.ts';
import type { World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';

/** Simulates the members `n1`, `n2` and `n3`, which know each other on the network `n`. */
export async function withThree(
  run: (networks: [Network, Network, Network], world: World) => Promise<void>,
): Promise<void> {
  await simulate({ seed: 1, nodes: 3, network: { latencyMs: 1, jitterMs: 0 } }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    for (const { db } of world.nodes) db.on('warning', () => undefined);
    await world.sleep(2_000);
    await run(networks as never, world);
  });
}
