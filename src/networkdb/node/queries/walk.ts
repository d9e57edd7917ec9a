import type { Clock } from '../../../runtime/index.ts';

interface Pace {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** How many items are visited even if the turn has no time to spare. */
  readonly itemsPerTurn?: number;
}

/**
 * Visits items until `visit` returns false. Yields to the event loop at intervals, so that a long walk does not block
 * other work.
 *
 * @throws the signal's reason
 */
export async function walk<T>(
  { clock, signal, itemsPerTurn = ITEMS_PER_TURN }: Pace,
  items: Iterable<T>,
  visit: (item: T) => boolean,
): Promise<void> {
  let count = 0;
  for (const item of items) {
    if (!visit(item)) return;
    count += 1;
    if (count % itemsPerTurn > 0 || clock.hasSpareTime?.() === true) continue;
    await new Promise<void>((resolve) => clock.afterPendingInput(resolve));
    signal.throwIfAborted();
  }
}

const ITEMS_PER_TURN = 500;
