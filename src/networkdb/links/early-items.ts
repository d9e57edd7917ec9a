import type { LaneId } from '../../codec/index.ts';
import type { Uses } from '../replica/context.ts';

/*
 * Members send to a node as soon as they see it on a network, while the application still awaits `joinNetwork()` and
 * can neither watch nor serve yet. The node keeps the items (batches of messages, or requests) that arrive meanwhile
 * for the first watch or handler of that channel or service, until a second after the join.
 */

/** The items that are kept during one join. */
export class KeptItems<T> {
  /** Whether the join itself has ended. */
  isSynced = false;
  /** By the name of the channel or service. */
  readonly #items = new Map<string, T[]>();
  #costBytes = 0;

  get isFull(): boolean {
    return this.#costBytes >= MAX_KEPT_BYTES;
  }

  has({ name }: LaneId): boolean {
    return this.#items.has(name);
  }

  add({ name }: LaneId, item: T, costBytes: number): void {
    const items = this.#items.get(name) ?? [];
    items.push(item);
    this.#items.set(name, items);
    this.#costBytes += costBytes;
  }

  take({ name }: LaneId): readonly T[] {
    const items = this.#items.get(name) ?? [];
    this.#items.delete(name);
    return items;
  }

  takeAll(): readonly T[] {
    const items = [...this.#items.values()].flat();
    this.#items.clear();
    return items;
  }
}

/**
 * Keeps early items until the application has had a chance to watch or serve. Channels and services each have an
 * instance.
 */
export class EarlyItems<T> {
  readonly #state: Uses<'life'>;
  readonly #onUntaken: (item: T) => void;
  readonly #joining = new Map<string, KeptItems<T>>();

  /** @param onUntaken - called with each item that is left when the time is up */
  constructor(state: Uses<'life'>, onUntaken: (item: T) => void) {
    this.#state = state;
    this.#onUntaken = onUntaken;
  }

  /** Starts to keep a network's items. @returns the function to call when its first sync has ended */
  begin(network: string): () => void {
    const kept = new KeptItems<T>();
    this.#joining.set(network, kept);
    return () => {
      kept.isSynced = true;
      this.#state.life.after(CHANCE_MS, () => {
        if (this.#joining.get(network) === kept) this.#joining.delete(network);
        this.#release(kept);
      });
    };
  }

  /** Stops keeping items for all networks, and passes those that nobody has taken to `onUntaken`. */
  end(): void {
    const all = [...this.#joining.values()];
    this.#joining.clear();
    for (const kept of all) this.#release(kept);
  }

  /**
   * Returns the items kept for a network. Returns undefined unless its join is running, or ended less than a second
   * ago.
   */
  of(network: string): KeptItems<T> | undefined {
    return this.#joining.get(network);
  }

  #release(kept: KeptItems<T>): void {
    for (const item of kept.takeAll()) this.#onUntaken(item);
  }
}

/** How long after a join its items are still kept. */
export const CHANCE_MS = 1_000;
/**
 * The most that one `KeptItems` should hold. All channels of a network share one such budget, and all its services
 * another.
 */
const MAX_KEPT_BYTES = 8_388_608;
