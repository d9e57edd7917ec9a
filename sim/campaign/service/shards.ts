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
    const { majorityOf } = caller.workload;
    const loops = [this.#follow(signal)];
    if (majorityOf !== undefined) loops.push(this.#followMajority(majorityOf, signal));
    for (const loop of loops) {
      caller.follow(loop, (error) => {
        if (error === null || signal.aborted) return;
        caller.record({ kind: 'watchFailed', network: network.name, error });
      });
    }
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

  async #followMajority(majorityOf: number, signal: AbortSignal): Promise<void> {
    const network = this.#network.name;
    for await (const change of this.#network.watchOwned(SHARDS, { majorityOf, signal })) {
      this.#caller.record({ kind: 'owns', network, ...change, majorityOf });
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    for await (const { gained, lost } of this.#network.watchOwned(SHARDS, { signal })) {
      this.#caller.record({ kind: 'owns', network: this.#network.name, gained, lost });
      for (const key of lost) {
        if (this.#watched.includes(key)) this.#watched.splice(this.#watched.indexOf(key), 1);
        else this.#watched.push(key, key);
      }
      this.#watched.push(...gained);
    }
  }
}
