import type { Etcd } from '../../discovery/clients/etcd3.ts';
import { copyFolder, importEtcd3, readFolder } from '../../discovery/clients/etcd3.ts';
import type { Client, Place, Value } from './client.ts';
import { inTurn, parse } from './client.ts';

type Read<T> = (key: string) => T | undefined | Promise<T | undefined>;

/** Asks the server each time, with reads that need no round of consensus. */
export function openEtcd({ folder, port }: Place): Client {
  const [etcd, next] = [importEtcd3(folder)(port), inTurn()];
  const read = async (key: string): Promise<string | undefined> => {
    const { kvs } = await etcd.kv.range({ key: Buffer.from(key), serializable: true });
    return kvs[0]?.value.toString();
  };
  return clientOf(etcd, {
    setting: async (key) => parse(await read(key)),
    cached: read,
    pick: async () => parse(next((await readFolder(etcd, 'orders')).kvs)?.value.toString()),
  });
}

/** Reads from maps that watches keep up to date. */
export async function openEtcdWithCopy({ folder, port }: Place): Promise<Client> {
  const [etcd, next] = [importEtcd3(folder)(port), inTurn()];
  let backends: readonly (Value | undefined)[] = [];
  await copyFolder(etcd, 'orders', parse, (copy) => (backends = [...copy.values()]));
  const settings = await copyFolder(etcd, 'settings', parse);
  const cache = await copyFolder(etcd, 'cache', String);
  return clientOf(etcd, {
    setting: (key) => settings.get(key),
    cached: (key) => cache.get(key),
    pick: () => next(backends),
  });
}

function clientOf(
  etcd: Etcd,
  reads: { setting: Read<Value>; cached: Read<string>; pick: Client['pick'] },
): Client {
  const put = (key: string, text: string): Promise<unknown> => etcd.put(key).value(text).exec();
  return {
    getSetting: (key) => reads.setting(`settings/${key}`),
    setSetting: (key, value) => put(`settings/${key}`, JSON.stringify(value)),
    register: (address) => put(`orders/${address.port}`, JSON.stringify(address)),
    pick: reads.pick,
    store: {
      get: (key) => reads.cached(`cache/${key}`),
      set: (key, text) => put(`cache/${key}`, text),
    },
  };
}
