import { UNITS } from './cluster.ts';
import type { Costs } from './play.ts';

/* The file of recorded costs, and the comparison with it. */

export const RECORD_FILE = 'sim/costs/recorded.txt';

const MAX_GROWTH = 1.25;
const HEADER = `# What everyday events cost in the simulator, with a latency of 5 ms and uplinks of 100 Mbit/s. events.ts defines them.
# Bytes and sends (packets, and writes to connections) are those of all members, until a second after the event.
# The time is what the application waits. To renew this file: npm run sim -- costs --write`;

export function recordText(costs: Costs): string {
  const columns = (cells: readonly string[]): string => cells.map((it) => it.padStart(12)).join('');
  const lines = [...costs].map(
    ([event, cost]) => `${columns(UNITS.map((unit) => numberText(cost[unit])))}  ${event}`,
  );
  return [HEADER, `#${columns(UNITS).slice(1)}  event`, ...lines, ''].join('\n');
}

/** Reads a record. The event of a damaged line counts as not recorded. */
export function parseRecord(text: string): Costs {
  const numberIn = (cell = ''): number => Number(cell.replaceAll(',', ''));
  const lines = [...text.matchAll(/^ *([\d,]+) +([\d,]+) +([\d,]+) {2}(.*\S)/gm)];
  return new Map(
    lines.map(([, bytes, sends, ms, event = '']) => [
      event,
      { bytes: numberIn(bytes), sends: numberIn(sends), ms: numberIn(ms) },
    ]),
  );
}

/** Returns a line for each cost that exceeds its record by over a quarter, and for each event without a record. */
export function growthOver(recorded: Costs, costs: Costs): string[] {
  return [...costs].flatMap(([event, cost]) => {
    const before = recorded.get(event);
    if (before === undefined) return `${event}: not recorded`;
    return UNITS.filter((unit) => cost[unit] > MAX_GROWTH * before[unit]).map(
      (unit) => `${event}: ${numberText(cost[unit])} ${unit}, up from ${numberText(before[unit])}`,
    );
  });
}

export function numberText(value: number): string {
  return value.toLocaleString('en-US');
}
