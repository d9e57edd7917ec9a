/** Milliseconds that an id is remembered. */
const RECENT_MS = 30_000;

/** Maximum number of ids remembered. */
export const MAX_RECENT = 4_096;

/** A bounded record of recent actions, oldest first, used to avoid repeating them too soon. */
export class Cooldown {
  readonly #doneAt = new Map<string, number>();

  /** When the id may be used again: {@link RECENT_MS} after its last use, or 0 if it is unknown. */
  freeAt(id: string): number {
    const doneAt = this.#doneAt.get(id);
    return doneAt === undefined ? 0 : doneAt + RECENT_MS;
  }

  /** Removes expired ids and returns whether another one fits. */
  hasRoom(now: number): boolean {
    for (const [id, doneAt] of this.#doneAt) {
      if (now - doneAt < RECENT_MS) break;
      this.#doneAt.delete(id);
    }
    return this.#doneAt.size < MAX_RECENT;
  }

  add(id: string, now: number): void {
    this.#doneAt.delete(id);
    this.#doneAt.set(id, now);
  }
}
