import type { Network, Service } from '../../networkdb/index.ts';
import { json, utf8 } from '../../networkdb/index.ts';
import { GossipError } from '../../runtime/index.ts';

/** What one gateway wants from another: to run an agent's request, or to disconnect the agent. */
export interface RelayCall {
  readonly kind: 'ask' | 'remove';
  /** The agent. */
  readonly id: string;
  readonly body?: unknown;
}

/** How a call ended. After `lost` it may have run; after `notRun` it did not. `unserved` comes from a member that is no gateway, or is stopping. */
export type RelayResult = { readonly text: string } | 'lost' | 'notRun' | 'unserved';

/** Sends calls to other gateways, and answers theirs. */
export class Relay {
  readonly #service: Service<RelayCall, string>;

  /** @param signal - when it aborts, the relay stops answering */
  constructor(
    network: Network,
    serve: (call: RelayCall) => Promise<string> | string,
    signal: AbortSignal,
  ) {
    this.#service = network.service<RelayCall, string>('gateway', {
      request: json(readRelayCall),
      reply: utf8(),
    });
    this.#service.serve((call) => serve(call), { signal });
  }

  /** Calls another gateway. Never rejects. */
  async call(member: string, call: RelayCall, timeoutMs: number): Promise<RelayResult> {
    try {
      return { text: await this.#service.call(member, call, { timeoutMs }) };
    } catch (error) {
      const { reason, mayHaveRun } = error instanceof GossipError ? error.fields : NO_FIELDS;
      if (reason === 'unserved') return reason;
      return mayHaveRun === false ? 'notRun' : 'lost';
    }
  }
}

/** @throws TypeError unless the value is a call */
export function readRelayCall(value: unknown): RelayCall {
  const { kind, id, body } = (value ?? {}) as Record<string, unknown>;
  if ((kind === 'ask' || kind === 'remove') && typeof id === 'string') return { kind, id, body };
  throw new TypeError('invalid relay call');
}

const NO_FIELDS: GossipError['fields'] = {};
