import type { Network } from '../../networkdb/index.ts';
import { GossipError, sleep, within } from '../../runtime/index.ts';
import type { AgentInfo } from './agents.ts';

/*
 * Only status changes are written, in batches. Heartbeats never reach the store.
 *
 * Each gateway records its own agents. If a gateway is gone, `membersFor` picks a replacement per agent.
 * The gateway may only be cut off, so the replacement takes back what it wrote if the agent is up again.
 *
 * A store can lose its data or go back to a snapshot, so each gateway also compares its own records now and then.
 */

/** A status change of an agent. */
export interface AgentRecording {
  readonly id: string;
  readonly status: 'up' | 'down';
  readonly gateway: string;
  readonly since: number;
}

/** A store for agent statuses: `networkdb/etcd`, or your own. */
export interface AgentStore {
  /** Stores the statuses of agents. */
  recordAgents(
    agents: readonly AgentRecording[],
    options: { readonly signal: AbortSignal },
  ): Promise<void>;
  /** Shows a gateway's agents as unknown for `forMs`, except those recorded later. 0 takes that back. */
  recordLostGateway?(
    gateway: string,
    forMs: number,
    options: { readonly signal: AbortSignal },
  ): Promise<void>;
  /** Lists the recorded agents. Gateways call it about once a minute, to restore lost records. The list may include nodes with other roles. */
  nodes(): Promise<
    Iterable<{
      readonly name: string;
      readonly role: string;
      readonly status: string;
      readonly gateway?: string;
    }>
  >;
}

/** Dependencies of {@link Recorder}. */
export interface RecorderParts {
  readonly store: AgentStore;
  readonly network: Network;
  readonly agents: {
    get(id: string): AgentInfo | undefined;
    watch(options: { readonly signal: AbortSignal }): AsyncIterable<AgentInfo>;
  };
  /** The members of the network that are gateways. */
  readonly gateways: { has(member: string): boolean };
  /** Time after which an agent that is recorded as up, but has not reconnected, is marked down. */
  readonly graceMs: number;
}

/** Records in a store which agents are up and which are down. */
export class Recorder {
  readonly #parts: RecorderParts;
  readonly #signal: AbortSignal;
  /** The latest unwritten change of each agent. */
  readonly #pending = new Map<string, AgentRecording>();
  /** The agents that this gateway has recorded as up. */
  readonly #written = new Map<string, string>();
  /** Agents of other gateways that this one has recorded as down, oldest first. */
  readonly #presumedDown = new Map<string, string>();
  /** Gateways that this one has marked as lost, and until when. */
  readonly #lost = new Map<string, number>();
  /** Chains the calls of `recordLostGateway`, so that the store gets them in order. */
  #marking = Promise.resolve();
  #isWriting = false;
  #hasOverflowed = false;

  constructor(parts: RecorderParts, signal: AbortSignal) {
    this.#parts = parts;
    this.#signal = signal;
    void this.#supervise(this.#follow());
    void this.#supervise(this.#expireOrphans());
    void this.#supervise(this.#restoreRecords());
  }

  /** A call that hangs counts as failed, so that it is logged and the recording goes on. */
  async #ask<T>(call: () => T | Promise<T>): Promise<T> {
    const { node } = this.#parts.network;
    const wait = {
      clock: node.clock,
      what: 'the store',
      timeoutMs: STORE_MS,
      signal: this.#signal,
    };
    try {
      return await within(wait, call());
    } catch (error) {
      // An outage of the built-in store is no mistake of the application.
      if (!this.#signal.aborted && !(error instanceof GossipError))
        node.warnOfUsage('gateway: the store threw, so its records are behind', { error }, true);
      throw error;
    }
  }

  /** Logs the failure of a background task, unless the gateway was closed. */
  async #supervise(task: Promise<void>): Promise<void> {
    try {
      await task;
    } catch (error) {
      if (this.#signal.aborted) return;
      this.#parts.network.node.logger.error({ error }, 'gateway: stopped recording agents');
    }
  }

  async #follow(): Promise<void> {
    for await (const agent of this.#parts.agents.watch({ signal: this.#signal })) this.#note(agent);
  }

  #note({ id, status, gateway, since }: AgentInfo): void {
    this.#noteGateway(gateway, status);
    // An unknown agent soon becomes up or down.
    if (status === 'unknown') return;
    const isBack = status === 'up' && this.#presumedDown.get(id) === gateway;
    this.#presumedDown.delete(id);
    if (isBack) return this.#add({ id, status, gateway, since });
    if (!this.#isResponsible(id, status, gateway)) {
      this.#pending.delete(id);
      this.#written.delete(id);
      return;
    }
    if (this.#written.get(id) === status) return;
    if (status === 'up') this.#written.set(id, status);
    else this.#written.delete(id);
    // Live agents bound the `up` records, but nothing bounds the ids that come and go.
    if (status === 'down' && this.#pending.size >= MAX_PENDING) this.#discard(id);
    else this.#add({ id, status, gateway, since });
  }

  #noteGateway(gateway: string, status: AgentInfo['status']): void {
    const { store, network, graceMs } = this.#parts;
    const { clock, logger, name } = network.node;
    for (const [each, until] of this.#lost) if (until <= clock.now()) this.#lost.delete(each);
    const isChange = status === (this.#lost.has(gateway) ? 'up' : 'unknown');
    if (!isChange || gateway === name) return;
    // Every gateway records the loss, because the one that `membersFor` picks may be lost too.
    const forMs = status === 'unknown' ? graceMs + MARK_MARGIN_MS : 0;
    if (forMs > 0) this.#lost.set(gateway, clock.now() + forMs);
    else this.#lost.delete(gateway);
    this.#marking = this.#marking
      .then(() =>
        this.#ask(() => store.recordLostGateway?.(gateway, forMs, { signal: this.#signal })),
      )
      .catch((error: unknown) => {
        if (!this.#signal.aborted)
          logger.warn({ error }, 'gateway: failed to record a lost gateway');
      });
  }

  #discard(id: string): void {
    this.#pending.delete(id);
    if (this.#hasOverflowed) return;
    this.#hasOverflowed = true;
    this.#parts.network.node.logger.warn(
      { limit: MAX_PENDING },
      'gateway: too many unwritten agent records',
    );
  }

  #isResponsible(id: string, status: 'up' | 'down', gateway: string): boolean {
    const { network, gateways } = this.#parts;
    if (gateway === network.node.name) return true;
    const isGone = status === 'down' && !network.peers().includes(gateway);
    if (!isGone) return false;
    // `membersFor` lists no gateway if all gateways drain and another kind of member does not. Every gateway then
    // writes the record.
    const first = network.membersFor(id).find((name) => gateways.has(name));
    return first === undefined || first === network.node.name;
  }

  #add(recording: AgentRecording): void {
    const { id, status, gateway } = recording;
    this.#pending.set(id, recording);
    if (status === 'down' && gateway !== this.#parts.network.node.name) {
      const [oldest = id] = this.#presumedDown.set(id, gateway).keys();
      if (this.#presumedDown.size > MAX_PENDING) this.#presumedDown.delete(oldest);
    }
    if (this.#isWriting) return;
    this.#isWriting = true;
    void this.#supervise(this.#write());
  }

  async #write(): Promise<void> {
    const { store, network } = this.#parts;
    let pauseMs = BATCH_MS;
    while (this.#pending.size > 0) {
      await sleep(network.node.clock, pauseMs, this.#signal);
      const batch = [...this.#pending.values()].slice(0, MAX_BATCH);
      try {
        await this.#ask(() => store.recordAgents(batch, { signal: this.#signal }));
        pauseMs = BATCH_MS;
      } catch (error) {
        this.#signal.throwIfAborted();
        network.node.logger.warn({ error }, 'gateway: failed to record agents, retrying');
        pauseMs = Math.min(2 * pauseMs, MAX_PAUSE_MS);
        continue;
      }
      for (const each of batch) {
        if (this.#pending.get(each.id) === each) this.#pending.delete(each.id);
      }
    }
    this.#isWriting = false;
    if (this.#hasOverflowed) void this.#supervise(this.#expireOrphans());
    this.#hasOverflowed = false;
  }

  /** Marks agents down whose record was discarded, or whose gateway died while no other was running. */
  async #expireOrphans(): Promise<void> {
    const { store, network, agents, graceMs } = this.#parts;
    for (let pauseMs = graceMs; ; pauseMs = MAX_PAUSE_MS) {
      await sleep(network.node.clock, pauseMs, this.#signal);
      try {
        for (const { name: id, role, status, gateway = '' } of await this.#ask(() =>
          store.nodes(),
        )) {
          const isOrphan = role === 'agent' && status !== 'down' && agents.get(id) === undefined;
          if (!isOrphan || !this.#isResponsible(id, 'down', gateway)) continue;
          this.#add({ id, status: 'down', gateway, since: 0 });
        }
        return;
      } catch (error) {
        this.#signal.throwIfAborted();
        network.node.logger.warn({ error }, 'gateway: failed to read the recorded agents');
      }
    }
  }

  async #restoreRecords(): Promise<void> {
    const { clock, logger } = this.#parts.network.node;
    for (let recordCount = 0; ;) {
      await sleep(clock, Math.max(COMPARE_MS, recordCount * COMPARE_MS_PER_RECORD), this.#signal);
      try {
        recordCount = await this.#compare();
      } catch (error) {
        this.#signal.throwIfAborted();
        logger.warn({ error }, 'gateway: failed to read the recorded agents');
      }
    }
  }

  /**
   * Rewrites the records of this gateway's agents that are missing or wrong. Those of other gateways stay, or
   * the sides of a partition would keep overwriting each other.
   *
   * @returns the length of the store's list
   */
  async #compare(): Promise<number> {
    const { store, network, agents } = this.#parts;
    const { name: own } = network.node;
    const missing = new Set(this.#written.keys());
    // The list may be older than these writes.
    const unsettled = new Set(this.#pending.keys());
    const records = [...(await this.#ask(() => store.nodes()))];
    for (const { name: id, role, status, gateway } of records) {
      if (role !== 'agent' || status === 'down' || (gateway ?? own) !== own) continue;
      if (missing.delete(id) || unsettled.has(id) || this.#pending.has(id)) continue;
      // A record that names no gateway may be another's.
      if (gateway === own && agents.get(id) === undefined)
        this.#add({ id, status: 'down', gateway, since: 0 });
    }
    for (const id of missing) {
      const agent = agents.get(id);
      if (agent?.status !== 'up' || agent.gateway !== own) continue;
      this.#add({ id, status: 'up', gateway: own, since: agent.since });
    }
    return records.length;
  }
}

const STORE_MS = 60_000;
const BATCH_MS = 100;
const MAX_BATCH = 100;
const MAX_PENDING = 10_000;
/** Time to record the agents of a lost gateway as down. */
const MARK_MARGIN_MS = 60_000;
const MAX_PAUSE_MS = 30_000;
const COMPARE_MS = 60_000;
/** Long lists are read less often. */
const COMPARE_MS_PER_RECORD = 5;
