import { Etcd } from '../../../src/coordination/etcd/index.ts';
import type { Rpc } from '../../../src/coordination/etcd/grpc/api.ts';
import type { LeaseApi } from '../../../src/coordination/kubernetes/index.ts';
import { Kubernetes } from '../../../src/coordination/kubernetes/index.ts';
import { Leases } from '../../../src/coordination/kubernetes/leases.ts';
import type { Clock, Timer } from '../../../src/runtime/index.ts';
import { randomFraction, SeededRandom, sleep, TransportError } from '../../../src/runtime/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { FakeEtcd } from '../../../testkit/peers/fake-etcd.ts';
import type { History } from '../history/history.ts';
import type { LockStore } from '../service/caller.ts';
import type { Settings } from './settings.ts';

/*
 * The server that decides who has a lock: an etcd in runs with an even seed, and else a Kubernetes API. It never
 * fails itself. Requests and answers get lost as packets do, and the first side of a partition cannot reach it.
 */

/** How often a paused process's timers look whether it has woken. */
const WAKE_MS = 10;

interface Stored {
  readonly metadata: { readonly name: string; readonly resourceVersion?: string };
}

/** Takes a request to the server and its answer back. */
type Trip = <T>(ask: () => T | Promise<T>) => Promise<T>;

/** Gives each process of a run a store for locks. */
export class LockServer {
  readonly #world: World;
  readonly #settings: Settings;
  readonly #history: History;
  readonly #random: SeededRandom;
  readonly #etcd: FakeEtcd;
  readonly #leases = new Map<string, Stored>();
  #version = 0;

  constructor(world: World, settings: Settings, history: History) {
    this.#world = world;
    this.#settings = settings;
    this.#history = history;
    this.#random = new SeededRandom(settings.seed);
    this.#etcd = new FakeEtcd(world.network.clock);
  }

  storeFor(node: SimNode): LockStore {
    const clock = clockOf(this.#world, node);
    const trip: Trip = async (ask) => {
      await this.#travel(clock, node);
      const [answer] = await Promise.allSettled([Promise.resolve().then(ask)]);
      await this.#travel(clock, node);
      if (answer.status === 'rejected') throw answer.reason;
      return answer.value;
    };
    const today = (): number => node.runtime.clock.wallTime?.() ?? 0;
    const parts = { clock, today, random: this.#random, onProblem: () => undefined };
    return this.#settings.seed % 2 === 0
      ? new Etcd({ ...parts, prefix: 'db/', rpc: this.#rpc(trip) })
      : new Kubernetes({ ...parts, leases: new Leases(this.#api(trip), 'shop', clock) });
  }

  async #travel(clock: Clock, { name }: SimNode): Promise<void> {
    const { latencyMs, jitterMs, lossRate } = this.#settings;
    await sleep(clock, latencyMs + jitterMs * randomFraction(this.#random));
    const history = this.#history;
    const [parted, healed] = [history.of('parted').at(-1), history.of('healed').at(-1)];
    const isCutOff = parted?.side.includes(name) === true && parted.n > (healed?.n ?? -1);
    const isLost = history.of('rest').length === 0 && randomFraction(this.#random) < lossRate;
    if (isCutOff || isLost) throw new TransportError('ERR_STORE_UNREACHABLE', 'no answer');
  }

  #rpc(trip: Trip): Rpc {
    const direct = this.#etcd.connect();
    return {
      call: (call, request, signal) => trip(() => direct.call(call, request, signal)),
      async *watch(request, signal) {
        for await (const answer of direct.watch(request, signal)) yield await trip(() => answer);
      },
      close: () => undefined,
    };
  }

  #api(trip: Trip): LeaseApi {
    const refuse = (code: number): never => {
      throw Object.assign(new Error('refused'), { code });
    };
    const write = ({ body }: { readonly body: object }): Promise<object> =>
      trip(() => {
        const { metadata } = body as Stored;
        const held = this.#leases.get(metadata.name);
        if (held?.metadata.resourceVersion !== metadata.resourceVersion) refuse(409);
        const resourceVersion = `${(this.#version += 1)}`;
        const stored = { ...body, metadata: { ...metadata, resourceVersion } };
        this.#leases.set(metadata.name, stored);
        return stored;
      });
    return {
      readNamespacedLease: ({ name }) => trip(() => this.#leases.get(name) ?? refuse(404)),
      createNamespacedLease: write,
      replaceNamespacedLease: write,
    };
  }
}

/**
 * A clock whose timers wait while the process is paused, and end with it. It keeps true time, because no lease
 * protects a holder whose clock runs slow.
 */
function clockOf({ network: { clock } }: World, node: SimNode): Clock {
  const schedule = (delayMs: number, run: () => void): Timer => {
    const due = (): void => {
      if (node.isPaused) timer = clock.schedule(WAKE_MS, due);
      else if (node.isRunning) run();
    };
    let timer = clock.schedule(delayMs, due);
    return { cancel: () => timer.cancel() };
  };
  return { now: () => clock.now(), schedule, afterPendingInput: (run) => schedule(0, run) };
}
