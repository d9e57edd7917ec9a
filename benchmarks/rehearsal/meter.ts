import { readFileSync } from 'node:fs';

import type { Tally } from './tally.ts';

/** Linux reports processor time in hundredths of a second. */
const TICK_MS = 10;

/** Reads what processes use from `/proc`, which also works for Redis, and for a replica that is frozen or about to be killed. */
export class Meter {
  /** The processor time of each process at the last sample. */
  readonly #cpuMs = new Map<number, number>();

  add(pid: number): void {
    this.#cpuMs.set(pid, 0);
  }

  /** Adds the use since the last sample to a tally. A process that has ended meanwhile adds nothing. */
  sample(tally: Tally): void {
    let bytes = 0;
    for (const [pid, beforeMs] of this.#cpuMs) {
      const use = useOf(pid);
      if (use === null) {
        this.#cpuMs.delete(pid);
        continue;
      }
      this.#cpuMs.set(pid, use.cpuMs);
      tally.cpuMs += use.cpuMs - beforeMs;
      bytes += use.bytes;
    }
    tally.peakBytes = Math.max(tally.peakBytes, bytes);
  }
}

function useOf(pid: number): { cpuMs: number; bytes: number } | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const [user, system] = stat.slice(stat.lastIndexOf(')')).split(' ').slice(12);
    const resident = /^VmRSS:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
    return {
      cpuMs: TICK_MS * (Number(user) + Number(system)),
      bytes: 1_024 * Number(resident?.[1] ?? 0),
    };
  } catch {
    return null;
  }
}
