import type { HeldTerm, LockWait, LockWarnings, Term } from '../leadership/index.ts';
import {
  checkDuration,
  checkName,
  DEFAULT_TTL_MS,
  LockQueue,
  lockWarnings,
  MIN_TTL_MS,
  publicTerms,
  Tasks,
} from '../leadership/index.ts';
import type { Seeds } from '../../cluster/index.ts';
import type { LooseOptions } from '../../runtime/index.ts';
import {
  checkFields,
  GossipError,
  hostLogger,
  printable,
  quietLogger,
  silentLogger,
  utf8,
} from '../../runtime/index.ts';
import {
  emitProcessWarning,
  nodeClock,
  nodeHostname,
  nodeRandom,
  nodeWallClock,
} from '../../runtime/node/index.ts';
import { MAX_ANSWER_BYTES } from '../../runtime/node/http2/index.ts';
import type { RecordedAgent } from './agents.ts';
import { AgentRecords } from './agents.ts';
import { COMPARE } from './grpc/api.ts';
import { EtcdClient } from './grpc/client.ts';
import { compactEvery } from './compact.ts';
import { follow, staleWarning, warningOfSize } from './follow.ts';
import type { HeartbeatOptions } from './heartbeat.ts';
import { resolveHeartbeat } from './heartbeat.ts';
import { lead } from './lead.ts';
import type { NodeList } from './nodes.ts';
import { storedNodes } from './nodes.ts';
import type { EtcdOptions } from './options.ts';
import { resolveOptions } from './options.ts';
import type { SeedParts } from './seeds.ts';
import { registeredSeeds } from './seeds.ts';

/** Options for cancelling an iteration or a task. */
export interface EndOptions {
  /** Ends the call when it aborts. */
  readonly signal?: AbortSignal;
}

/** Options of {@link Etcd.lead} and {@link Etcd.withLock}. */
export interface LeadOptions extends EndOptions {
  /**
   * Name of the candidate, as `nodes()` shows it.
   *
   * @defaultValue the node that joined with `seeds()` of this store; the campaign then ends when that node stops.
   * Without such a node, `withLock()` uses the host name
   */
  readonly as?: string;
  /**
   * Milliseconds after which an unresponsive leader loses its office; 2000 or more.
   *
   * @defaultValue 15000
   */
  readonly ttlMs?: number;
}

/** Options of {@link Etcd.withLock}. */
export interface LockOptions extends LeadOptions {
  /**
   * Milliseconds to wait for the lock, after which the call rejects with `ERR_TIMEOUT`. It never limits the work.
   * With 0, the call tries once.
   *
   * @defaultValue no limit
   */
  readonly waitMs?: number | undefined;
}

/** Options of {@link Etcd.compact}. */
export interface CompactOptions extends EndOptions {
  /**
   * Milliseconds between rounds. History is kept for one to two intervals.
   *
   * @defaultValue 300000
   */
  readonly everyMs?: number;
}

/**
 * A cluster's state in etcd: live nodes, leaders and the list of all nodes.
 *
 * Long-running calls survive outages, restarts and compactions. They give up only if etcd refuses us.
 */
export class Etcd implements AsyncDisposable {
  readonly #parts: SeedParts;
  readonly #agents: AgentRecords;
  readonly #tasks = new Tasks();
  readonly #lockQueue: LockQueue;
  /** The leader of each office, or null while they are not watched. */
  #leaders: ReadonlyMap<string, string> | null = null;
  /** The node that joined with `seeds()`. Its signal aborts when it leaves or closes. */
  #node: { readonly name: string; readonly stopped: AbortSignal } | null = null;
  /** A source that failed is started again with the same signal. */
  #source: AbortSignal | null = null;

  /** @internal */
  constructor(parts: SeedParts, warnings?: LockWarnings) {
    this.#parts = parts;
    this.#lockQueue = new LockQueue(this.#tasks, parts.clock, warnings);
    this.#agents = new AgentRecords(parts);
  }

  /**
   * Seeds for `db.join()`. Keeps the node registered while it runs and finds the other registered nodes.
   *
   * @throws ConfigError with `ERR_CONFIG_INVALID`
   */
  seeds(options: HeartbeatOptions = {}): Seeds {
    checkFields('seeds', options, ['heartbeatMs', 'ttlMs']);
    const find = registeredSeeds(this.#parts, resolveHeartbeat(options));
    return (node, signal) => {
      if (this.#source !== signal) this.#node = { name: node.name, stopped: nodeStopped(signal) };
      this.#source = signal;
      return this.#tasks.iterate(signal, (end) => find(node, end));
    };
  }

  /**
   * Yields all values under a key prefix, now and after every change. Keys have the prefix stripped.
   *
   * If the prefix outgrows a limit later, the store warns with `WARN_LIMIT`, and yields again once the prefix fits.
   *
   * @param prefix - a non-empty etcd key prefix; the store's own prefix is not added
   * @throws StateError with `ERR_ARGUMENT_INVALID` or `ERR_CLOSED`
   * @throws TransportError with `ERR_STORE_REFUSED` or `ERR_STORE_FAILED`, before anything was yielded
   */
  follow(prefix: string, options: EndOptions = {}): AsyncIterable<ReadonlyMap<string, string>> {
    checkFields('follow', options, ['signal']);
    checkName('prefix', prefix);
    const onStale = (error: unknown): void => {
      const { code, text } = staleWarning(prefix, error);
      this.#parts.warn?.(code, text);
    };
    return this.#tasks.iterate(options.signal, (signal) =>
      warningOfSize(
        follow(this.#parts, prefix, signal, onStale),
        prefix,
        MAX_ANSWER_BYTES,
        this.#parts.warn,
      ),
    );
  }

  /**
   * Yields a term each time this process is elected. The term ends with the loop body or when it is lost.
   *
   * @param office - the name of the election; each office has one leader
   * @throws StateError with `ERR_ARGUMENT_INVALID` or `ERR_CLOSED`; ConfigError; TransportError with `ERR_STORE_REFUSED`,
   * or with `ERR_STORE_FAILED` if the names make a request larger than etcd accepts
   */
  lead(office: string, options: LeadOptions = {}): AsyncIterable<Term> {
    checkFields('lead', options, ['as', 'ttlMs', 'signal']);
    return publicTerms(this.#lead(office, options));
  }

  /**
   * Waits until this process is elected, runs `work`, and releases the office. The work runs at most once.
   *
   * @param name - an office, as for {@link Etcd.lead}
   * @param work - should stop when the signal that it gets aborts. `options.signal` aborts that too, but the lock is
   * kept until the work has ended, and the call then settles as the work does
   * @returns what `work` returns, if the term lasted until it ended
   * @throws StateError with `ERR_LOCK_LOST` if it did not, or `ERR_CLOSED` if the store closed before the work began;
   * TimeoutError with `ERR_TIMEOUT` if `options.waitMs` pass before it gets the lock;
   * the reason of `options.signal` if that aborts before the work begins; what `work` or {@link Etcd.lead} throws
   */
  async withLock<T>(
    name: string,
    work: (term: Term) => T | PromiseLike<T>,
    options: LockOptions = {},
  ): Promise<T> {
    return this.#lockQueue.withLock(name, work, options, (signal, onProblem, wait) => {
      // A script that only takes a lock has no node to be named after.
      const isNameless = options.as === undefined && this.#node === null;
      const named = isNameless ? { ...options, as: nodeHostname() } : options;
      return this.#lead(name, { ...named, signal }, onProblem, wait);
    });
  }

  /**
   * Returns the last known leader of an office. Use it to route requests; only a {@link Term} gives authority.
   *
   * The first call starts a watch that runs until the store closes.
   *
   * @returns undefined while the office is vacant, and until etcd has first answered
   * @throws StateError with `ERR_ARGUMENT_INVALID` or `ERR_CLOSED`
   */
  leader(office: string): string | undefined {
    checkName('office', office);
    this.#tasks.assertOpen();
    if (this.#leaders === null) void this.#watchLeaders();
    return this.#leaders?.get(office);
  }

  /**
   * Returns a snapshot of all nodes that have registered and have not been forgotten.
   *
   * @param options - `stale`: accept a possibly outdated answer from a server without quorum
   * @throws TransportError with `ERR_STORE_…`; StateError with `ERR_CLOSED`
   */
  async nodes(options: { readonly stale?: boolean } = {}): Promise<NodeList> {
    checkFields('nodes', options, ['stale']);
    this.#tasks.assertOpen();
    return storedNodes(this.#parts.rpc, this.#parts.prefix, options.stale === true);
  }

  /**
   * Records the status of agents for `nodes()`. A `networkdb/gateway` gateway calls this when given
   * the store. Agents that are down expire after a day.
   *
   * @throws TransportError with `ERR_STORE_…`; StateError with `ERR_CLOSED`
   */
  async recordAgents(agents: readonly RecordedAgent[], options: EndOptions = {}): Promise<void> {
    checkFields('recordAgents', options, ['signal']);
    const { signal, end } = this.#tasks.begin(options.signal);
    try {
      await this.#agents.record(
        agents.map((agent) => ({ ...agent })),
        signal,
      );
    } finally {
      end();
    }
  }

  /**
   * Makes `nodes()` list a gateway's present agents as unknown. The other gateways call this when they lose it.
   *
   * @param forMs - how long the mark lasts; 0 removes it
   * @throws TransportError with `ERR_STORE_…`; StateError with `ERR_CLOSED` or `ERR_ARGUMENT_INVALID`; ConfigError
   */
  async recordLostGateway(gateway: string, forMs: number, options: EndOptions = {}): Promise<void> {
    checkFields('recordLostGateway', options, ['signal']);
    checkName('gateway', gateway);
    if (forMs !== 0) checkDuration('forMs', forMs, 1);
    const { signal, end } = this.#tasks.begin(options.signal);
    try {
      await this.#agents.markLost(gateway, forMs, signal);
    } finally {
      end();
    }
  }

  /**
   * Removes a node from the list if it is down.
   *
   * @returns whether it was on the list and down
   * @throws TransportError with `ERR_STORE_…`; StateError with `ERR_CLOSED` or `ERR_ARGUMENT_INVALID`
   */
  async forget(name: string): Promise<boolean> {
    checkName('name', name);
    this.#tasks.assertOpen();
    const { rpc, prefix } = this.#parts;
    const [live, node] = [utf8(`${prefix}live/${name}`), utf8(`${prefix}nodes/${name}`)];
    const isDown = { key: live, target: COMPARE.createRevision, createRevision: 0n };
    const { responses } = await rpc.call('txn', {
      compare: [isDown],
      success: [{ delete: { key: node } }],
    });
    return (responses[0]?.delete?.deleted ?? 0n) > 0n;
  }

  /**
   * Periodically drops all key history older than one interval, until the signal aborts.
   *
   * This affects every user of the etcd. A process runs one compactor per etcd cluster, and only one
   * compactor in the cluster is active at a time, including those of Kubernetes.
   *
   * @throws ConfigError with `ERR_CONFIG_INVALID`; StateError with `ERR_CLOSED`
   * @throws TransportError with `ERR_STORE_REFUSED`, also if etcd allows only root to compact
   */
  async compact(options: CompactOptions = {}): Promise<void> {
    checkFields('compact', options, ['everyMs', 'signal']);
    const { everyMs = 300_000 } = options;
    checkDuration('everyMs', everyMs, 1);
    const { signal, end } = this.#tasks.begin(options.signal);
    try {
      await compactEvery(this.#parts, everyMs, signal);
    } finally {
      end();
    }
  }

  /** Stops all of the store's tasks. Nodes that joined through it stay in their cluster. Idempotent. */
  close(): void {
    this.#tasks.close();
    this.#parts.rpc.close();
  }

  /** Closes the store, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
    await Promise.resolve();
  }

  #lead(
    office: string,
    options: LeadOptions,
    onFailure?: (error: unknown) => void,
    wait?: LockWait,
  ): AsyncIterable<HeldTerm> {
    checkName('office', office);
    const { as = this.#node?.name, ttlMs = DEFAULT_TTL_MS } = options;
    checkName('as', as, ': join with seeds() of this store first, or name the candidate');
    checkDuration('ttlMs', ttlMs, MIN_TTL_MS);
    // A stopped node answers no requests, so it must not keep the office from the others.
    const ends = options.as === undefined && this.#node !== null ? [this.#node.stopped] : [];
    const onProblem = (error: unknown): void => {
      onFailure?.(error);
      this.#parts.onProblem(error);
      wait?.watch();
    };
    const parts = { ...this.#parts, onProblem };
    return this.#tasks.iterate(options.signal, (signal) =>
      lead(parts, { office, as, ttlMs, wait }, AbortSignal.any([signal, ...ends])),
    );
  }

  async #watchLeaders(): Promise<void> {
    this.#leaders = new Map();
    try {
      for await (const leaders of this.follow(`${this.#parts.prefix}leader/`))
        this.#leaders = leaders;
    } catch (error) {
      if (!this.#tasks.isClosed) this.#parts.onProblem(error);
    }
    this.#leaders = null; // The next call tries again.
  }
}

/**
 * Creates a store backed by etcd 3.4 or later. It connects on first use.
 *
 * @param url - `http://host:port` or `https://host:port`, or a list with one URL per etcd member
 * @throws ConfigError with `ERR_CONFIG_INVALID`, listing every problem
 */
export function etcd(url: string | readonly string[], loose: LooseOptions<EtcdOptions> = {}): Etcd {
  const options = loose as EtcdOptions;
  const { prefix, ...client } = resolveOptions(url, options);
  const clock = nodeClock();
  const logger = quietLogger(hostLogger(options.logger ?? silentLogger, emitProcessWarning), clock);
  const parts: SeedParts = {
    rpc: new EtcdClient(clock, client),
    clock,
    random: nodeRandom(),
    today: nodeWallClock,
    prefix,
    onProblem: (error) => {
      const code = error instanceof GossipError ? error.code : null;
      logger.warn({ code, error }, 'etcd failed, trying again');
    },
    warn: (code, text) => {
      if (options.logger === undefined) emitProcessWarning(code, printable(text));
      else logger.warn({ code }, text);
    },
  };
  const print = (text: string): void => emitProcessWarning('WARN_USAGE', printable(text));
  return new Etcd(parts, lockWarnings(options.logger === undefined ? null : logger, print));
}

/** Returns a signal that aborts if the node stops, but not if it only replaces its seed source. */
function nodeStopped(source: AbortSignal): AbortSignal {
  const stopped = new AbortController();
  source.addEventListener('abort', () => {
    const reason: unknown = source.reason;
    const isStopped = reason instanceof GossipError && reason.fields['isNodeStopped'] === true;
    if (isStopped) stopped.abort(reason);
  });
  return stopped.signal;
}
