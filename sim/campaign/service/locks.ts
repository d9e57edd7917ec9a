import type { Term } from '../../../src/coordination/leadership/index.ts';
import { LOCK_TTL_MS } from '../history/events.ts';
import type { Caller } from './caller.ts';
import { outcomeOf } from './caller.ts';

/** The work checks its signal, and then acts, this often. */
const STEP_MS = 250;

/** One call of `withLock()`. */
export interface LockOrder {
  readonly lock: string;
  readonly waitMs: number | null;
  /** How many steps the work takes. */
  readonly steps: number;
}

/** Works under a lock as the manual asks: it checks the signal before each step. */
export async function workUnderLock(caller: Caller, order: LockOrder): Promise<void> {
  const { lockStore, record, nextLabel, sleep, life } = caller;
  if (lockStore === undefined) return;
  const { lock, waitMs, steps } = order;
  const id = nextLabel();
  const work = async ({ revision, signal }: Term): Promise<void> => {
    for (let step = 0; step < steps; step += 1) {
      signal.throwIfAborted();
      record({ kind: 'worked', id, lock, step, revision: Number(revision) });
      await sleep(STEP_MS);
      if (caller.isOver()) return;
    }
  };
  record({ kind: 'locking', id, lock, waitMs, steps });
  const options = { as: life, ttlMs: LOCK_TTL_MS, waitMs: waitMs ?? undefined };
  record({ kind: 'unlocked', id, error: await outcomeOf(lockStore.withLock(lock, work, options)) });
}
