import type { Row, Unit } from '../rows.ts';
import { STALLS } from './cluster-play.ts';

/** The rows for `--against swim`. There are no targets, because the libraries have different goals. */

const SIZE = 5;

type Line = readonly [name: string, figure: string, unit: Unit];

const CALM: readonly Line[] = [
  [`start of ${SIZE} processes, until all know all`, 'start-ms', 'ms'],
  ['killed process known to all', 'killed-ms', 'ms'],
  ['metadata change known to all, median of 5', 'metadata-ms', 'ms'],
  ['idle member, packets sent', 'packets-per-s', '1/s'],
  ['idle member, bytes sent', 'bytes-per-s', 'bytes/s'],
  ['idle member, processor time', 'cpu-ms-per-s', 'ms cpu/s'],
  ['called faulty in 10 s of rest, all wrongly', 'idle-blamed', 'times'],
];

const stall = (ms: number): Line[] => [
  [`loop of one stalls ${ms} ms: others that call it faulty`, `stall-${ms}-blamed`, 'members'],
  [`loop of one stalls ${ms} ms: others that it calls faulty`, `stall-${ms}-blames`, 'members'],
  [`loop of one stalls ${ms} ms: missing 5 s later`, `stall-${ms}-missing`, 'members'],
];

function rowsFor(bench: string, how: string): Row[] {
  const rowsOf = (part: string, lines: readonly Line[]): Row[] =>
    lines.map(([what, figure, unit]) => {
      return { name: `${what}, ${how}`, bench, size: SIZE, part, figure, unit, target: null };
    });
  return [...rowsOf('calm', CALM), ...STALLS.flatMap((ms) => rowsOf(`stall-${ms}`, stall(ms)))];
}

/** All rows, in run order. */
export const SWIM_ROWS: readonly Row[] = [
  ...rowsFor('beside-swim', 'each by default'),
  ...rowsFor('beside-swim-fast', 'ours at intervals of 20 ms'),
];
