import { setTimeout as delay } from 'node:timers/promises';

/** Long enough for a busy machine, and shorter than the runner's patience, whose message would not name the condition. */
const LIMIT_MS = 90_000;

/** Polls in real time until the condition holds. @throws Error with the condition's source, if it stays false */
export async function until(holds: () => boolean | Promise<boolean>, pollMs = 5): Promise<void> {
  const end = performance.now() + LIMIT_MS;
  while (!(await holds())) {
    if (performance.now() > end) throw new Error(`never true: ${String(holds)}`);
    await delay(pollMs);
  }
}
