import type { Figures } from '../figures.ts';
import { seconds } from './frame.ts';

/** The closing lines of a successful run: requests, entries compared and total time. */
export function summarize(figures: Figures): string[] {
  const { requests, compared, lost, ghosts, expectations, times } = figures;
  const total = (count: 'sent' | 'failed'): number =>
    requests.reduce((sum, tally) => sum + tally[count], 0);
  return [
    '',
    `✓ ${total('sent')} GET requests sent through the gateway: ${total('failed')} failed`,
    `✓ ${compared} entries compared with what was written: ${lost} lost, ${ghosts} unexpected`,
    `✓ ${figures.confirmedBeforeKill} confirmed writes outlasted the kill of all members`,
    `✓ all ${expectations} checks passed in ${seconds(times.totalMs ?? 0)}`,
  ];
}
