import type { Waiters, WaitOptions } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import { isMember } from '../members/member.ts';

/** A local update whose gossip a caller is waiting for. */
export interface LocalUpdate {
  /** Names the operation in the timeout message. */
  readonly what: string;
  /** Queues the update, and calls `done` once it has been gossiped often enough. */
  readonly enqueue: (done: () => void) => void;
  /** Called once when the wait ends for whatever reason. */
  readonly onEnd?: () => void;
}

/**
 * Waits until an update has been gossiped often enough, or until no peer is left to receive it, as
 * happens when all members leave at once.
 *
 * @throws TimeoutError with `ERR_TIMEOUT`, or the signal's reason; the update keeps spreading
 */
export async function untilGossiped(
  context: Uses<'events' | 'local' | 'table'>,
  waiters: Waiters,
  wait: WaitOptions,
  { what, enqueue, onEnd }: LocalUpdate,
): Promise<void> {
  const { events, local, table } = context;
  const done = (): void => waiter.resolve(undefined);
  const check = (): void => {
    if (table.memberCount() === (isMember(local) ? 1 : 0)) done();
  };
  const waiter = waiters.create<undefined>(what, wait, () => {
    for (const name of GONE) events.listeners.off(name, check);
    onEnd?.();
  });
  if (waiter.isOpen) for (const name of GONE) events.listeners.on(name, check);
  enqueue(done);
  check();
  return waiter.promise;
}

/** Events that reduce the number of peers. */
const GONE = ['leave', 'fail'] as const;
