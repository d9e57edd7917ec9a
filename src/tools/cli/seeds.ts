import { every, namesSeeds, openEtcd, sourcesIn } from '../../coordination/discovery/index.ts';
import type { JoinTarget, Seeds, Seeker } from '../../cluster/index.ts';
import type { PortRange } from '../../memberlist/index.ts';
import { hasPort, parseJoinTarget } from '../../cluster/index.ts';
import { SEEDS_VARIABLE } from '../../memberlist/index.ts';
import { DEFAULT_PORTS, readPorts } from '../../networkdb/index.ts';
import type { Terminal } from '../../runtime/index.ts';
import { nodeEnvironment } from '../../runtime/node/index.ts';
import { EXIT, Failure } from './failure.ts';

const MAX_RANGE = 256;

/** A seed's host, the ports that are surely meant, and those to try if nobody answers there. */
export interface SeedPorts {
  readonly host: string;
  readonly ports: readonly number[];
  readonly laterPorts: readonly number[];
}

/** Reads `HOST`, `HOST:PORT` or `HOST:FROM-TO`. A host alone stands for the members' usual ports. @throws Failure */
export function seedPortsOf(target: JoinTarget): SeedPorts {
  const [, first = target, last] =
    (typeof target === 'string' && /^(.+:\d+)-(\d+)$/.exec(target)) || [];
  const usual = namesPort(first) ? DEFAULT_PORTS : usualPorts();
  try {
    const { host, port } = parseJoinTarget(first, usual.from);
    const ports = last === undefined ? [port] : range(port, Number(last));
    return { host, ports, laterPorts: namesPort(first) ? [] : range(port, usual.to).slice(1) };
  } catch {
    const forms = `HOST, HOST:PORT, [IPv6]:PORT, or HOST:FROM-TO for up to ${MAX_RANGE} ports`;
    throw new Failure(EXIT.usage, `${JSON.stringify(target)} is not an address: ${forms}`);
  }
}

/** False also for a target that is no address. */
function namesPort(target: JoinTarget): boolean {
  try {
    return hasPort(target);
  } catch {
    return false;
  }
}

/** The ports in `NETWORKDB_PORTS`, or else those that `joinCluster()` takes by default. @throws Failure */
function usualPorts(): PortRange {
  try {
    return readPorts() ?? DEFAULT_PORTS;
  } catch (error) {
    throw new Failure(EXIT.usage, (error as Error).message);
  }
}

function range(from: number, to: number): number[] {
  if (to < from || to - from >= MAX_RANGE || to > 65_535) throw new RangeError('not a range');
  return Array.from({ length: to - from + 1 }, (_, at) => from + at);
}

/**
 * The seeds in the environment. Each source is asked once, and one that fails only gives a warning.
 *
 * @throws Failure if the variable is invalid, or no source names a seed
 */
export async function seedsOf(terminal: Terminal): Promise<readonly JoinTarget[]> {
  if (!namesSeeds(nodeEnvironment(SEEDS_VARIABLE))) return ['127.0.0.1'];
  const seeker: Seeker = {
    ...{ name: 'networkdb', host: '127.0.0.1', port: usualPorts().from },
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
