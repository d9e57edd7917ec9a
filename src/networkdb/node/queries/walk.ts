import type { Clock } from '../../../runtime/index.ts';

/** How long work yields to the event loop, and what ends it. */
export interface Pace {
  readonly clock: Clock;
  readonly signal: AbortSignal | undefined;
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
    if (count % itemsPerTurn === 0) await giveWay({ clock, signal });
  }
}

/** Yields to the event loop, unless this turn has time to spare. @throws the signal's reason */
export async function giveWay({ clock, signal }: Pace): Promise<void> {
  if (clock.hasSpareTime?.() !== true)
    await new Promise<void>((resolve) => clock.afterPendingInput(resolve));
  signal?.throwIfAborted();
}

const ITEMS_PER_TURN = 500;
