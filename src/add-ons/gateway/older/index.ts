import type { Channel, Network } from '../../../networkdb/index.ts';
import { json } from '../../../networkdb/index.ts';
import type { Timer } from '../../../runtime/index.ts';

/*
 * Gateways of 0.2 have no services. They relay agents' requests over a channel:
 *
 *   {ask: n, id, body}  ──>  {answer: n, text}
 */

/** Runs an agent's request, and returns the answer as text. */
type Serve = (id: string, body: unknown) => Promise<string> | string;

type RelayMessage =
  | { readonly ask: number; readonly id: string; readonly body?: unknown }
  | { readonly answer: number; readonly text: string };

interface Pending {
  readonly member: string;
  readonly timer: Timer;
  readonly resolve: (answer: string | null) => void;
}

/** Exchanges requests with gateways of 0.2. */
export class OlderRelay {
  readonly #network: Network;
  readonly #serve: Serve;
  readonly #channel: Channel<RelayMessage>;
  readonly #pending = new Map<number, Pending>();
  #count: number;

  constructor(network: Network, serve: Serve, signal: AbortSignal) {
    this.#network = network;
    this.#serve = serve;
    // Others may still answer calls from before a restart. Their numbers must not match new ones.
    this.#count = network.node.random.uint32() * 2 ** 20;
    this.#channel = network.channel('requests', json(readRelayMessage));
    void this.#listen(signal);
  }

  /** Returns the member's answer, or null if it is lost. */
  ask(
    member: string,
    request: { readonly id: string; readonly body?: unknown },
    timeoutMs: number,
  ): Promise<string | null> {
    const ask = (this.#count += 1);
    return new Promise((resolve) => {
      const lose = (): void => this.#end(ask, null);
      const timer = this.#network.node.clock.schedule(timeoutMs, lose);
      this.#pending.set(ask, { member, timer, resolve });
      this.#channel.send(member, { ask, id: request.id, body: request.body }).catch(lose);
    });
  }

  /** Ends the calls to gateways that are gone. */
  sweep(): void {
    if (this.#pending.size === 0) return;
    const alive = new Set(this.#network.peers());
    for (const [number, { member }] of this.#pending) {
      if (!alive.has(member)) this.#end(number, null);
    }
  }

  /** Ends all calls. */
  stop(): void {
    for (const number of this.#pending.keys()) this.#end(number, null);
  }

  async #listen(signal: AbortSignal): Promise<void> {
    try {
      for await (const { from, message } of this.#channel.watch({ signal })) {
        if (!('answer' in message)) void this.#answer(from, message);
        else if (this.#pending.get(message.answer)?.member === from)
          this.#end(message.answer, message.text);
      }
    } catch (error) {
      if (signal.aborted) return;
      this.#network.node.logger.error({ error }, 'gateway: stopped relaying requests');
    }
  }

  async #answer(
    member: string,
    { ask, id, body }: Extract<RelayMessage, { ask: number }>,
  ): Promise<void> {
    try {
      await this.#channel.send(member, { answer: ask, text: await this.#serve(id, body) });
    } catch (error) {
      const { logger } = this.#network.node;
      logger.debug({ member, error }, 'gateway: an answer did not reach its gateway');
    }
  }

  #end(number: number, answer: string | null): void {
    const pending = this.#pending.get(number);
    if (pending === undefined) return;
    this.#pending.delete(number);
    pending.timer.cancel();
    pending.resolve(answer);
  }
}

/** @throws TypeError unless the value is exactly one kind of message */
export function readRelayMessage(value: unknown): RelayMessage {
  const { ask, answer, id, text } = (value ?? {}) as Record<string, unknown>;
  const numbers = [ask, answer].filter((each) => each !== undefined);
  const isNumbered = numbers.length === 1 && Number.isSafeInteger(numbers[0]);
  if (isNumbered && typeof (answer === undefined ? id : text) === 'string') {
    return value as RelayMessage;
  }
  throw new TypeError('invalid relay message');
}
