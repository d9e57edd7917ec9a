import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import type * as RegistryEntry from '../../../src/add-ons/registry/index.ts';
import type * as MainEntry from '../../../src/index.ts';
import type { OurSettings } from '../sides.ts';
import type { Client, Connect, Place } from './client.ts';
import { HOST, SERVICE } from './client.ts';

type Library = Pick<typeof MainEntry, 'joinCluster' | 'json'> &
  Pick<typeof RegistryEntry, 'registry'>;

const KEY = 'ab'.repeat(32);

export async function importOurs(settings: OurSettings, place: Place): Promise<Connect> {
  const load = (path: string): Promise<unknown> =>
    import(pathToFileURL(join(place.folder, path)).href);
  const entries = await Promise.all([load('index.js'), load('add-ons/registry/index.js')]);
  const library = Object.assign({}, ...entries) as Library;
  const { memberPort: bindPort, seeds } = place;
  return () => joinOurs(library, settings, { bindAddress: HOST, bindPort, seeds });
}

/** Joins as the manual shows it, in a real or a simulated process. */
export async function joinOurs(
  { joinCluster, json, registry }: Library,
  { probeMs }: OurSettings,
  options: MainEntry.JoinClusterOptions,
): Promise<Client> {
  const { db, network } = await joinCluster('shop', {
    ...options,
    encryption: { keys: [KEY] },
    ...(probeMs === undefined ? {} : { probe: { intervalMs: probeMs } }),
  });
  const orders = registry(network, SERVICE, json<{ port: number }>());
  return {
    register: (port, check) => orders.register({ port }, { check }),
    stop: (close) => db.stop(close),
    follow(onList) {
      orders.subscribe((list) => onList(list.map(({ port }) => port)));
      return () => orders.pick()?.port;
    },
  };
}
