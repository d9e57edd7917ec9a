import type { Event } from '../history/events.ts';
import { EXPIRING, placeText } from '../history/events.ts';
import type { History } from '../history/history.ts';
import type { Rule } from './rule.ts';
import { when } from './rule.ts';
import { entryIn, entryText } from './versions.ts';

/* Promises about tables with `ttlMs`. Each member expires entries by its own date, so they need correct clocks. */

/** A real process records a read some time after it began. */
const SLACK_MS = 500;

const [LEASES] = EXPIRING;

export const EXPIRY_RULES: readonly Rule[] = [
  {
    name: 'expired',
    promise: 'a read never returns an entry past its deadline, wherever the entry came from',
    *check(history) {
      for (const read of history.of('read')) {
        for (const table of EXPIRING) {
          for (const entry of read.tables[table] ?? []) {
            const place = { network: read.network, table, key: entry.key };
            const write = history.writesTo(place).find(({ value }) => value === entry.value);
            if (write === undefined || !isOnTime(history, write) || !isOnTime(history, read))
              continue;
            if (read.atMs <= deadlineOf(write) + SLACK_MS) continue;
            yield `${read.life} read ${entryText(entry)} at ${placeText(place)} ${when(read)}, due at ${deadlineOf(write)} ms`;
          }
        }
      }
    },
  },
  {
    name: 'unexpired',
    promise: 'until its deadline, the entry of a live writer reaches every member',
    isEventual: true,
    *check(history) {
      for (const write of history.of('wrote')) {
        const stay = history.stayOf(write);
        if (write.ttlMs === undefined || stay?.over !== null || !isOnTime(history, write)) continue;
        const writes = history.writesTo(write);
        if (writes.at(-1) !== write || writes.some((one) => history.stayOf(one) !== stay)) continue;
        for (const read of history.finalReads) {
          if (read.network !== write.network || !(write.table in read.tables)) continue;
          if (!isOnTime(history, read) || read.atMs > deadlineOf(write) - SLACK_MS) continue;
          // An owner that has freed its entry by a wrong date deletes the copies of the others.
          if (write.table === LEASES && stay.life.wrongSince < read.n) continue;
          const entry = entryIn(read, write);
          if ((entry?.value ?? null) === write.value) continue;
          yield `${read.life} reads ${entryText(entry)} at ${placeText(write)}, not '${write.value}'`;
        }
      }
    },
  },
];

function deadlineOf({ atMs, ttlMs = Infinity }: Event<'wrote'>): number {
  return atMs + ttlMs;
}

function isOnTime(history: History, event: Event): boolean {
  return event.n < history.lifeOf(event).wrongSince;
}
