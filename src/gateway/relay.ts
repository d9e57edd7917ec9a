import type { Channel, Network } from '../networkdb/index.ts';
import { json } from '../networkdb/index.ts';
import type { Timer } from '../runtime/index.ts';
import { GossipError } from '../runtime/index.ts';

/*
 * Calls between gateways, over a channel. Gateways of 0.2 know only `ask`, and skip other calls.
 *
 *   {ask: n, id, body}    run an agent's request
 *   {remove: n, id}       disconnect an agent
 *   {answer: n, text}     the result of either
 */

/** What one gateway wants from another. */
export interface RelayCall {
  readonly kind: 'ask' | 'remove';
  /** The agent. */
  readonly id: string;
  readonly body?: unknown;
}

/** How a call ended. After `lost` it may have run; after `unsent` it did not. */
export type RelayResult = { readonly text: string } | 'lost' | 'unsent';

type RelayMessage =
  | { readonly ask: number; readonly id: string; readonly body?: unknown }
  | { readonly remove: number; readonly id: string }
  | { readonly answer: number; readonly text: string };

interface Pending {
  readonly member: string;
  readonly timer: Timer;
  readonly resolve: (result: RelayResult) => void;
}

/** Sends calls to other gateways, and answers theirs. */
export class Relay {
  readonly #network: Network;
  readonly #serve: (call: RelayCall) => Promise<string> | string;
  readonly #channel: Channel<RelayMessage>;
  readonly #pending = new Map<number, Pending>();
  #count: number;

  constructor(
    network: Network,
    serve: (call: RelayCall) => Promise<string> | string,
    signal: AbortSignal,
  ) {
    this.#network = network;
    this.#serve = serve;
    // Others may still answer calls from before a restart. Their numbers must not match new ones.
    this.#count = network.node.random.uint32() * 2 ** 20;
    this.#channel = network.channel('requests', json(readRelayMessage));
    void this.#listen(signal);
  }

  /** Calls another gateway. Never rejects. */
  call(member: string, { kind, id, body }: RelayCall, timeoutMs: number): Promise<RelayResult> {
    const number = (this.#count += 1);
    return new Promise((resolve) => {
      const timer = this.#network.node.clock.schedule(timeoutMs, () => this.#end(number, 'lost'));
      this.#pending.set(number, { member, timer, resolve });
      const message = kind === 'ask' ? { ask: number, id, body } : { remove: number, id };
      this.#channel.send(member, message).catch((error: unknown) => {
        this.#end(number, isUnsent(error) ? 'unsent' : 'lost');
      });
    });
  }

  /** Ends the calls to gateways that are gone. */
  sweep(): void {
    if (this.#pending.size === 0) return;
    const alive = new Set(this.#network.peers());
    for (const [number, { member }] of this.#pending) {
      if (!alive.has(member)) this.#end(number, 'lost');
    }
  }

  /** Ends all calls. */
  stop(): void {
    for (const number of this.#pending.keys()) this.#end(number, 'lost');
  }

  async #listen(signal: AbortSignal): Promise<void> {
    try {
      for await (const { from, message } of this.#channel.watch({ signal })) {
        if ('ask' in message) {
          void this.#answer(from, message.ask, { kind: 'ask', id: message.id, body: message.body });
        } else if ('remove' in message) {
          void this.#answer(from, message.remove, { kind: 'remove', id: message.id });
        } else if (this.#pending.get(message.answer)?.member === from) {
          this.#end(message.answer, { text: message.text });
        }
      }
    } catch (error) {
      if (signal.aborted) return;
      this.#network.node.logger.error({ error }, 'gateway: stopped relaying requests');
    }
  }

  async #answer(member: string, answer: number, call: RelayCall): Promise<void> {
    try {
      await this.#channel.send(member, { answer, text: await this.#serve(call) });
    } catch (error) {
      const { logger } = this.#network.node;
      logger.debug({ member, error }, 'gateway: an answer did not reach its gateway');
    }
  }

  #end(number: number, result: RelayResult): void {
    const pending = this.#pending.get(number);
    if (pending === undefined) return;
    this.#pending.delete(number);
    pending.timer.cancel();
    pending.resolve(result);
  }
}

function isUnsent(error: unknown): boolean {
  if (!(error instanceof GossipError)) return false;
  const isRefused = error.code === 'ERR_MEMBER_UNKNOWN' || error.code === 'ERR_CHANNEL_LIMIT';
  return isRefused || error.fields['mayHaveHappened'] === false;
}

/** @throws TypeError unless the value is exactly one kind of message */
export function readRelayMessage(value: unknown): RelayMessage {
  const { ask, remove, answer, id, text } = (value ?? {}) as Record<string, unknown>;
  const numbers = [ask, remove, answer].filter((each) => each !== undefined);
  const isNumbered = numbers.length === 1 && Number.isSafeInteger(numbers[0]);
  if (isNumbered && typeof (answer === undefined ? id : text) === 'string') {
    return value as RelayMessage;
  }
  throw new TypeError('invalid relay message');
}
