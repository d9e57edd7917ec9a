import { median } from '../../testkit/report/statistics.ts';
import type { Figures } from './bench.ts';

/** The budget at which loads have their full duration. */
export const FULL_BUDGET_MS = 150;

/**
 * Runs a measurement once to warm up, because a first pass measures mostly the compiler. Then it runs three
 * times, or once on a lower budget.
 *
 * @returns the median of each figure
 */
export async function warmMedian(budgetMs: number, pass: () => Promise<Figures>): Promise<Figures> {
  await pass();
  const passes = [await pass()];
  while (budgetMs >= FULL_BUDGET_MS && passes.length < 3) passes.push(await pass());
  return medianOf(passes);
}

/** The median of each figure. */
export function medianOf(passes: readonly Figures[]): Figures {
  return Object.fromEntries(
    Object.keys(passes[0] ?? {}).map((name) => {
      return [name, median(passes.flatMap((figures) => figures[name] ?? []))];
    }),
  );
}
