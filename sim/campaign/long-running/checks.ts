import type { OldCluster, Replica } from './cluster.ts';
import { BrokenPromise } from '../run/episodic.ts';

/*
 * The promises about members, beside those of the ledger:
 *
 *   known    on a healthy network, a member's peers() follows members() within a probe interval
 *   agreed   after each episode, all members are each other's peers and hold the same entries
 */

export const POLL_MS = 250;
const PROBE_INTERVAL_MS = 1_000;
/** Ample for the periodic attempts to reach failed members, and the longest pause between two comparisons. */
const AGREE_MS = 180_000;

/** Watches how long each member lists another without knowing that it is on the network. */
export class PeersCheck {
  readonly #cluster: OldCluster;
  /** By pair of members, since when. */
  #unknown = new Map<string, number>();

  constructor(cluster: OldCluster) {
    this.#cluster = cluster;
  }

  /** Call this every {@link POLL_MS}. @throws BrokenPromise */
  poll(): void {
    const { awake, isHealthy, world } = this.#cluster;
    const before = this.#unknown;
    this.#unknown = new Map();
    for (const { node, network } of isHealthy ? awake : []) {
      const peers = [...network.peers()];
      for (const { name, db } of awake.map((other) => other.node)) {
        const listed = node.db.member(name);
        if (listed?.state !== 'alive' || peers.includes(name) || db === node.db) continue;
        const pair = `${node.name} lists ${name}`;
        const since = before.get(pair) ?? world.now;
        this.#unknown.set(pair, since);
        if (world.now - since <= PROBE_INTERVAL_MS) continue;
        throw new BrokenPromise(
          'known',
          `${pair} as a member, but not as a peer, for over a second`,
        );
      }
    }
  }
}

/** Waits until all members agree. @returns the keys that they hold @throws BrokenPromise */
export async function agree({ replicas, world }: OldCluster): Promise<readonly string[]> {
  const names = replicas.map(({ node }) => node.name).sort();
  const viewOf = ({ network, settings, sessions }: Replica): string => {
    const entries = [settings, sessions].flatMap((table) => [...table.entries()]);
    const peers = [...network.peers()];
    return `${peers.sort().join()}: ${entries.map(({ key, value }) => `${key}=${value}`).join()}`;
  };
  const startedAt = world.now;
  for (let last = ''; ;) {
    const views = replicas.map(viewOf);
    const [first = ''] = views;
    const isOne = first.startsWith(`${names.join()}:`) && views.every((view) => view === first);
    // A deleted entry may spread for a moment before its delete is repeated, so the view must last.
    if (isOne && first === last) break;
    last = isOne ? first : '';
    if (world.now - startedAt > AGREE_MS)
      throw new BrokenPromise('agreed', `${names.join()} still differ:\n  ${views.join('\n  ')}`);
    await world.sleep(2_000);
  }
  const [{ settings, sessions }] = replicas as [Replica];
  return [...settings.keys(), ...sessions.keys()];
}
