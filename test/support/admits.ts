import type { World } from '../../src/simulator/index.ts';

/** Whether a process that has only these keys becomes a member. */
export async function admits(world: World, ...keys: string[]): Promise<boolean> {
  const seeds = world.nodes.map(({ host }) => host);
  const visitor = await world.spawn({
    join: false,
    config: { encryption: { keys, keyFile: null } },
  });
  await visitor.db.join(seeds).catch(() => undefined);
  const isMember = visitor.db.members().length > 1;
  await visitor.stop();
  return isMember;
}
