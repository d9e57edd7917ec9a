/** A flush that comes within this time of a write counts as following it. */
const FOLLOWS_MS = 1_000;

/** So many flushes in a row must have followed their writes. A single one, such as at startup, is no habit. */
const HABIT_FLUSHES = 2;

interface Habit {
  /** When the oldest write since the latest flush was made. */
  unflushedSince: number | null;
  /** How many flushes in a row have followed their writes. */
  flushCount: number;
}

/**
 * Tells on which networks this node confirms its writes. A flush needs them on the members' links, so packets would only
 * be a second copy.
 */
export class FlushHabits {
  readonly #networks = new Map<string, Habit>();

  /** Notes a local write. @returns whether a flush will probably follow it */
  wrote(network: string, now: number): boolean {
    let habit = this.#networks.get(network);
    if (habit === undefined) {
      this.#networks.set(network, (habit = { unflushedSince: now, flushCount: 0 }));
    }
    habit.unflushedSince ??= now;
    return habit.flushCount >= HABIT_FLUSHES && now - habit.unflushedSince < FOLLOWS_MS;
  }

  flushed(network: string, now: number): void {
    const habit = this.#networks.get(network);
    if (habit === undefined || habit.unflushedSince === null) return;
    habit.flushCount = now - habit.unflushedSince < FOLLOWS_MS ? habit.flushCount + 1 : 0;
    habit.unflushedSince = null;
  }

  closeNetwork(network: string): void {
    this.#networks.delete(network);
  }
}
