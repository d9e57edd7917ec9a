import type { LaneId } from '../../codec/index.ts';
import type { Uses } from '../replica/context.ts';

/*
 * Members send to a node as soon as they see it on a network, while the application still awaits `joinNetwork()` and
 * can neither watch nor serve yet. The node keeps the items (batches of messages, or requests) that arrive meanwhile
 * for the first watch or handler of that channel or service, until a second after the join.
 *
 * A node that has left a network and joins it again keeps all items until the join ends, also those that have a watch
 * or handler. One that was sent with `afterWrites` before the leave relies on tables that the node has dropped since.
 */

/** The items that are kept during one join. */
export class KeptItems<T> {
  /** Whether the join itself has ended. */
  isSynced = false;
  /** Whether no item may be passed on yet. */
  isHeld = false;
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
    if (this.isHeld) return [];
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
  readonly #onHoldEnded: (network: string) => void;
  readonly #joining = new Map<string, KeptItems<T>>();

  /**
   * @param onUntaken - called with each item that is left when the time is up
   * @param onHoldEnded - must take the items that have a watch or handler
   */
  constructor(
    state: Uses<'life'>,
    onUntaken: (item: T) => void,
    onHoldEnded: (network: string) => void,
  ) {
    this.#onHoldEnded = onHoldEnded;
    this.#state = state;
    this.#onUntaken = onUntaken;
  }

  /**
   * Starts to keep a network's items.
   *
   * @param isAgain - whether this node has been on the network before
   * @returns the function to call when its first sync has ended
   */
  begin(network: string, isAgain: boolean): () => void {
    const kept = new KeptItems<T>();
    kept.isHeld = isAgain;
    this.#joining.set(network, kept);
    return () => {
      [kept.isSynced, kept.isHeld] = [true, false];
      if (isAgain) this.#state.life.after(0, () => this.#onHoldEnded(network));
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
