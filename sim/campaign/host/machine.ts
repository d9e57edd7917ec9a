import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import type { Launch } from '../../../testkit/shared-host.ts';
import { Worker } from '../../../testkit/shared-host.ts';
import { BrokenPromise } from '../run/episodic.ts';

/*
 * The services of a shared host, and the promises about their starts:
 *
 *   prompt    a process is ready within seconds, unless a replica or a keeper of its entries is paused, or refuses it
 *   tables    it is ready with the tables of its replicas, even if all of them were paused
 *   refused   it stays joining while its replicas refuse its key
 *   told      if it waits, a warning soon names a replica's address and the cure
 *   quiet     no service warns of another's traffic, except on a port that the other has given up
 *   together  services with the same key and label form one cluster, and no others do
 */

const SERVICES = ['shop', 'blog', 'auth'] as const;

/** Two seconds for strangers, and two more in the first sync if the cluster still lists a paused one. */
const PROMPT_MS = 4_500;
const TOLD_MS = 5_000;
/** A crashed member is listed for this long, and its replicas wait for it meanwhile. */
export const DETECTION_MS = 30_000;

export class Machine {
  readonly world: World;
  readonly counts: Record<string, number> = {};
  readonly isProduction: boolean;
  /** The processes that are ready, oldest first. */
  workers: Worker[] = [];
  readonly #clusters = new Map<string, { readonly key: string; readonly label: string }>();
  /** The services that a process with a wrong key has tried to join. They rightly warn. */
  readonly #triedWrongKey = new Set<string>();
  /** By port, the services that have had it. Their members send to it for a while after its process has ended. */
  readonly #tenants = new Map<number, Set<string>>();

  constructor(world: World, seed: number) {
    const random = new SeededRandom(~seed);
    const oneIn = (n: number): boolean => randomBelow(random, n) === 0;
    this.world = world;
    this.isProduction = oneIn(2);
    for (const name of SERVICES)
      this.#clusters.set(name, { key: oneIn(3) ? 'b' : 'a', label: oneIn(6) ? name : '' });
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  service(draw: number): string {
    return SERVICES[draw % SERVICES.length] as string;
  }

  replicasOf(name: string): Worker[] {
    return this.workers.filter((it) => it.name === name);
  }

  /** Starts processes of a service together, and checks how they become ready. */
  async start(name: string, count = 1): Promise<void> {
    const replicas = this.replicasOf(name);
    const keeps = ({ db }: Worker): boolean =>
      db.stats().tables.kept.largest.some(({ network }) => network === name);
    const allPaused = this.workers.filter((it) => it.process.isPaused);
    const paused = allPaused.filter((it) => it.name === name || keeps(it));
    const fresh = Array.from({ length: count }, () => this.#launch(name));
    for (const worker of fresh) {
      const afterMs = await worker.ready;
      const who = `${worker.process.name}, ready after ${Math.round(afterMs)} ms,`;
      if (paused.length === 0 && afterMs > PROMPT_MS)
        throw new BrokenPromise('prompt', `${who} had no paused replica`);
      if (replicas.length > 0 && worker.flagWhenReady !== name)
        throw new BrokenPromise('tables', `${who} lacked the tables of its replicas`);
      // The warning may name a keeper that was paused before its copy arrived, which no statistic shows.
      if (afterMs > TOLD_MS) checkTold(worker, allPaused);
    }
    if (replicas.length === 0) for (const worker of fresh) worker.setFlag(name);
    this.workers.push(...fresh);
    for (const { port } of fresh.map(({ db }) => db.localMember))
      this.#tenants.getOrInsert(port, new Set()).add(name);
    if (paused.length > 0) this.count('host: starts beside a paused replica');
  }

  /** Starts a process with the key that its service does not have. Another service may have it. */
  async startWithWrongKey(name: string): Promise<void> {
    const key = this.#clusters.get(name)?.key === 'a' ? 'b' : 'a';
    const giveUp = new AbortController();
    this.#triedWrongKey.add(name);
    const worker = this.#launch(name, key, giveUp.signal);
    await this.world.sleep(60_000);
    if (worker.joined !== null)
      throw new BrokenPromise('refused', `${worker.process.name} is ready with a wrong key`);
    checkTold(worker, this.replicasOf(name));
    giveUp.abort();
    await worker.ready.catch(() => undefined);
    this.count('host: starts with a wrong key');
  }

  /** Waits until the clusters have formed, and checks what their members have warned of. */
  async settle(): Promise<void> {
    const { workers, world } = this;
    const clusterOf = ({ name }: Worker): string => JSON.stringify(this.#clusters.get(name));
    const isAstray = (worker: Worker): boolean =>
      worker.joined?.network.standing !== 'ready' ||
      worker.db.members().length !==
        workers.filter((it) => clusterOf(it) === clusterOf(worker)).length;
    for (let second = 0; second < 2 || workers.some(isAstray); second += 1) {
      const astray = second === 90 ? workers.find(isAstray) : undefined;
      if (astray !== undefined)
        throw new BrokenPromise('together', `${astray.process.name} has the wrong members`);
      await world.sleep(1_000);
    }
    const isAlarmed = ({ db, log }: Worker): boolean => {
      const isSuccessor = (this.#tenants.get(db.localMember.port)?.size ?? 0) > 1;
      return (isSuccessor ? /streams from .* are refused/ : /from .* are refused/).test(log);
    };
    const alarmed = workers.find((it) => !this.#triedWrongKey.has(it.name) && isAlarmed(it));
    if (alarmed !== undefined)
      throw new BrokenPromise('quiet', `${alarmed.process.name} warns: ${alarmed.log}`);
  }

  #launch(name: string, wrongKey?: string, signal?: AbortSignal): Worker {
    const { key = 'a', label = '' } = this.#clusters.get(name) ?? {};
    const env = this.isProduction ? { NODE_ENV: 'production' } : {};
    const launch: Launch = { key: wrongKey ?? key, env, options: { label, signal } };
    return new Worker(this.world, name, launch);
  }
}

function checkTold({ process, warnings }: Worker, awaited: readonly Worker[]): void {
  const addresses = awaited.map(({ db }) => `${db.localMember.host}:${db.localMember.port}`);
  const isTold = warnings.some(
    ({ afterMs, text }) =>
      afterMs <= TOLD_MS &&
      text.includes('NETWORKDB_PORTS') &&
      addresses.some((address) => text.includes(address)),
  );
  if (!isTold) throw new BrokenPromise('told', `${process.name} did not say whom it waits for`);
}
