import type { Figures } from '../figures.ts';
import { seconds } from './frame.ts';

/** The closing lines of a successful run: entries compared and total time. */
export function summarize({ compared, lost, ghosts, expectations, times }: Figures): string[] {
  return [
    '',
    `✓ ${compared} entries compared with what was written: ${lost} lost, ${ghosts} unexpected`,
    `✓ all ${expectations} checks passed in ${seconds(times.totalMs ?? 0)}`,
  ];
}
