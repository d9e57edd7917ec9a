import type { Network, Presence } from '../../networkdb/index.ts';
import { json } from '../../networkdb/index.ts';
import type { TextSocket, TextSocketHandlers, WaitOptions } from '../../runtime/index.ts';
import {
  checkFields,
  checkWait,
  Counters,
  failureLogger,
  inContext,
  sleep,
  StateError,
  synchronous,
  TimeoutError,
  Validator,
  withMessage,
} from '../../runtime/index.ts';
import type { AgentRecord } from './agents.ts';
import { Agents } from './agents.ts';
import type { RawSocket } from './handshakes.ts';
import { Handshakes } from './handshakes.ts';
import { GatewayDirectory, isHeartbeat, isWeight } from './directory.ts';
import type { AgentGrant } from './grants.ts';
import { Authorizer, isId } from './grants.ts';
import type { RelayCall } from './relay.ts';
import { Relay } from './relay.ts';
import { Sessions } from './sessions.ts';
import type { AgentStore } from './recorder.ts';
import { Recorder } from './recorder.ts';
import { RequestRouter } from './requests.ts';
import { Subscriptions } from './subscriptions.ts';
import type { TableView } from './views.ts';
import { checkViews } from './views.ts';

/** Gateway options that do not depend on the transport. */
export interface GatewayOptions<
  State = unknown,
  Request = unknown,
  Grant extends string | AgentGrant = string,
> {
  /** Where agents reach this gateway, `wss://gw-1.example.com/agents`. */
  readonly url: string;
  /**
   * Returns the agent's id (at most 255 bytes, without a slash), or `{ id, expiresAt }`, within 5 s. To
   * refuse the agent, throw or return nothing. After a TypeError or an error with `syscall`, the agent
   * tries again. `hello.id` is only the agent's claim, so verify it before use.
   */
  readonly authorize: (
    hello: { readonly id?: string; readonly token?: string },
    request: Request,
  ) => Grant | null | undefined | Promise<Grant | null | undefined>;
  /**
   * Which tables, or parts of them, an agent sees.
   *
   * @defaultValue none
   */
  readonly tables?: ((agent: { readonly id: string }) => readonly TableView[]) | undefined;
  /** Answers a request on the leader with up to 256 KiB of JSON. Errors are logged, and the agent gets only a code. */
  readonly onRequest?: ((id: string, body: unknown) => unknown) | undefined;
  /**
   * Rate limit for each agent's requests, 10 to 1000000. Faster requests are delayed, and refused with
   * `ERR_AGENT_LIMIT` once 64 are pending.
   *
   * @defaultValue 100
   */
  readonly requestsPerSecond?: number | undefined;
  /**
   * Returns the name of the member that currently answers requests. Without one, requests wait up to 30 s.
   *
   * @defaultValue each gateway answers its own agents
   */
  readonly leader?: (() => string | undefined) | undefined;
  /**
   * This gateway's share of reconnecting agents, relative to other gateways: 0 to 1000.
   *
   * @defaultValue 1
   */
  readonly weight?: number | undefined;
  /**
   * Milliseconds between heartbeats, 1000 to 600000, until `setHeartbeat` sets it for all gateways.
   * An agent that misses three is down. Heartbeats cause most of the idle CPU load.
   *
   * @defaultValue 20000
   */
  readonly heartbeatMs?: number | undefined;
  /**
   * Milliseconds that the agents of a lost gateway stay `unknown` unless they reconnect. Use the same
   * value on all gateways.
   *
   * @defaultValue 15000
   */
  readonly graceMs?: number | undefined;
  /**
   * Where the gateways record which agents are up or down: `etcd(…)` of `networkdb/etcd`, whose `nodes()` then lists agents.
   *
   * @defaultValue none; gateways share the statuses by gossip only
   */
  readonly store?: AgentStore | undefined;
  /** Carries the type of the agents' state. @internal */
  readonly state?: State;
}

/** Options of `drain`. */
export interface DrainOptions extends Pick<WaitOptions, 'signal'> {
  /**
   * Milliseconds over which to disconnect the agents.
   *
   * @defaultValue 1 ms per agent
   */
  readonly overMs?: number | undefined;
}

/** Statistics of a gateway. */
export interface GatewayStats {
  /** Agents of this gateway, including disconnected ones that are not down yet. */
  readonly agents: number;
  /** Agents with an open connection. */
  readonly connected: number;
  /** Connections that are not authorized yet, or are being closed. */
  readonly waiting: number;
  /** Requests of this gateway's agents that have no answer yet. */
  readonly pendingRequests: number;
  /** Those of them that wait for a leader. */
  readonly heldRequests: number;
  /** `refused.*` counts connections closed before admission, `closed.*` those closed after it, `requests.*` how requests ended. */
  readonly counters: Readonly<Record<string, number>>;
}

/** Serves agents: light clients that are not cluster members. */
export class Gateway<State = unknown, Request = unknown> implements AsyncDisposable {
  /** All agents of the cluster. */
  readonly agents: Agents<State>;
  readonly #network: Network;
  readonly #counters = new Counters();
  readonly #directory: GatewayDirectory;
  readonly #subscriptions: Subscriptions;
  readonly #relay: Relay;
  readonly #requests: RequestRouter;
  readonly #sessions: Sessions<State>;
  readonly #handshakes: Handshakes<Request>;
  readonly #end = new AbortController();
  readonly #onClose: () => void;
  /** Set while the node drains and another gateway can take its agents. */
  #shedding: AbortController | null = null;

  /**
   * Use `serveAgents`.
   *
   * @param network - joined for this gateway, which leaves it on close
   * @internal
   */
  constructor(
    network: Network,
    options: GatewayOptions<State, Request, string | AgentGrant>,
    onClose: () => void,
  ) {
    const { weight = 1, heartbeatMs = 20_000 } = options;
    const authorize = inContext(options.authorize);
    const tables = options.tables && inContext(options.tables);
    const onRequest = options.onRequest && inContext(options.onRequest);
    const leader = options.leader && synchronous('leader', options.leader);
    const { clock, random, name: localName } = network.node;
    const logger = failureLogger(network.node.logger, clock);
    const [counters, { signal }] = [this.#counters, this.#end];
    this.#network = network;
    this.#onClose = onClose;
    const graceMs = options.graceMs ?? 15_000;
    const presence = network.presence('agents', json(readRecord<State>), { graceMs });
    this.agents = new Agents(presence);
    this.#directory = new GatewayDirectory(network, options.url, heartbeatMs);
    this.#subscriptions = new Subscriptions({
      ...{ clock, logger, counters },
      onUnserializable: (table, error) => {
        const text = `gateway: agents see a value of the table ${table} as absent, because it cannot be serialized as JSON: write it without BigInts and cycles, and let its codec add none`;
        network.node.warnOfUsage(
          text,
          { table, error: withMessage(error, 'JSON.stringify failed') },
          true,
        );
      },
    });
    this.#relay = new Relay(network, (call) => this.#serve(call), signal);
    this.#requests = new RequestRouter({
      ...{ network, counters, relay: this.#relay },
      leader: leader ?? (() => localName),
      handle: onRequest ?? noRequests,
    });
    const tablesOf = (id: string): readonly TableView[] => {
      try {
        return tables?.({ id }) ?? [];
      } catch (error) {
        network.node.warnOfUsage('gateway: tables threw, so an agent was refused', { error }, true);
        throw error;
      }
    };
    this.#sessions = new Sessions<State>({
      ...{ clock, random, counters, logger, localName, presence, graceMs },
      directory: this.#directory,
      subscriptions: this.#subscriptions,
      viewsOf: (id) => this.#subscriptions.share(checkViews(tablesOf(id), network.node)),
      ask: (request) => this.#requests.ask(request),
      requestsPerSecond: options.requestsPerSecond ?? 100,
      onSweep: () => {
        this.#directory.refresh();
        this.#subscriptions.sweep();
        this.#followNode();
      },
    });
    const authorizer = new Authorizer(network.node, authorize);
    this.#handshakes = new Handshakes<Request>({
      ...{ clock, counters },
      decide: (hello, request) => authorizer.decide(hello, request),
      admit: (admission) => this.#sessions.admit(admission),
    });
    this.#directory.setWeight(weight);
    this.#followNode();
    const stopReporting = network.node.report(() => {
      const { connected: agents, waiting, pendingRequests, heldRequests } = this.stats();
      return [
        { kind: 'gateway', network: network.name, agents, waiting, pendingRequests, heldRequests },
      ];
    });
    signal.addEventListener('abort', stopReporting);
    void this.#supervise(this.#directory.follow(signal, () => this.#pushGatewayList()));
    void this.#supervise(this.#watchDuplicates(presence, signal));
    const { store } = options;
    if (store)
      new Recorder(
        { store, network, agents: this.agents, gateways: this.#directory, graceMs },
        signal,
      );
  }

  /** Accepts a new connection. @internal */
  accept(socket: TextSocket, request: Request, raw: RawSocket): TextSocketHandlers {
    return this.#handshakes.accept(socket, request, raw);
  }

  /** Whether another connection from this address must be refused. @internal */
  isFull(address: string): boolean {
    return this.#end.signal.aborted || this.#shedding !== null || this.#handshakes.isFull(address);
  }

  /**
   * Sets the heartbeat interval for the whole cluster. Each agent learns it with its next heartbeat.
   *
   * @param ms - 1000 to 600000
   * @throws ConfigError `ERR_CONFIG_INVALID`; StateError `ERR_CLOSED`
   */
  setHeartbeat(ms: number): void {
    this.#assertOpen();
    const validator = new Validator();
    validator.check(isHeartbeat(ms), 'ms', ms, 'milliseconds from 1000 to 600000');
    validator.throwIfAny();
    this.#directory.setHeartbeat(ms);
  }

  /**
   * Changes this gateway's share of the agents that reconnect from now on. With 0 they avoid it.
   *
   * @throws ConfigError `ERR_CONFIG_INVALID`; StateError `ERR_CLOSED`
   */
  setWeight(weight: number): void {
    this.#assertOpen();
    const validator = new Validator();
    validator.check(isWeight(weight), 'weight', weight, 'a number from 0 to 1000');
    validator.throwIfAny();
    this.#directory.setWeight(weight);
  }

  /**
   * Sets the weight to 0 and gradually moves all agents to other gateways. Call it before `close()`.
   * `db.drain()` starts the same move, but cannot be awaited.
   * Each agent first gets its pending answers, which time out after 30 s. Its next gateway runs newer requests.
   * It also waits for the requests that this node, as the leader, is running for other gateways.
   *
   * @throws StateError `ERR_CLOSED`, `ERR_ARGUMENT_INVALID`; ConfigError; the signal's reason (the weight stays 0)
   */
  async drain(options: DrainOptions = {}): Promise<void> {
    this.#assertOpen();
    checkFields('drain', options, ['overMs', 'signal']);
    checkWait({ signal: options.signal });
    if (options.overMs !== undefined) {
      const validator = new Validator();
      validator.duration('overMs', options.overMs);
      validator.throwIfAny();
    }
    this.#directory.setWeight(0);
    await this.#moveAgents(options);
  }

  /** Follows `db.drain()` and `db.resume()`. */
  #followNode(): void {
    const { node } = this.#network;
    try {
      this.#directory.setPaused(node.isDraining);
      const mustShed = node.isDraining && this.#directory.hasOthers;
      if (mustShed === (this.#shedding !== null)) return;
      this.#shedding?.abort();
      this.#shedding = mustShed ? new AbortController() : null;
      if (this.#shedding !== null) void this.#shed(this.#shedding.signal);
    } catch (error) {
      node.logger.debug({ error }, 'gateway: its node has left or is closed');
    }
  }

  async #shed(signal: AbortSignal): Promise<void> {
    try {
      // Handshakes that had begun may still admit agents.
      do await this.#moveAgents({ signal });
      while (this.#handshakes.count > 0 || this.#sessions.connected().length > 0);
    } catch {
      // The node has resumed, or the gateway is closed.
    }
  }

  async #moveAgents(options: DrainOptions): Promise<void> {
    const { clock } = this.#network.node;
    const signal = AbortSignal.any([this.#end.signal, ...(options.signal ? [options.signal] : [])]);
    // Let the new gateway list reach the agents first.
    await sleep(clock, LIST_PUSH_MS, signal);
    const ids = this.#sessions.connected();
    const beganAt = clock.now();
    const { overMs = ids.length } = options;
    for (const [at, id] of ids.entries()) {
      const waitMs = beganAt + (overMs * at) / ids.length - clock.now();
      if (waitMs > 0) await sleep(clock, waitMs, signal);
      this.#sessions.drain(id);
    }
    while (this.#sessions.isDraining) await sleep(clock, DRAIN_POLL_MS, signal);
    // A node that is still the leader keeps getting requests, so later ones are not awaited.
    const isServing = this.#requests.watchServed();
    while (isServing()) await sleep(clock, DRAIN_POLL_MS, signal);
  }

  /**
   * Disconnects an agent from whichever gateway holds it, and marks it down. Its requests that have not
   * started are dropped. Only `authorize` keeps it from coming back, so withdraw its token first.
   *
   * @returns whether it was connected, once every gateway that this one sees has confirmed
   * @throws TimeoutError `ERR_TIMEOUT`: the gateways in `fields.missing` did not confirm within 5 s
   * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_CLOSED`
   */
  async disconnect(id: string): Promise<boolean> {
    this.#assertOpen();
    if (!isId(id))
      throw new StateError('ERR_ARGUMENT_INVALID', 'disconnect needs the id of an agent');
    const call = { kind: 'remove', id } as const;
    // The list of agents lags behind an agent that moves, so every gateway is told.
    const others = this.#network.peers().filter((name) => name !== this.#network.node.name);
    const listed = new Set(others.filter((name) => this.#directory.has(name)));
    const wasHere = this.#remove(id);
    const results = await Promise.all(
      others.map((name) => this.#relay.call(name, call, REMOVE_MS)),
    );
    // A member that refuses has no agents, unless it is a gateway that is stopping.
    const missing = others.filter((name, at) =>
      results[at] === 'unserved' ? listed.has(name) : typeof results[at] === 'string',
    );
    if (missing.length > 0) {
      const text = `the agent may still be connected to ${missing.join(', ')}, which did not confirm: call disconnect() again`;
      throw new TimeoutError('ERR_TIMEOUT', text, { missing });
    }
    return wasHere || results.some((each) => typeof each !== 'string' && each.text === 'true');
  }

  /** Sizes and counters, as a plain object. */
  stats(): GatewayStats {
    return {
      agents: this.#sessions.size,
      connected: this.#sessions.connected().length,
      waiting: this.#handshakes.count,
      ...this.#requests.counts,
      counters: this.#counters.snapshot(),
    };
  }

  /** Closes the gateway, and its agents move to others. The node and HTTP server keep running. Idempotent. */
  close(): void {
    if (this.#end.signal.aborted) return;
    this.#end.abort(closed());
    this.#onClose();
    this.#sessions.close();
    this.#subscriptions.stop();
    this.#requests.stop();
    try {
      this.#network.leave();
    } catch {
      // The node has left, or is closed.
    }
  }

  /** Closes the gateway, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
    await Promise.resolve();
  }

  #serve({ kind, id, body }: RelayCall): Promise<string> | string {
    return kind === 'ask' ? this.#requests.serve(id, body) : String(this.#remove(id));
  }

  #remove(id: string): boolean {
    this.#handshakes.revoke(id);
    return this.#sessions.remove(id);
  }

  /** Closes the gateway when a background task ends, which happens when the node closes. */
  async #supervise(task: Promise<void>): Promise<void> {
    try {
      await task;
    } catch (error) {
      if (!this.#end.signal.aborted) {
        this.#network.node.logger.error({ error }, 'gateway: closing because a table watch failed');
      }
    }
    this.close();
  }

  async #watchDuplicates(
    presence: Presence<AgentRecord<State>>,
    signal: AbortSignal,
  ): Promise<void> {
    for await (const { joins, updates } of presence.watch({ signal })) {
      for (const { id, member, status } of [...joins, ...updates]) {
        if (status === 'up' && member !== this.#network.node.name) this.#sessions.noteDuplicate(id);
      }
    }
  }

  async #pushGatewayList(): Promise<void> {
    for (const [at, id] of this.#sessions.connected().entries()) {
      this.#sessions.sendGatewayList(id);
      if (at % SLICE !== SLICE - 1) continue;
      await new Promise<void>((resolve) => {
        this.#network.node.clock.afterPendingInput(resolve);
      });
    }
  }

  #assertOpen(): void {
    if (this.#end.signal.aborted) throw closed();
  }
}

function closed(): StateError {
  return new StateError('ERR_CLOSED', 'this gateway is closed');
}

function noRequests(): never {
  throw new StateError('ERR_ARGUMENT_INVALID', 'an agent sent a request, but onRequest is not set');
}

function readRecord<State>(value: unknown): AgentRecord<State> {
  const { session, dial, since } = value as Record<string, unknown>;
  const isRecord = typeof session === 'string' && Number.isFinite(dial) && Number.isFinite(since);
  if (isRecord) return value as AgentRecord<State>;
  throw new TypeError('invalid agent record');
}

/** A changed gateway list reaches the agents within this time. */
const LIST_PUSH_MS = 200;
const DRAIN_POLL_MS = 20;
const REMOVE_MS = 5_000;
const SLICE = 256;
