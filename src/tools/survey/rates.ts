import type { Status } from './status.ts';

/** A member's traffic per second between two of its statuses, by its own clock. Null after a restart. */
export function ratesOf(now: Status | null, before: Status | null): Status['traffic'] | null {
  if (now === null || before === null || now.uptimeMs <= before.uptimeMs) return null;
  const rate = (name: keyof Status['traffic']): number =>
    (1_000 * (now.traffic[name] - before.traffic[name])) / (now.uptimeMs - before.uptimeMs);
  const rates = {
    packetsIn: rate('packetsIn'),
    packetsOut: rate('packetsOut'),
    bytesIn: rate('bytesIn'),
    bytesOut: rate('bytesOut'),
  };
  return Object.values(rates).every((each) => each >= 0) ? rates : null;
}

/** The visible entries in all of a member's networks. */
export function entriesOf({ networks }: Status): number {
  return networks.reduce((sum, { entries }) => sum + entries, 0);
}
