import type { NetworkDBOptions } from '../networkdb/index.ts';
import { inspect } from '../networkdb/index.ts';
import type { Address, Random } from '../runtime/index.ts';
import { canonicalHost, SeededRandom, StateError, TimeoutError } from '../runtime/index.ts';
import type { CutDirection } from './arguments.ts';
import {
  checkArgument,
  checkCut,
  checkDirection,
  checkDuration,
  checkFunction,
  checkGroups,
  checkList,
  checkMode,
  checkOptions,
  checkParted,
  checkText,
  checkTwoHosts,
} from './arguments.ts';
import { Checks } from './checkers/checks.ts';
import { callSite, notConverged } from './failure.ts';
import { MemoryNames } from './network/names.ts';
import { MemoryNetwork } from './network/network.ts';
import type { CutMode, LinkSettings } from './network/paths.ts';
import type { Place, UntilOptions, WorldOptions } from './places.ts';
import { addressOf, joinTargets, placeName, sourceOf, textOf } from './places.ts';
import type { CreateDb, ProcessParts } from './process.ts';
import { SimNode, SimProcess } from './process.ts';
import type { SpawnOptions, StartOptions } from './spawn-options.ts';
import {
  checkNodeConfig,
  checkSpawn,
  SPAWN_FIELDS,
  SPAWN_MANY_FIELDS,
  START_FIELDS,
} from './spawn-options.ts';
import { VirtualClock } from './time/clock.ts';
import { Waits } from './time/waits.ts';
import { Trace } from './trace.ts';

/*
 * Processes on a simulated network, and the one clock that moves them all.
 *
 * The scenario is an ordinary async function. While it waits, `simulate` moves virtual time from one pending
 * call to the next; while code runs, time stands still.
 */

/**
 * The simulated world that a scenario acts in.
 *
 * Only `simulate` advances its time. In a world constructed directly, waits never end.
 */
export class World {
  readonly seed: number;
  /** Randomness for the scenario. Drawing from it does not affect the network or the nodes. */
  readonly random: Random;
  readonly trace: Trace;
  /** The name service that every process asks. */
  readonly names: MemoryNames = new MemoryNames(
    (text) => {
      this.#report(text);
    },
    () => {
      this.#assertOpen();
    },
  );
  /** The underlying network, for faults that have no method here. */
  readonly network: MemoryNetwork;
  /** The checkers, if the `checks` option is on. @internal */
  readonly checks: Checks | null;
  /** Replaces `NetworkDB.create` in `spawn`, to run another release. @internal */
  createDb: CreateDb | undefined;
  readonly #clock: VirtualClock;
  readonly #config: NetworkDBOptions;
  readonly #processes: SimProcess[] = [];
  readonly #waits: Waits;
  /** Descriptions of pending calls that the scenario must await. */
  readonly #calls = new Set<{ readonly text: string }>();
  #started = 0;
  /** The last node that {@link World.hasOneView} found with a different member list. */
  #lagging: SimNode | null = null;
  #failure: { readonly error: unknown } | null = null;
  #isOver = false;

  constructor({ seed, config, network, trace, checks = false }: WorldOptions) {
    this.seed = seed;
    this.#config = config;
    this.#clock = new VirtualClock();
    this.#waits = new Waits(this.#clock);
    this.checks = checks
      ? new Checks({
          now: () => this.#clock.now(),
          fail: (error) => {
            this.fail(error);
          },
          isGuest: (endpoint) => this.#isGuest(addressOf(endpoint)),
        })
      : null;
    this.random = new SeededRandom(seed * 3 + 1);
    this.trace = new Trace(() => this.#clock.now(), trace);
    this.network = new MemoryNetwork({
      clock: this.#clock,
      random: new SeededRandom(seed * 3 + 2),
      ...network,
    });
    this.network.onPacket = (from, to, bytes) => {
      this.trace.addPacket(from, to, bytes);
    };
    if (this.trace.hasStreams) {
      this.network.onStream = (from, to) => {
        this.trace.addStream(from, to);
      };
    }
    this.#observeNetwork();
    this.network.guard = () => {
      this.#assertOpen();
    };
  }

  /** Virtual milliseconds since the start. */
  get now(): number {
    return this.#clock.now();
  }

  /** The true date, in milliseconds since 1970. */
  get date(): number {
    return this.#clock.wallTime();
  }

  /** All running processes, in start order. */
  get processes(): readonly SimProcess[] {
    return this.#processes.filter((each) => each.isRunning);
  }

  /** The running processes that hold a cluster node. */
  get nodes(): readonly SimNode[] {
    return this.processes.filter((each) => each instanceof SimNode);
  }

  /** Returns the running node with this name. @throws StateError with `ERR_MEMBER_UNKNOWN` */
  node(name: string): SimNode {
    const found = this.nodes.find((node) => node.name === name);
    if (found !== undefined) return found;
    throw new StateError('ERR_MEMBER_UNKNOWN', `no node called ${name} is running`, { node: name });
  }

  /**
   * Starts a process with a `NetworkDB` in it, and joins it to the cluster.
   *
   * @returns when it has joined
   * @throws StateError with `ERR_ARGUMENT_INVALID` (also for a name in use) or ConfigError with
   * `ERR_CONFIG_INVALID`, before anything starts
   * @throws any error from `NetworkDB.create`, which ends the process, or from `join`, which leaves it running
   */
  async spawn(options: SpawnOptions = {}): Promise<SimNode> {
    this.#assertOpen();
    checkSpawn('spawn', options, SPAWN_FIELDS);
    const { machine } = options;
    const config = {
      ...this.#config,
      ...options.config,
      ...(machine !== undefined && { machine }),
    };
    checkNodeConfig(config);
    if (options.name !== undefined) this.#checkNameIsFree(options.name);
    const parts = this.#parts(options.name, options);
    const targets = joinTargets(options.join, this.nodes);
    const node = new SimNode(parts, config);
    this.#processes.push(node);
    const call = this.#begin(`the spawn of ${node.name} was under way`);
    try {
      await node.open(this.createDb).catch((error: unknown) => {
        if (node.isRunning) node.crash();
        throw error;
      });
      if (targets.length > 0) await node.db.join(targets);
      return node;
    } finally {
      this.#calls.delete(call);
    }
  }

  /** Starts and joins `count` nodes, one after another. */
  async spawnMany(
    count: number,
    options: Omit<SpawnOptions, 'name' | 'host'> = {},
  ): Promise<SimNode[]> {
    this.#assertOpen();
    const isCount = Number.isInteger(count) && count >= 0 && count <= MAX_NODES;
    checkArgument(isCount, 'count', count, `an integer from 0 to ${MAX_NODES}`);
    checkSpawn('spawnMany', options, SPAWN_MANY_FIELDS);
    const nodes: SimNode[] = [];
    for (let i = 0; i < count; i += 1) nodes.push(await this.spawn(options));
    return nodes;
  }

  /**
   * Restarts a node as a new process with the same name, host and disk. First kills the given process,
   * or its successor, if it is still running.
   *
   * @throws as {@link World.spawn}; arguments are checked before anything is killed
   */
  async restart(node: SimNode, options: SpawnOptions = {}): Promise<SimNode> {
    this.#assertOpen();
    checkArgument(
      this.#isOurs(node) && node instanceof SimNode,
      'node',
      node,
      'a node of this world',
    );
    checkSpawn('restart', options, SPAWN_FIELDS);
    const { name, host, files } = node;
    const config = { ...node.config, ...options.config };
    checkNodeConfig({ ...this.#config, ...config });
    const isLater = (each: SimNode): boolean => each.name === name && each.host === host;
    const former = node.isRunning ? node : this.nodes.findLast(isLater);
    this.#checkNameIsFree(options.name ?? name, former);
    former?.crash();
    return this.spawn({ name, host, files, ...options, config });
  }

  /**
   * Starts a process that runs custom code, such as a service under test that creates its own
   * `NetworkDB` with `self.runtime`.
   *
   * Such a member is part of the cluster, but the checkers ignore it.
   *
   * @param main - the entry point. If it throws while the process runs, the simulation fails
   * @param options - its host and disk. Pass an earlier process's disk to simulate a restart
   * @throws StateError with `ERR_ARGUMENT_INVALID`, also for a name in use
   */
  start(
    name: string,
    main: (self: SimProcess) => Promise<void> | void,
    options: StartOptions = {},
  ): SimProcess {
    this.#assertOpen();
    checkText('name', name);
    checkFunction('main', main);
    checkSpawn('start', options, START_FIELDS);
    this.#checkNameIsFree(name);
    this.checks?.disturbed();
    const started = new SimProcess(this.#parts(name, options));
    this.#processes.push(started);
    const run = async (): Promise<void> => main(started);
    run().catch((error: unknown) => {
      if (started.isRunning) this.fail(error);
    });
    return started;
  }

  /** Waits for `durationMs` of virtual time. @throws StateError with `ERR_ARGUMENT_INVALID` */
  async sleep(durationMs: number): Promise<void> {
    this.#assertOpen();
    checkDuration('durationMs', durationMs);
    return new Promise((resolve) => {
      this.#clock.schedule(durationMs, resolve);
    });
  }

  /**
   * Waits until the condition holds. It is evaluated now and whenever time is about to advance.
   *
   * @param condition - must return a boolean, not a promise
   * @throws TimeoutError with `ERR_TIMEOUT` after `withinMs`; any error from the condition
   * @throws StateError with `ERR_ARGUMENT_INVALID`
   */
  async until(condition: () => boolean, options: UntilOptions = {}): Promise<void> {
    this.#assertOpen();
    checkFunction('condition', condition);
    checkOptions('until', options, UNTIL_FIELDS);
    const { withinMs = 60_000, what = sourceOf(condition), mayOutlast = false } = options;
    checkDuration('withinMs', withinMs);
    checkText('what', what);
    checkArgument(typeof mayOutlast === 'boolean', 'mayOutlast', mayOutlast, 'true or false');
    return this.#waits.until(condition, { withinMs, what, mayOutlast, site: callSite() });
  }

  /**
   * Whether all running nodes have the same member list: each other, plus only members that custom
   * processes run.
   */
  hasOneView(): boolean {
    const { nodes } = this;
    const names = [...nodes.map(({ name }) => name), ...this.#guestsOf(nodes)];
    const hasAll = ({ openDb }: SimNode): boolean =>
      openDb !== null && inspect(openDb).hasMembers(names);
    // This runs on every time step and is usually false, so check the last lagging node first.
    if (this.#lagging !== null && this.#lagging.isRunning && !hasAll(this.#lagging)) return false;
    this.#lagging = nodes.find((node) => !hasAll(node)) ?? null;
    return this.#lagging === null;
  }

  /**
   * Waits until all running nodes agree on members and tables, and their send queues are empty. A cut
   * link between running processes prevents convergence. Call it after writes have stopped.
   *
   * Afterwards, held state must not grow until the next write or change.
   *
   * @param options - `withinMs`: defaults to a bound derived from the configuration
   * @returns virtual milliseconds that it took
   * @throws CheckError with `ERR_CHECK_FAILED`, listing the disagreements
   * @throws StateError with `ERR_ARGUMENT_INVALID`, also if `checks` is off or no node is running
   */
  async converge(options: { readonly withinMs?: number } = {}): Promise<number> {
    this.#assertOpen();
    checkOptions('converge', options, ['withinMs']);
    if (options.withinMs !== undefined) checkDuration('withinMs', options.withinMs);
    const { checks } = this;
    const lack = checks === null ? 'the option checks' : 'a node that spawn() has started';
    if (checks?.isWatching !== true) {
      throw new StateError('ERR_ARGUMENT_INVALID', `converge() needs ${lack}`);
    }
    const site = callSite();
    const call = this.#begin('converge() was waiting');
    try {
      return await this.#converge(checks, options.withinMs, site);
    } finally {
      this.#calls.delete(call);
    }
  }

  async #converge(
    checks: Checks,
    withinMs: number | undefined,
    site: () => string,
  ): Promise<number> {
    const start = this.now;
    for (;;) {
      const problems = [...this.#cutLinks(), ...checks.problems()];
      if (problems.length === 0) {
        if (this.network.heldMs === 0) checks.agreed();
        return this.now - start;
      }
      const boundMs = withinMs ?? checks.boundMs;
      if (this.now - start < boundMs) {
        await this.sleep(Math.min(CONVERGE_POLL_MS, boundMs - (this.now - start)));
        continue;
      }
      throw notConverged(boundMs, problems, site);
    }
  }

  /**
   * Cuts the link between two places, both ways or one, all traffic or one kind.
   *
   * @throws StateError with `ERR_ARGUMENT_INVALID`, also for two places on one host, which always reaches itself, and
   * for an address at which no process runs or ran
   */
  cut(a: Place, b: Place, direction: CutDirection = 'both', mode: CutMode = 'all'): void {
    const [from, to] = this.#twoHosts(a, b);
    checkCut(direction, mode);
    const way = direction === 'both' ? '<>' : '>';
    this.#change(`cut ${placeName(a)} ${way} ${placeName(b)}, ${mode}`, () => {
      this.network.cut(from, to, direction, mode);
    });
  }

  /** Undoes {@link World.cut} for this direction and mode only, if it is cut. @throws as {@link World.cut} */
  mend(a: Place, b: Place, direction: CutDirection = 'both', mode: CutMode = 'all'): void {
    const [from, to] = this.#twoHosts(a, b);
    checkCut(direction, mode);
    const way = direction === 'both' ? '' : '> ';
    this.#change(`mended ${placeName(a)} ${way}${placeName(b)}, ${mode}`, () => {
      this.network.mend(from, to, direction, mode);
    });
  }

  /**
   * Holds back traffic between two places for `durationMs`, then delivers it in order.
   *
   * @throws as {@link World.cut}
   */
  clog(a: Place, b: Place, durationMs: number, direction: CutDirection = 'both'): void {
    const [from, to] = this.#twoHosts(a, b);
    checkDuration('durationMs', durationMs);
    checkDirection(direction);
    const way = direction === 'both' ? '' : '> ';
    this.#change(`clogged ${placeName(a)} ${way}${placeName(b)} for ${durationMs} ms`, () => {
      this.network.clog(from, to, durationMs, direction);
    });
  }

  /**
   * Restricts places to their own group. Unlisted places form one more group.
   *
   * @throws StateError with `ERR_ARGUMENT_INVALID`, also if groups overlap or separate no hosts
   */
  partition(groups: readonly (readonly Place[])[], mode: CutMode = 'all'): void {
    this.#assertOpen();
    checkList('groups', groups);
    for (const [at, group] of groups.entries()) checkList(`groups[${at}]`, group);
    const hosts = groups.map((group) => group.map((place) => this.#hostOf(place)));
    checkGroups(hosts);
    checkParted(
      hosts,
      this.#processes.map(({ host }) => host),
    );
    checkMode(mode);
    const shown = groups.map((group) => group.map(placeName).join(' ')).join(' | ');
    this.#change(`split ${shown}, ${mode}`, () => {
      this.network.partition(hosts, mode);
    });
  }

  /** Ends partitions, cuts and clogs. Keeps link settings, including those from `network.setLink`. */
  heal(): void {
    this.#assertOpen();
    this.network.heal();
  }

  /** Changes every link that has no settings of its own. @throws ConfigError with `ERR_CONFIG_INVALID` */
  setLinks(changes: Partial<LinkSettings>): void {
    this.#assertOpen();
    this.network.setLinks(changes);
  }

  /** Adds a note to the trace. */
  note(text: string): void {
    this.#assertOpen();
    this.trace.add('note', '', textOf(text));
  }

  /** Ends the simulation with an error. @internal */
  fail(error: unknown): void {
    this.#failure ??= { error };
  }

  /** The error that ended the simulation, if any. @internal */
  get failure(): { readonly error: unknown } | null {
    return this.#failure;
  }

  /**
   * Checks that a successful scenario awaited all its calls and configured no host that never ran a process.
   *
   * @throws StateError with `ERR_CLOSED` or `ERR_ARGUMENT_INVALID` @internal
   */
  checkEnd(): void {
    const [call] = [
      ...[...this.#calls].map(({ text }) => text),
      ...this.#waits.pending.map((what) => `until(…) was waiting for ${what}`),
    ];
    if (call !== undefined) {
      const text = `the scenario ended while ${call}: is an await missing? (until takes mayOutlast)`;
      throw new StateError('ERR_CLOSED', text);
    }
    const hosts = new Set(this.#processes.map(({ host }) => host));
    for (const [host, setting] of this.network.settled) {
      const text = `${setting} had no effect: no process ever ran on ${host}`;
      if (!hosts.has(host)) throw new StateError('ERR_ARGUMENT_INVALID', text, { host });
    }
  }

  /** Marks the simulation as over. @internal */
  end(): void {
    this.#isOver = true;
  }

  /**
   * Runs the next call that is due.
   *
   * @param limitMs - time never passes it
   * @returns false when nothing is pending
   * @throws TimeoutError with `ERR_TIMEOUT` if the next call is past the limit; time stops at the limit
   * @internal
   */
  step(limitMs: number): boolean {
    const next = this.#clock.nextTime() ?? Infinity;
    if (next > this.now) {
      this.checks?.sample();
      // Handle failed checks and satisfied conditions before time advances.
      if (this.#failure !== null || this.#waits.poll()) return true;
    }
    if (next > limitMs && next !== Infinity) {
      this.#clock.runFor(limitMs - this.now);
      const text = `the scenario did not end within ${limitMs} ms of virtual time`;
      throw new TimeoutError('ERR_TIMEOUT', text, { timeoutMs: limitMs });
    }
    return this.#clock.runNext();
  }

  /** Number of pending calls. @internal */
  get pendingCount(): number {
    return this.#clock.pendingCount;
  }

  /** @throws StateError with `ERR_ARGUMENT_INVALID`, since a cut with no effect would let a test pass vacuously */
  #hostOf(place: Place): string {
    if (typeof place === 'string') {
      const address = canonicalHost(place);
      const isIt = ({ name, host }: SimProcess): boolean => name === place || host === address;
      const found = this.#processes.findLast(isIt);
      if (found !== undefined) return found.host;
    } else if (this.#isOurs(place)) return place.host;
    const shown = typeof place === 'string' ? place : 'the argument';
    const text = `${shown} is not a process of this world, nor the address of one`;
    throw new StateError('ERR_ARGUMENT_INVALID', text, { place: shown });
  }

  /** Describes the first cut link between running processes, if any. */
  #cutLinks(): readonly string[] {
    if (!this.network.hasCuts) return [];
    const { processes } = this;
    for (const from of processes) {
      const to = processes.find((other) => this.network.isCut(from.host, other.host));
      if (to !== undefined) return [`the link from ${from.name} to ${to.name} is cut`];
    }
    return [];
  }

  /** Returns the members run by custom processes, according to the first node. */
  #guestsOf(nodes: readonly SimNode[]): readonly string[] {
    const first = nodes.find(({ openDb }) => openDb !== null);
    if (first === undefined || this.processes.length === nodes.length) return [];
    const names = new Set(nodes.map(({ name }) => name));
    const others = first.openDb?.members().filter(({ name }) => !names.has(name)) ?? [];
    return others.filter((member) => this.#isGuest(member)).map(({ name }) => name);
  }

  /** Whether a process other than a spawned node listens at the address. */
  #isGuest({ host, port }: Address): boolean {
    if (!this.network.isBound({ host, port })) return false;
    const isIts = (node: SimNode): boolean =>
      node.host === host && (node.port === null || node.port === port);
    return !this.nodes.some(isIts);
  }

  #checkNameIsFree(name: string, besides?: SimProcess): void {
    const isTaken = this.processes.some((each) => each.name === name && each !== besides);
    checkArgument(!isTaken, 'name', name, 'a name that no running process has');
  }

  #assertOpen(): void {
    if (!this.#isOver) return;
    throw new StateError('ERR_CLOSED', 'the simulation is over');
  }

  #begin(text: string): { readonly text: string } {
    const call = { text };
    this.#calls.add(call);
    return call;
  }

  #twoHosts(a: Place, b: Place): readonly [string, string] {
    this.#assertOpen();
    const hosts = [this.#hostOf(a), this.#hostOf(b)] as const;
    checkTwoHosts(...hosts);
    return hosts;
  }

  #isOurs(place: unknown): boolean {
    return place instanceof SimProcess && place.network === this.network;
  }

  /** Changes the network, and traces the change with process names instead of addresses. */
  #change(text: string, make: () => void): void {
    this.#report(text);
    this.network.onChange = () => undefined;
    make();
    this.#observeNetwork();
  }

  #observeNetwork(): void {
    this.network.onChange = (text) => {
      this.#report(text);
    };
  }

  #report(text: string): void {
    this.checks?.disturbed();
    this.trace.add('network', '', text);
  }

  /** Returns the next of `n1`, `n2` and so on that no running process uses. */
  #freeName(from: number): string {
    const taken = new Set(this.processes.map(({ name }) => name));
    let at = from;
    while (taken.has(`n${at}`)) at += 1;
    return `n${at}`;
  }

  #parts(name: string | undefined, options: StartOptions): ProcessParts {
    this.#started += 1;
    const at = this.#started;
    const { network, names, trace, seed, checks } = this;
    const given = options.host === undefined ? null : canonicalHost(options.host);
    return {
      name: name ?? this.#freeName(at),
      host: given ?? `10.${(at >> 16) & 255}.${(at >> 8) & 255}.${at & 255}`,
      seed: seed * 1_000_003 + at,
      network,
      names,
      trace,
      checks,
      dateOffsetMs: options.dateOffsetMs,
      guard: () => {
        this.#assertOpen();
      },
      fail: (error) => {
        this.fail(error);
      },
      ...(options.files === undefined ? {} : { files: options.files }),
    };
  }
}

const CONVERGE_POLL_MS = 250;
const MAX_NODES = 10_000;
const UNTIL_FIELDS = ['withinMs', 'what', 'mayOutlast'];
