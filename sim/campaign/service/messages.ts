import type { Channel, Network } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import { TICKER } from '../history/events.ts';
import type { Caller } from './caller.ts';
import { outcomeOf } from './caller.ts';
import { labelOf, padded } from './labels.ts';
import { subscribeTo } from './subscriptions.ts';

/** The channel that floods go to, and that some members read slowly. */
export const AUDIT = 'audit';
/** The channel that sends only to its watchers. */
const ROOMS = 'rooms';
export const SLOW_READ_MS = 100;

/** A service's use of the channels of one network. */
export class Messages {
  readonly #caller: Caller;
  readonly #network: string;
  readonly #channels = new Map<string, Channel<string>>();
  readonly #watches = new Map<string, AbortController>();
  /** What closes each channel's subscription. */
  readonly #subscriptions = new Map<string, () => void>();

  constructor(caller: Caller, network: Network) {
    this.#caller = caller;
    this.#network = network.name;
    for (const name of ['news', AUDIT]) this.#channels.set(name, network.channel(name, utf8()));
    const route = { route: 'watchers' } as const;
    this.#channels.set(ROOMS, network.channel(ROOMS, utf8(), route));
    if (!caller.has('drop')) return;
    this.#channels.set(TICKER, network.channel(TICKER, utf8(), { ...route, onSlow: 'drop' }));
  }

  get names(): readonly string[] {
    return [...this.#channels.keys()];
  }

  isListening(channel: string): boolean {
    return this.#watches.has(channel);
  }

  listen(channel: string, isSlow = false): void {
    const source = this.#channels.get(channel);
    if (source === undefined || this.#watches.has(channel)) return;
    const { record, follow, sleep } = this.#caller;
    const at = { network: this.#network, channel };
    const ending = new AbortController();
    const watch = source.watch({ signal: ending.signal });
    this.#watches.set(channel, ending);
    const begin = (): void => {
      if (this.#watches.get(channel) === ending) record({ kind: 'listening', ...at, isSlow });
    };
    if ([ROOMS, TICKER].includes(channel)) watch.ready.then(begin, () => undefined);
    else begin();
    const loop = async (): Promise<void> => {
      for await (const { from, message } of watch) {
        record({ kind: 'received', ...at, from, id: labelOf(message) });
        if (isSlow) await sleep(SLOW_READ_MS);
      }
    };
    follow(loop(), (error) => {
      if (ending.signal.aborted) return;
      this.#watches.delete(channel);
      this.#unsubscribe(channel);
      record({ kind: 'deaf', ...at, error });
    });
  }

  stopListening(channel: string): void {
    const ending = this.#watches.get(channel);
    if (ending === undefined) return;
    this.#watches.delete(channel);
    this.#unsubscribe(channel);
    this.#caller.record({ kind: 'deaf', network: this.#network, channel, error: null });
    ending.abort();
  }

  /** Opens a subscription beside a channel's watch, or closes the one that is open. */
  toggleSubscription(channel: string): void {
    const source = this.#channels.get(channel);
    if (source === undefined || !this.#watches.has(channel) || this.#unsubscribe(channel)) return;
    this.#subscriptions.set(channel, subscribeTo(this.#caller, this.#network, source));
  }

  /** @param to - null to publish */
  async send(channel: string, to: string | null, length: number): Promise<void> {
    const target = this.#channels.get(channel);
    if (target === undefined) return;
    const { record, nextLabel } = this.#caller;
    const message = padded(nextLabel(), length);
    const id = labelOf(message);
    record({ kind: 'sending', network: this.#network, channel, id, to });
    const error = await outcomeOf(to === null ? target.publish(message) : target.send(to, message));
    record({ kind: 'sent', id, error });
  }

  /** @returns whether the channel had a subscription */
  #unsubscribe(channel: string): boolean {
    this.#subscriptions.get(channel)?.();
    return this.#subscriptions.delete(channel);
  }
}
