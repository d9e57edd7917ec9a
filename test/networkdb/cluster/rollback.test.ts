// A rolling deploy from the last release and back again, under fixed names, while members write, leave and join again.
import assert from 'node:assert/strict';

import type { Network } from '../../../src/index.ts';
import { NetworkDB, utf8 } from '../../../src/index.ts';
import { SeededRandom } from '../../../src/runtime/index.ts';
import type { SimProcess, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { loadRelease, LAST_RELEASE } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { seedsUpTo, slow } from '../../support/slow.ts';

const NAMES = ['a', 'b', 'c'];

interface Replica {
  readonly process: SimProcess;
  readonly db: NetworkDB;
  network: Network;
}

const settingsOf = ({ network }: Replica) =>
  network.table('settings', utf8(), { lifetime: 'network' });
const instancesOf = ({ network }: Replica) => network.table('instances', utf8());

async function deployAndRollBack(world: World, seed: number, Old: typeof NetworkDB): Promise<void> {
  const random = new SeededRandom(seed);
  const below = (limit: number): number => random.uint32() % limit;
  const replicas = new Map<string, Replica>();
  const [settings, instances] = [new Map<string, string>(), new Map<string, string>()];
  let step = 0;
  const publish = async (name: string, replica: Replica): Promise<void> => {
    await replica.network.ready({ timeoutMs: 30_000 });
    assert.deepEqual(new Map(settingsOf(replica)), settings, `${name} at step ${step}`);
    step += 1;
    instancesOf(replica).set(`${name}-${step}`, 'up');
    instances.set(name, `${name}-${step}`);
    settingsOf(replica).set(`key-${step}`, name);
    settings.set(`key-${step}`, name);
    if (settings.delete(`key-${step - 3}`)) settingsOf(replica).delete(`key-${step - 3}`);
    settingsOf(replica).set(`kept-${step}`, name);
    settings.set(`kept-${step}`, name);
    await replica.network.flush();
  };
  for (const Release of [Old, NetworkDB, Old]) {
    for (const name of NAMES) {
      const former = replicas.get(name);
      replicas.delete(name);
      if (below(3) === 0) former?.process.crash();
      else await former?.db.stop();
      const process = await new Promise<SimProcess>((it) => world.start(`${name} ${step}`, it));
      process.setDateOffset(below(2) * -20_000);
      const { host: bindAddress, runtime } = process;
      const db = await Release.create({ nodeName: name, bindAddress, runtime });
      db.on('warning', () => undefined);
      if (replicas.size > 0) await db.join([...replicas.values()].map((it) => it.process.host));
      const replica = { process, db, network: await db.joinNetwork('prod') };
      replicas.set(name, replica);
      await publish(name, replica);
      if (replicas.size === 1 || below(2) === 0) continue;
      replica.network.leave();
      replica.network = await db.joinNetwork('prod');
      await publish(name, replica);
    }
    await world.sleep(5_000);
    for (const replica of replicas.values()) {
      assert.deepEqual(new Map(settingsOf(replica)), settings);
      assert.deepEqual([...instancesOf(replica).keys()], [...instances.values()].sort());
    }
  }
}

slow(
  'a deploy and its rollback keep the settings, and leave no old entries',
  needs(LAST_RELEASE),
  async () => {
    const { NetworkDB: Old } = await loadRelease(LAST_RELEASE);
    for (const seed of seedsUpTo(10)) {
      const network = { latencyMs: 5, reorderRate: 0.2, reorderMs: 50 };
      await simulate({ seed, network }, (world) => deployAndRollBack(world, seed, Old));
    }
  },
);
