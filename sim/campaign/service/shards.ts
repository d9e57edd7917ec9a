import type { Network } from '../../../src/networkdb/index.ts';
import type { EventFields } from '../history/events.ts';
import { SHARDS } from '../history/events.ts';
import type { Caller } from './caller.ts';

/** A service's share of the keys on one network. */
export class Shards {
  readonly #caller: Caller;
  readonly #network: Network;
  /** A key that was gained twice, or lost without being owned, is listed twice. */
  readonly #watched: string[] = [];

  constructor(caller: Caller, network: Network, signal: AbortSignal) {
    this.#caller = caller;
    this.#network = network;
    caller.follow(this.#follow(signal), (error) => {
      if (error === null || signal.aborted) return;
      caller.record({ kind: 'watchFailed', network: network.name, error });
    });
  }

  read(): Pick<EventFields['read'], 'owned' | 'ownedByWatch' | 'tags'> {
    const { db } = this.#caller;
    const peers = db.peers(this.#network.name);
    return {
      owned: SHARDS.filter((key) => this.#network.membersFor(key)[0] === db.name),
      ownedByWatch: [...this.#watched],
      tags: Object.fromEntries(peers.map(({ name, tags }) => [name, tags['zone']])),
    };
  }

  async #follow(signal: AbortSignal): Promise<void> {
    for await (const { gained, lost } of this.#network.watchOwned(SHARDS, { signal })) {
      for (const key of lost) {
        if (this.#watched.includes(key)) this.#watched.splice(this.#watched.indexOf(key), 1);
        else this.#watched.push(key, key);
      }
      this.#watched.push(...gained);
    }
  }
}
