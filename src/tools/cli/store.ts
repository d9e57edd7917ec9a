import { openEtcd, splitSeeds } from '../../coordination/discovery/index.ts';
import type { Terminal } from '../../runtime/index.ts';
import { nodeEnvironment } from '../../runtime/node/index.ts';
import { SEEDS_VARIABLE } from '../../memberlist/index.ts';

type Store = Awaited<ReturnType<typeof openEtcd>>['store'];

/** The given URLs of etcd, or else those among the seeds in the environment. */
export function etcdUrls(given: readonly string[]): readonly string[] {
  if (given.length > 0) return given.map((url) => url.replace(/^etcd:/i, ''));
  const seeds = splitSeeds(nodeEnvironment(SEEDS_VARIABLE) ?? '');
  return seeds.flatMap(({ text }) => /^etcd:(.+)$/i.exec(text)?.[1] ?? []);
}

/** Opens etcd for one job. */
export async function withStore<T>(
  urls: readonly string[],
  terminal: Terminal,
  job: (store: Store) => Promise<T>,
): Promise<T> {
  const { store } = await openEtcd(urls, (doubt) => terminal.tell(`warning: ${doubt}`));
  try {
    return await job(store);
  } finally {
    store.close();
  }
}
