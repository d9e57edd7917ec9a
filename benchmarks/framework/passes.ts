import { median } from '../../testkit/report/statistics.ts';
import type { Figures } from './bench.ts';

/** The budget at which loads have their full duration. */
export const FULL_BUDGET_MS = 150;

/** The median of each figure. */
export function medianOf(passes: readonly Figures[]): Figures {
  return Object.fromEntries(
    Object.keys(passes[0] ?? {}).map((name) => {
      return [name, median(passes.flatMap((figures) => figures[name] ?? []))];
    }),
  );
}
