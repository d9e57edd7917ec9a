import type * as RegistryEntry from '../../../src/add-ons/registry/index.ts';
import type * as MainEntry from '../../../src/index.ts';
import { importEntry } from '../../../testkit/entry-points.ts';
import { BACKEND_HOST, GATEWAY_HOSTS } from '../addresses.ts';
import type { OurSettings } from '../sides.ts';
import type { Client, Connect, Instance, Place } from './client.ts';
import { SERVICE } from './client.ts';
import { sendToPicked } from './http.ts';

export type Library = Pick<typeof MainEntry, 'joinCluster' | 'json'> &
  Pick<typeof RegistryEntry, 'registry'>;

type Package = typeof MainEntry & typeof RegistryEntry;

export interface OurClient extends Client {
  register(instance: Pick<Instance, 'port' | 'check'>): void;
  /** The port of the next backend. */
  readonly pick: () => number | undefined;
}

export const KEY = 'ab'.repeat(32);

/** @param folder - has our built package, or the sources */
export async function importLibrary(folder: string): Promise<Package> {
  const load = (path: string): Promise<unknown> => importEntry(folder, path);
  const entries = await Promise.all([load('index.js'), load('add-ons/registry/index.js')]);
  return Object.assign({}, ...entries) as Package;
}

export async function importOurs(settings: OurSettings, place: Place): Promise<Connect> {
  const library = await importLibrary(place.folder);
  // A `bindPort` would hide what it costs to look for members on the default ports.
  return () => joinOurs(library, settings, { bindAddress: place.host, seeds: GATEWAY_HOSTS });
}

/** Joins as the manual shows it, in a real or a simulated process. */
export async function joinOurs(
  { joinCluster, json, registry }: Library,
  { probeMs, fetchOptions }: OurSettings,
  options: MainEntry.JoinClusterOptions,
): Promise<OurClient> {
  const { db, network } = await joinCluster('shop', {
    ...options,
    encryption: { keys: [KEY] },
    ...(probeMs === undefined ? {} : { probe: { intervalMs: probeMs } }),
  });
  const orders = registry(network, SERVICE, json<{ port: number; url: string }>());
  const pick = (): number | undefined => orders.pick()?.port;
  return {
    pick,
    register: ({ port, check }) =>
      orders.register({ port, url: `http://${BACKEND_HOST}:${port}` }, { check }),
    stop: (close) => db.stop(close),
    follow(onList) {
      orders.subscribe((list) => onList(list.map(({ port }) => port)));
      if (fetchOptions === undefined) return sendToPicked(pick);
      return async (body, signal) => {
        const method = body === null ? 'GET' : 'POST';
        const response = await orders.fetch('/', { ...fetchOptions, method, body, signal });
        await response.text();
        return response.ok;
      };
    },
  };
}
