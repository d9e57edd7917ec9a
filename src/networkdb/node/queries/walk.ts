import type { Clock } from '../../../runtime/index.ts';

/**
 * Visits items until `visit` returns false. Yields to the event loop at intervals, so that a long walk does not block
 * other work.
 *
 * @throws the signal's reason
 */
export async function walk<T>(
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  items: Iterable<T>,
  visit: (item: T) => boolean,
): Promise<void> {
  let count = 0;
  for (const item of items) {
    if (!visit(item)) return;
    count += 1;
    if (count % ITEMS_PER_TURN > 0 || clock.hasSpareTime?.() === true) continue;
    await new Promise<void>((resolve) => clock.afterPendingInput(resolve));
    signal.throwIfAborted();
  }
}

const ITEMS_PER_TURN = 500;
