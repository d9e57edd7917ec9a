import { metrics } from '../../../src/tools/diagnostics/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { BrokenPromise } from '../run/episodic.ts';
import { askStatus } from '../run/operator-steps.ts';
import type { Settings } from '../run/settings.ts';

/*
 * The replicas of a turnover, and the promises about what their operator is told:
 *
 *   quiet      with all replicas running, `status` says OK and no member gives the alert on failed members a reason
 *   reported   with a replica missing, `status` names a failure, and so does the alert
 */

const KEYS = [new Uint8Array(32).fill(7)];

/** Starts and ends replicas, each under a new name. */
export class Crew {
  readonly world: World;
  readonly settings: Settings;
  /** Oldest first. */
  readonly replicas: SimNode[] = [];
  readonly counts: Record<string, number> = {};
  /** How many replicas should run. */
  size: number;
  /** When the last graceful deploy ended. */
  deployedAt = -Infinity;
  /** How long the latest lost replica went without a replacement. */
  vacantMs = 0;
  #started = 0;

  constructor(world: World, settings: Settings) {
    this.world = world;
    this.settings = settings;
    this.size = settings.nodes;
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  /** Starts a replica, and waits until it is on the network. @param host - that of an ended one, or else a new one */
  async start(host?: string): Promise<void> {
    const { label, profile, wire } = this.settings;
    this.#started += 1;
    const node = await this.world.spawn({
      name: `n${this.#started}`,
      host: host ?? `10.6.0.${this.#started}`,
      join: this.replicas.length > 0 && [...this.replicas],
      config: { label, profile, wire, encryption: { keys: KEYS } },
    });
    this.replicas.push(node);
    await node.db.joinNetwork('prod');
  }

  /** @param how - a machine that vanishes refuses no connection, so its failure takes longer to detect */
  async end(node: SimNode, how: 'stop' | 'kill' | 'vanish'): Promise<void> {
    this.replicas.splice(this.replicas.indexOf(node), 1);
    if (how === 'stop') return node.stop();
    if (how === 'vanish') this.world.network.dropDial = (_from, to) => to.host === node.host;
    node.crash();
  }

  /** Waits until the failures are detected, and asks for the status and the metrics. @throws BrokenPromise */
  async check(): Promise<void> {
    const { replicas, settings, world } = this;
    const isSettled = ({ db }: SimNode): boolean => db.members().length === replicas.length;
    await world.until(() => replicas.every(isSettled), { withinMs: 120_000 });
    const instances = replicas.map((node) => ({ node }));
    const status = await askStatus(
      { world, settings, instances, keys: KEYS },
      `status ${world.now}`,
    );
    const codes = status?.findings.map(({ code }) => code) ?? [];
    const alarmed = replicas.filter(countsFailures).map(({ name }) => name);
    const told = `status said ${status?.verdict} [${codes.join()}], and the alert fires for [${alarmed.join()}]`;
    const running = `${replicas.length} of ${this.size} replicas run, but ${told}`;
    if (replicas.length < this.size) {
      if (!codes.includes('failed') || alarmed.length === 0)
        throw new BrokenPromise('reported', running);
    } else if (status?.verdict !== 'OK' || alarmed.length > 0)
      throw new BrokenPromise('quiet', running);
  }
}

/** The condition of the alert `ClusterMemberFailed`. */
function countsFailures({ db }: SimNode): boolean {
  const gauge = metrics(db).find(({ name }) => name === 'networkdb_failed_members');
  return gauge?.samples[0]?.value !== 0;
}
