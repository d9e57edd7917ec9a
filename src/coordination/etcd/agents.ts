import type { Clock } from '../../runtime/index.ts';
import { TransportError, utf8 } from '../../runtime/index.ts';
import type { Rpc } from './grpc/api.ts';
import { Lease } from './lease.ts';

/*
 * Agent records in etcd: versioned JSON under `agents/ID`. Records of agents that are down expire
 * after a day, so the list does not grow forever.
 *
 * `lost/GATEWAY` says that the other gateways have lost one. It makes the older `up` records of that
 * gateway's agents unknown in one write, and cannot overwrite the record of an agent that has moved.
 */

/** The recorded status of an agent. */
export interface RecordedAgent {
  readonly id: string;
  readonly status: 'up' | 'down';
  /** Name of the member that it is or was last connected to. */
  readonly gateway: string;
  /** When it connected, in milliseconds since 1970. */
  readonly since: number;
}

interface Parts {
  readonly rpc: Rpc;
  readonly clock: Clock;
  readonly prefix: string;
}

/** Writes what gateways know about agents. Its methods throw TransportError with `ERR_STORE_…`. */
export class AgentRecords {
  readonly #parts: Parts;
  /** The lease that all `down` records of an hour share. */
  #lease: Lease | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Writes records in batched transactions. */
  async record(agents: readonly RecordedAgent[], signal: AbortSignal): Promise<void> {
    for (let at = 0; at < agents.length; at += MAX_OPERATIONS) {
      const batch = agents.slice(at, at + MAX_OPERATIONS);
      await this.#write(batch, signal).catch((error: unknown) => {
        // The lease was revoked, or etcd has lost its data.
        if (!(error instanceof TransportError && /lease not found/.test(error.message)))
          throw error;
        this.#lease = null;
        return this.#write(batch, signal);
      });
    }
  }

  /** Marks a gateway as lost for a time. 0 removes the mark. */
  async markLost(gateway: string, forMs: number, signal: AbortSignal): Promise<void> {
    const { rpc, prefix } = this.#parts;
    const key = utf8(`${prefix}lost/${gateway}`);
    const lease = forMs > 0 ? await Lease.grant(this.#parts, forMs, signal) : null;
    const value = utf8(JSON.stringify({ version: VERSION }));
    const change = lease === null ? { delete: { key } } : { put: { key, value, lease: lease.id } };
    await rpc.call('txn', { success: [change] }, signal);
  }

  async #write(agents: readonly RecordedAgent[], signal: AbortSignal): Promise<void> {
    const { rpc, clock, prefix } = this.#parts;
    const leftMs = (this.#lease?.expiresAt ?? -Infinity) - clock.now();
    if (leftMs < FORGET_MS - SHARE_MS && agents.some(({ status }) => status === 'down')) {
      this.#lease = await Lease.grant(this.#parts, FORGET_MS, signal);
    }
    const success = agents.map(({ id, ...agent }) => {
      const value = utf8(JSON.stringify({ version: VERSION, ...agent }));
      const lease = agent.status === 'down' ? (this.#lease?.id ?? 0n) : 0n;
      return { put: { key: utf8(`${prefix}agents/${id}`), value, lease } };
    });
    await rpc.call('txn', { success }, signal);
  }
}

/** Returns null unless the text is a valid record of this version. */
export function decodeAgent(text: string): Omit<RecordedAgent, 'id'> | null {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return null;
  }
  const { version, status, gateway, since } = (value ?? {}) as Record<string, unknown>;
  if (version !== VERSION || (status !== 'up' && status !== 'down')) return null;
  if (typeof gateway !== 'string' || typeof since !== 'number') return null;
  return { status, gateway, since };
}

const VERSION = 1;
const FORGET_MS = 86_400_000;
const SHARE_MS = 3_600_000;
/** etcd allows at most 128 operations per transaction. */
const MAX_OPERATIONS = 100;
