import type { Network, Table } from 'networkdb';
import { json } from 'networkdb';
import type { Payment } from './messages.ts';

/** Writes that must not be lost: each counts as made only once `flush()` has resolved. */
export class Payments {
  readonly #network: Network;
  readonly #table: Table<number>;

  constructor(network: Network) {
    this.#network = network;
    this.#table = network.table('payments', json<number>(), { lifetime: 'network' });
  }

  /** Makes payments, one after the other. @returns those that are confirmed */
  async pay(payer: string, count: number): Promise<Payment[]> {
    const confirmed: Payment[] = [];
    for (let number = 1; number <= count; number += 1) {
      const [id, cents] = [`${payer}/${number}`, 100 * number];
      this.#table.set(id, cents);
      await this.#network.flush(); // the other members have it, and it is on a disk
      confirmed.push([id, cents]);
    }
    return confirmed;
  }

  list(): Payment[] {
    return [...this.#table.entries()].map(({ key, value }) => [key, value]);
  }
}
