import type { Figures } from '../figures.ts';
import { seconds } from './frame.ts';

/** The end of a demo whose expectations hold: what was compared, and how long it took. */
export function summarize({ compared, lost, ghosts, expectations, times }: Figures): string[] {
  return [
    '',
    `✓ ${compared} entries compared with what was written: ${lost} lost, ${ghosts} too many`,
    `✓ all ${expectations} expectations hold, in ${seconds(times.totalMs ?? 0)}`,
  ];
}
