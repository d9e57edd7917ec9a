import type { Clock } from '../../runtime/index.ts';
import { atEndOfTurn, PendingMap } from '../../runtime/index.ts';

/*
 * Handling the requests of one event loop turn back to back costs less than handling each between two socket reads. So
 * a session read is answered at the end of the turn, with what it found when it was called.
 *
 * That also puts off the handlers of earlier reads, which would otherwise have run before that call. If one of them
 * changes the session, the read is repeated, so that parallel requests keep each other's changes.
 *
 * It is also repeated after another member's change. Node reads the sockets of one turn in any order, so a redirected
 * request can be read before the save that arrived ahead of it.
 */

interface Awaited {
  readers: number;
  /** How many reads had been answered when the session was last changed here. Null if it was not. */
  changedAfter: number | null;
}

/** The reads that wait for the end of the turn. */
export class TurnReads {
  readonly #clock: Clock;
  readonly #byKey = new PendingMap<string, Awaited>();
  #answered = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Resolves after the handlers of earlier reads have run.
   *
   * @param differs - whether the session is no longer as the read has found it
   * @returns whether the read must be repeated
   */
  wait(key: string, differs: () => boolean): Promise<boolean> {
    const calledAfter = this.#answered;
    const awaited = this.#byKey.get(key) ?? { readers: 0, changedAfter: null };
    awaited.readers += 1;
    this.#byKey.set(key, awaited);
    return new Promise((resolve) =>
      atEndOfTurn(this.#clock, () => {
        this.#answered += 1;
        if ((awaited.readers -= 1) === 0) this.#byKey.delete(key);
        const { changedAfter } = awaited;
        resolve(changedAfter === null ? differs() : changedAfter > calledAfter);
      }),
    );
  }

  noteChange(key: string): void {
    const awaited = this.#byKey.get(key);
    if (awaited !== undefined) awaited.changedAfter = this.#answered;
  }

  noteChangeOfAll(): void {
    for (const key of this.#byKey.keys()) this.noteChange(key);
  }
}
