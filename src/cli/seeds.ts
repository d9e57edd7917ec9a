import { every, openEtcd, sourcesIn } from '../discovery/index.ts';
import type { JoinTarget, Seeds, Seeker } from '../memberlist/index.ts';
import type { Terminal } from '../runtime/index.ts';
import { nodeEnvironment } from '../runtime/node/index.ts';
import { EXIT, Failure } from './failure.ts';

/** The environment variable that lists seeds, for members and for the CLI. */
export const SEEDS_VARIABLE = 'NETWORKDB_SEEDS';
export const DEFAULT_PORT = 7946;

/**
 * The seeds in the environment. Each source is asked once, and one that fails only gives a warning.
 *
 * @throws Failure if the variable is invalid, or no source names a seed
 */
export async function seedsOf(terminal: Terminal): Promise<readonly JoinTarget[]> {
  if (nodeEnvironment(SEEDS_VARIABLE) === null) return [`127.0.0.1:${DEFAULT_PORT}`];
  const seeker: Seeker = {
    ...{ name: 'networkdb', host: '127.0.0.1', port: DEFAULT_PORT },
    pause: () => Promise.resolve(),
    warn: (message) => terminal.tell(`warning: ${message}`),
  };
  const sources = await sourcesIn(SEEDS_VARIABLE, seeker, membersInEtcd).catch((error: unknown) => {
    throw new Failure(EXIT.usage, (error as Error).message);
  });
  const seeds = (await Promise.all(sources.map((source) => firstList(source, seeker)))).flat();
  if (seeds.length > 0) return seeds;
  throw new Failure(EXIT.noAnswer, `${SEEDS_VARIABLE} leads to no member; name one with --seed`);
}

/** Only reads. A member's own source would register the command as a node, and wait for etcd for ever. */
async function membersInEtcd(
  urls: readonly string[],
  onDoubt: (doubt: string) => void,
): Promise<Seeds> {
  const { store } = await openEtcd(urls, onDoubt);
  return every(1_000, async () => {
    const nodes = await store.nodes({ stale: true }).finally(() => store.close());
    const running = nodes.filter(({ role, status }) => role === 'member' && status === 'up');
    return running.map(({ address }) => address);
  });
}

async function firstList(source: Seeds, seeker: Seeker): Promise<readonly JoinTarget[]> {
  for await (const targets of source(seeker, new AbortController().signal)) return targets;
  return [];
}
