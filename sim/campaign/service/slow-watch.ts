import type { Network, Table } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import type { EventFields } from '../history/events.ts';
import { SLOWLY_WATCHED } from '../history/events.ts';
import type { Caller } from './caller.ts';
import { codeOf } from './caller.ts';
import { labelOf } from './labels.ts';
import { SLOW_READ_MS } from './messages.ts';

/** Every burst overflows this. */
const BUFFER = 8;
/** The reader takes a break after this many changes. */
const CHANGES_AT_ONCE = 16;

/** A copy of a table, kept by a reader that cannot keep up. It starts again whenever it is told of an overflow. */
export class SlowWatch {
  readonly #caller: Caller;
  readonly #network: string;
  readonly #copy = new Map<string, string>();

  constructor(caller: Caller, network: Network, overflow: 'end' | 'resync', signal: AbortSignal) {
    this.#caller = caller;
    this.#network = network.name;
    const table = network.table(SLOWLY_WATCHED, utf8());
    caller.follow(this.#follow(table, overflow, signal), (error) => {
      if (error === null || signal.aborted) return;
      caller.record({ kind: 'watchFailed', network: network.name, error });
    });
  }

  read(): Pick<EventFields['read'], 'bySlowWatch'> {
    return { bySlowWatch: Array.from(this.#copy, ([key, value]) => `${key}: ${value}`) };
  }

  async #follow(
    table: Table<string>,
    overflow: 'end' | 'resync',
    signal: AbortSignal,
  ): Promise<void> {
    let count = 0;
    try {
      for await (const change of table.watch({ local: true, buffer: BUFFER, overflow, signal })) {
        if (change.kind === 'resync') this.#overflowed();
        else if (change.kind === 'delete') this.#copy.delete(change.key);
        else this.#copy.set(change.key, labelOf(change.value));
        if ((count += 1) % CHANGES_AT_ONCE === 0) await this.#caller.sleep(SLOW_READ_MS);
      }
    } catch (error) {
      if (codeOf(error) !== 'ERR_WATCH_OVERFLOW') throw error;
      this.#overflowed();
      return this.#follow(table, overflow, signal);
    }
  }

  #overflowed(): void {
    this.#copy.clear();
    this.#caller.record({ kind: 'overflowed', network: this.#network });
  }
}
