import type { Event } from '../history/events.ts';
import { EXPIRING, placeText } from '../history/events.ts';
import type { History } from '../history/history.ts';
import type { Rule } from './rule.ts';
import { when } from './rule.ts';
import { entryIn, entryText } from './versions.ts';

/* Promises about tables with `ttlMs`. Each member expires entries by its own date, so they need correct clocks. */

/** A real process records a read some time after it began. */
const SLACK_MS = 500;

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
            const touches = touchesOf(history, write).filter(({ n }) => n < read.n);
            const deadline = Math.max(...[write, ...touches].map(deadlineOf));
            if (read.atMs <= deadline + SLACK_MS) continue;
            if (!touches.every((touch) => isOnTime(history, touch))) continue;
            yield `${read.life} read ${entryText(entry)} at ${placeText(place)} ${when(read)}, due at ${deadline} ms`;
          }
        }
      }
    },
  },
  {
    name: 'unexpired',
    promise:
      'until its deadline, which a touch moves, the entry of a live writer reaches every member',
    isEventual: true,
    *check(history) {
      for (const write of history.of('wrote')) {
        const stay = history.stayOf(write);
        if (write.ttlMs === undefined || stay?.over !== null || !isOnTime(history, write)) continue;
        if (!isLastOfOneWriter(history, write)) continue;
        const touches = touchesOf(history, write).filter(
          (touch) => history.stayOf(touch)?.over === null && isOnTime(history, touch),
        );
        const deadline = Math.max(...[write, ...touches].map(deadlineOf));
        for (const read of history.finalReads) {
          if (read.network !== write.network || !(write.table in read.tables)) continue;
          if (!isOnTime(history, read) || read.atMs > deadline - SLACK_MS) continue;
          const entry = entryIn(read, write);
          if ((entry?.value ?? null) === write.value) continue;
          yield `${read.life} reads ${entryText(entry)} at ${placeText(write)}, not '${write.value}'`;
        }
      }
    },
  },
  {
    name: 'touched',
    promise: 'a touch says whether the key exists, and changes neither its value nor its version',
    *check(history) {
      for (const touch of history.of('touched')) {
        const { before, after, isTouched } = touch;
        // A real process may reach the deadline between its first read and the touch.
        if (isTouched ? after !== null && entryText(after) === entryText(before) : after === null)
          continue;
        yield `${touch.life} touched ${entryText(before)} at ${placeText(touch)}, got ${isTouched}, and read ${entryText(after)}`;
      }
    },
  },
  {
    name: 'replaced',
    promise: 'a replaced entry stays away, even after the write that replaced it has expired',
    isEventual: true,
    *check(history) {
      const lives = [...history.lives.values()];
      if (lives.some(({ wrongSince }) => wrongSince < Infinity)) return;
      for (const write of history.of('wrote')) {
        if (write.ttlMs === undefined || history.stayOf(write)?.over !== null) continue;
        if (!isLastOfOneWriter(history, write)) continue;
        for (const read of history.finalReads) {
          const entry = read.network === write.network ? entryIn(read, write) : undefined;
          const older = history.writesTo(write).find(({ value }) => value === entry?.value);
          if (older === undefined || older === write) continue;
          // The writer may not have known how long another member made the older entry last.
          if (touchesOf(history, older).some(({ life }) => life !== write.life)) continue;
          yield `${read.life} reads ${entryText(entry)} at ${placeText(write)}, which ${write.life} replaced ${when(write)}`;
        }
      }
    },
  },
];

function isLastOfOneWriter(history: History, write: Event<'wrote'>): boolean {
  const writes = history.writesTo(write);
  const stay = history.stayOf(write);
  return writes.at(-1) === write && writes.every((one) => history.stayOf(one) === stay);
}

/** The touches that found a write. No two writes have the same value. */
function touchesOf(history: History, { value }: Event<'wrote'>): Event<'touched'>[] {
  return history.of('touched').filter(({ after }) => after !== null && after.value === value);
}

function deadlineOf({ atMs, ttlMs = Infinity }: Event<'wrote' | 'touched'>): number {
  return atMs + ttlMs;
}

function isOnTime(history: History, event: Event): boolean {
  return event.n < history.lifeOf(event).wrongSince;
}
