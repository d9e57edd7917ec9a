import type { Inspector } from '../../src/networkdb/node/inspector.ts';
import { setInspector } from '../../src/networkdb/node/inspector.ts';
import type { SimNode, World } from '../../src/simulator/index.ts';
import { loadRelease } from '../../testkit/released.ts';

/** Starts a process with the real code of 0.2 in a world without checks, and joins it to the running nodes. */
export type SpawnReleased = (world: World, name?: string) => Promise<SimNode>;

/** Call this before `simulate()`, because loading takes real time. */
export async function releasedSpawner(): Promise<SpawnReleased> {
  const { NetworkDB } = await loadRelease('0.2');
  return async (world, name) => {
    world.createDb = async (options) => {
      world.createDb = undefined;
      const db = await NetworkDB.create(options);
      // In 0.2, the node itself has the inspector's methods.
      const hooks = db as unknown as Partial<Omit<Inspector, 'isOpen'>> & {
        readonly isOpen: boolean;
      };
      const get = (_: object, key: keyof Inspector): unknown =>
        key === 'isOpen' ? () => hooks.isOpen : hooks[key]?.bind(hooks);
      setInspector(db, new Proxy({}, { get }) as Inspector);
      return db;
    };
    return world.spawn({ ...(name === undefined ? {} : { name }), join: world.nodes });
  };
}
