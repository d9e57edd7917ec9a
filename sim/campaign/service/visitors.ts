import type { Network, Presence, PresenceEntry, Tracked } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import { presenceLine } from '../history/events.ts';
import type { Caller } from './caller.ts';

/** How long entries of a process that has ended stay listed. */
export const GRACE_MS = 2_000;

/** A service's use of presence on one network. */
export class Visitors {
  readonly #caller: Caller;
  readonly #network: string;
  readonly #presence: Presence<string>;
  readonly #tracked = new Map<string, Tracked<string>>();
  /** Watches do not say which of an id's entries changed, so this keeps only how many each id has. */
  readonly #watched = new Map<string, number>();

  /** @param signal - aborts when the service leaves the network, which ends the watch */
  constructor(caller: Caller, network: Network, signal: AbortSignal) {
    this.#caller = caller;
    this.#network = network.name;
    this.#presence = network.presence('online', utf8(), { graceMs: GRACE_MS });
    caller.follow(this.#follow(signal), (error) => {
      if (error === null || signal.aborted) return;
      caller.record({ kind: 'watchFailed', network: network.name, error });
    });
  }

  /** Tracks an id, or changes its state if it is tracked here. */
  track(id: string): void {
    const state = this.#caller.nextLabel();
    const known = this.#tracked.get(id);
    if (known === undefined) this.#tracked.set(id, this.#presence.track(id, state));
    else known.update(state);
    this.#caller.record({ kind: 'tracked', network: this.#network, id, state });
  }

  end(id: string): void {
    this.#tracked.get(id)?.end();
    if (!this.#tracked.delete(id)) return;
    this.#caller.record({ kind: 'tracked', network: this.#network, id, state: null });
  }

  read(): { present: readonly string[]; presentByWatch: readonly string[] } {
    const line = ({ member, id, state, status }: PresenceEntry<string>): string =>
      presenceLine(member, id, state, status);
    return {
      present: this.#presence.entries().map(line),
      presentByWatch: [...this.#watched].flatMap(([id, count]) =>
        Array<string>(Math.abs(count)).fill(count < 0 ? `${id} left twice` : id),
      ),
    };
  }

  async #follow(signal: AbortSignal): Promise<void> {
    for await (const { joins, leaves } of this.#presence.watch({ signal })) {
      for (const { id } of joins) this.#watched.set(id, (this.#watched.get(id) ?? 0) + 1);
      for (const { id } of leaves) this.#watched.set(id, (this.#watched.get(id) ?? 0) - 1);
    }
  }
}
