import type { Address, GossipError } from '../../runtime/index.ts';
import { formatAddress } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import type { StreamClient } from './stream-client.ts';

/*
 * A message on a new stream takes three round trips: to connect, for the handshake, and to be delivered. The first two
 * need no message, so a sender that will soon have one dials ahead. The peer sees an ordinary stream whose request is
 * a little late. Noise could carry data in its first message, but that has no forward secrecy, and can be replayed.
 */

/** Dialling takes twice as long as sending, so this many keep a series of messages going. */
const SPARES = 2;

type Done = (error: GossipError | null) => void;

interface Spare {
  payload: Uint8Array;
  /** Set when a message has taken the stream. */
  done?: Done;
  /** Set when the handshake has ended. */
  send?: () => void;
  readonly cancel: () => void;
}

/** Sends user messages, each on a stream of its own, which may have been dialled ahead. */
export class SpareStreams {
  readonly #context: Uses<'config' | 'streamEnds'> & { readonly client: StreamClient };
  /** By address, oldest first. */
  readonly #spares = new Map<string, Set<Spare>>();

  constructor(context: Uses<'config' | 'streamEnds'> & { readonly client: StreamClient }) {
    this.#context = context;
  }

  /** @param filler - a message without effect, for a stream that stays unused. The peer would count an empty one as broken */
  dialAhead(to: Address, filler: Uint8Array): void {
    const { client, config, streamEnds } = this.#context;
    if (!streamEnds.hasHandshake) return;
    const address = formatAddress(to);
    const spares = this.#spares.getOrInsert(address, new Set());
    for (let count = spares.size; count < SPARES; count += 1) {
      const request = () => (
        this.#drop(address, spare),
        { type: 'user', payload: spare.payload } as const
      );
      const hold = (send: () => void): void => (spare.done ? send() : void (spare.send = send));
      const options = {
        wantsReply: false,
        timeoutMs: config.limits.streamTimeoutMs,
        readsBrotli: true,
        hold,
      };
      const spare: Spare = { payload: filler, cancel: () => cancel() };
      spares.add(spare);
      const cancel = client.exchange(to, request, options, (error) => {
        this.#drop(address, spare);
        spare.done?.(error);
      });
    }
  }

  /** @returns a function that cancels the send */
  send(to: Address, payload: Uint8Array, readsBrotli: boolean, done: Done): () => void {
    const { client, config } = this.#context;
    const address = formatAddress(to);
    const [spare] = this.#spares.get(address) ?? [];
    const options = { wantsReply: false, timeoutMs: config.limits.streamTimeoutMs, readsBrotli };
    if (spare === undefined) return client.exchange(to, { type: 'user', payload }, options, done);
    this.#drop(address, spare);
    Object.assign(spare, { payload, done }).send?.();
    return spare.cancel;
  }

  #drop(address: string, spare: Spare): void {
    const spares = this.#spares.get(address);
    if (spares?.delete(spare) === true && spares.size === 0) this.#spares.delete(address);
  }
}
