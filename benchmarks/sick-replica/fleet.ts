import { randomBytes } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import type { Machine } from '../../test/interop/system/namespaces.ts';
import { createMachines } from '../../test/interop/system/namespaces.ts';
import { Child } from '../../testkit/child.ts';
import { temporaryFolder } from '../framework/output.ts';
import type { Order, Setup, Side, Told } from './messages.ts';
import { throttle } from './throttle.ts';

/** How all replicas run during an event. */
export interface Conditions {
  /** Whether a replica is named after its machine, as in a StatefulSet. Otherwise each process has a new name. */
  readonly keepsNames?: boolean;
  /** Each replica blocks its event loop for this long once a second. */
  readonly blockMs?: number;
  /** Each replica's limit of processor time. */
  readonly cores?: number;
}

export interface Replica {
  readonly child: Child<Order, Told>;
  readonly machine: Machine;
  readonly socketPath: string;
  /** Set when its fault begins. Its answers then no longer count. */
  isSick: boolean;
}

const REPLICA = fileURLToPath(new URL('replica.js', import.meta.url));
const FOLDER = temporaryFolder('networkdb-sick-');
/** Eight replicas and Redis. */
const MACHINES = 9;
/** Running requests get this long after the load balancer has dropped a replica. */
const DRAIN_MS = 200;
const RESTART_MS = 300;
/** Kubernetes kills a pod this long after SIGTERM. */
const GRACE_MS = 30_000;
const START_MS = 180_000;

/** The replicas of one side, each on a machine (a network namespace) of its own. */
export class Fleet {
  /** The replicas that the load balancer sends requests to, oldest first. */
  readonly serving: Replica[] = [];
  readonly #side: Side;
  readonly #packages: string;
  readonly #conditions: Conditions;
  readonly #folder = mkdtempSync(join(FOLDER, 'fleet-'));
  readonly #key = randomBytes(32).toString('hex');
  readonly #cleanUps: (() => unknown)[] = [];
  readonly #freeMachines = createMachines(
    { defer: (it) => void this.#cleanUps.push(it) },
    MACHINES,
  );
  readonly #redisMachine = this.#freeMachines.pop()!;
  #startCount = 0;

  constructor(side: Side, packages: string, conditions: Conditions) {
    this.#side = side;
    this.#packages = packages;
    this.#conditions = conditions;
  }

  /** Starts three replicas, and Redis if they use it. */
  async open(): Promise<void> {
    if (this.#side === 'Redis') {
      const command = ['redis-server', '--protected-mode', 'no', '--save', ''];
      const redis = new Child(this.#redisMachine.inside(command), { cwd: this.#folder });
      this.#cleanUps.push(() => redis.stop('SIGKILL'));
      await redis.prints(/Ready to accept connections/, START_MS);
    }
    while (this.serving.length < 3) await this.add();
  }

  /** Starts a replica on a new machine, and sends it requests once it is ready. */
  async add(): Promise<void> {
    const replica = await this.#load(this.#freeMachines.shift()!);
    await replica.child.ask('join', undefined, START_MS);
    this.serving.push(replica);
  }

  /** Stops a replica in order, and removes its machine. */
  async remove(replica: Replica): Promise<void> {
    await this.#drain(replica);
    await replica.child.stop('SIGTERM', GRACE_MS);
    replica.machine.unplug();
  }

  /** Takes a replica out of the load balancer ahead of its fault. */
  async victim(replica: Replica = this.serving.at(-1)!): Promise<Replica> {
    await this.#drain(replica);
    replica.isSick = true;
    return replica;
  }

  /** Kills a replica, and starts one on the same address and port. That one gets no requests. */
  async restart({ child, machine }: Replica): Promise<Replica> {
    // Loading modules takes a varying time, which must not count towards the gap.
    const successor = await this.#load(machine);
    await child.stop('SIGKILL');
    await delay(RESTART_MS);
    await successor.child.ask('join', undefined, START_MS);
    return successor;
  }

  async close(): Promise<void> {
    // A process that exits by itself writes its profile, if Node runs with `--cpu-prof`.
    for (const { child } of this.serving) child.send('exit');
    await Promise.allSettled(this.serving.map(({ child }) => child.ended(GRACE_MS)));
    while (this.#cleanUps.length > 0) await this.#cleanUps.pop()!();
  }

  async #drain(replica: Replica): Promise<void> {
    this.serving.splice(this.serving.indexOf(replica), 1);
    await delay(DRAIN_MS);
  }

  async #load(machine: Machine): Promise<Replica> {
    const { blockMs = 0, cores, keepsNames = false } = this.#conditions;
    const socketPath = join(this.#folder, `${(this.#startCount += 1)}`);
    const setup: Setup = {
      side: this.#side,
      packages: this.#packages,
      redisHost: this.#redisMachine.host,
      socketPath,
      nodeName: keepsNames ? `site-${machine.host}` : undefined,
      blockMs,
    };
    const env = {
      NODE_ENV: 'production',
      CLUSTER_KEYS: this.#key,
      NETWORKDB_SEEDS: [machine.host, ...this.serving.map((it) => it.machine.host)].join(),
      NETWORKDB_SILENT_SEEDS: 'wait',
    };
    const command = [process.execPath, ...process.execArgv, REPLICA, JSON.stringify(setup)];
    const child = new Child<Order, Told>(machine.inside(command), { env, messages: 'ipc' });
    this.#cleanUps.push(() => child.stop('SIGKILL'));
    await child.next(undefined, START_MS);
    if (cores !== undefined) void child.exited.then(throttle(child.pid, cores));
    return { child, machine, socketPath, isSick: false };
  }
}
