import type { Clock } from '../runtime/index.ts';
import { utf8 } from '../runtime/index.ts';
import type { Rpc } from './grpc/api.ts';
import { Lease } from './lease.ts';

/*
 * Agent records in etcd: versioned JSON under `agents/`. Records of agents that are down expire
 * after a day, so the list does not grow forever.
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

/** Writes agent records in batched transactions. @throws TransportError with `ERR_STORE_…` */
export async function recordAgents(
  parts: { readonly rpc: Rpc; readonly clock: Clock; readonly prefix: string },
  agents: readonly RecordedAgent[],
  signal: AbortSignal,
): Promise<void> {
  const isAnyDown = agents.some(({ status }) => status === 'down');
  const lease = isAnyDown ? (await Lease.grant(parts, FORGET_MS, signal)).id : 0n;
  for (let at = 0; at < agents.length; at += MAX_OPERATIONS) {
    const success = agents.slice(at, at + MAX_OPERATIONS).map(({ id, ...agent }) => {
      const value = utf8(JSON.stringify({ version: VERSION, ...agent }));
      const key = utf8(`${parts.prefix}agents/${id}`);
      return { put: { key, value, lease: agent.status === 'down' ? lease : 0n } };
    });
    await parts.rpc.call('txn', { compare: [], success }, signal);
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
/** etcd allows at most 128 operations per transaction. */
const MAX_OPERATIONS = 100;
