import type * as RegistryEntry from '../../../src/add-ons/registry/index.ts';
import type * as KeyvEntry from '../../../src/drivers/keyv/index.ts';
import type * as MainEntry from '../../../src/index.ts';
import { importEntry } from '../../../testkit/entry-points.ts';
import type { Client, Place, Value } from './client.ts';
import { HOST } from './client.ts';

/** Opens this checkout or a release. */
export async function openOurs({ folder, port }: Place): Promise<Client> {
  const load = (path: string): Promise<unknown> => importEntry(folder, path);
  const { NetworkDB, json } = (await load('index.js')) as typeof MainEntry;
  const { NetworkStore } = (await load('drivers/keyv/index.js')) as typeof KeyvEntry;
  const encryption = { keys: ['ab'.repeat(32)] };
  const db = await NetworkDB.create({ bindAddress: HOST, bindPort: 0, encryption });
  await db.join(port === 0 ? [] : [`${HOST}:${port}`]);
  const network = await db.joinNetwork('shop');
  const settings = network.table('settings', json<Value>(), { lifetime: 'network', cache: true });
  let backends: { pick(): Value | undefined };
  return {
    port: db.localMember.port,
    getSetting: (key) => settings.get(key),
    setSetting: (key, value) => settings.set(key, value),
    async register(address) {
      const { registry } = (await load('add-ons/registry/index.js')) as typeof RegistryEntry;
      const orders = registry(network, 'orders', json<Value>());
      orders.register(address);
      backends = orders;
    },
    pick: () => backends.pick(),
    store: new NetworkStore(network),
  };
}
