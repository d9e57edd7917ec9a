import type { Entry, EntryRef } from '../history/events.ts';
import { isExpiring, LASTING, placeText, SLOWLY_WATCHED } from '../history/events.ts';
import type { History } from '../history/history.ts';
import { during } from '../history/history.ts';
import type { Rule } from './rule.ts';
import { differences, when } from './rule.ts';
import { entryText } from './versions.ts';

/* Promises about the writes, reads and watches of every table. */

export const WRITE_RULES: readonly Rule[] = [
  {
    name: 'stored',
    promise:
      'when a write returns, this node reads it; an unchanged value keeps its time, unless it is lasting',
    *check(history) {
      for (const write of history.of('wrote')) {
        const { value, before, after, table } = write;
        const { name } = history.lifeOf(write);
        const isSame = before?.owner === name && before.value === value && !isExpiring(table);
        const isKept = write.time === before?.time;
        const isLater = write.time > (before?.time ?? -1);
        const isNewer = isSame && table !== LASTING ? isKept : isLater;
        if ((after?.value ?? null) === value && (after?.owner ?? name) === name && isNewer)
          continue;
        yield `${write.life} wrote '${value}' over ${entryText(before)} at ${placeText(write)} and read ${entryText(after)}`;
      }
    },
  },
  {
    name: 'refused',
    promise: 'a write that throws has changed nothing',
    *check(history) {
      for (const misuse of history.of('misused')) {
        if (misuse.error !== null && misuse.isUnchanged) continue;
        yield `${misuse.life} misused ${placeText(misuse)}, got ${misuse.error ?? 'no error'}, and the key ${misuse.isUnchanged ? 'stayed' : 'changed'}`;
      }
    },
  },
  {
    name: 'genuine',
    promise: 'reads are sorted, and return only what was written to that network, table and key',
    *check(history) {
      for (const saw of history.of('saw')) {
        if (saw.entry !== null) yield* invented(history, saw.life, saw, saw.entry);
      }
      for (const { life, network, tables } of history.of('read')) {
        for (const [table, entries] of Object.entries(tables)) {
          for (const [i, entry] of entries.entries()) {
            const place = { network, table, key: entry.key };
            yield* invented(history, life, place, entry);
            if (entry.key > (entries[i - 1]?.key ?? '')) continue;
            yield `${life} read ${placeText(place)} out of order`;
          }
        }
      }
    },
  },
  {
    name: 'watched',
    promise: 'each change of a watch follows from the one before, and no watch fails',
    *check(history) {
      for (const stay of history.stays) {
        const held = new Map<string, string | null>();
        for (const saw of during(stay, 'saw')) {
          const id = placeText(saw);
          const last = held.get(id) ?? null;
          if (last !== saw.previous) {
            yield `${saw.life} was told ${when(saw)} that ${id} had been '${saw.previous}', not '${last}'`;
          }
          held.set(id, saw.entry?.value ?? null);
        }
        for (const { life, error } of during(stay, 'watchFailed')) {
          yield `a watch of ${life} on ${stay.network} failed with ${error}`;
        }
      }
    },
  },
  {
    name: 'followed',
    promise: 'a reader that applies every change of a watch ends up with the table',
    isEventual: true,
    *check(history) {
      for (const read of history.finalReads) {
        const stay = history.stayOf(read);
        if (stay === undefined) continue;
        for (const { table } of during(stay, 'following')) {
          const held = new Map<string, string>();
          for (const { key, entry, ...saw } of during(stay, 'saw')) {
            if (saw.table !== table || saw.n > read.n) continue;
            if (entry === null) held.delete(key);
            else held.set(key, entry.value);
          }
          yield* differences(
            `the watch of ${read.life} on ${read.network}/${table}`,
            Array.from(held, ([key, value]) => `${key}: ${value}`),
            (read.tables[table] ?? []).map(({ key, value }) => `${key}: ${value}`),
          );
        }
      }
    },
  },
  {
    name: 'slow',
    promise: 'a watch that is read too slowly says so, and never loses changes silently',
    isEventual: true,
    *check(history) {
      for (const { life, network, tables, bySlowWatch } of history.finalReads) {
        if (bySlowWatch === undefined) continue;
        yield* differences(
          `the slow watch of ${life} on ${network}`,
          bySlowWatch,
          (tables[SLOWLY_WATCHED] ?? []).map(({ key, value }) => `${key}: ${value}`),
        );
      }
    },
  },
  {
    name: 'agreed',
    promise: 'in the end all members of a network list each other, and have the same entries',
    isEventual: true,
    *check(history) {
      const { finalReads } = history;
      for (const read of finalReads) {
        const others = finalReads.filter(({ network }) => network === read.network);
        const names = others.map((other) => history.lifeOf(other).name);
        yield* differences(`peers() of ${read.life} on ${read.network}`, read.peers, names);
        for (const [table, entries] of Object.entries(read.tables)) {
          const first = others.find(({ tables }) => table in tables);
          // Members with different dates disagree on what has expired.
          if (first === undefined || first === read || isExpiring(table)) continue;
          yield* differences(
            `beside ${first.life}, ${read.network}/${table} of ${read.life}`,
            entries.map(lineOf),
            (first.tables[table] ?? []).map(lineOf),
          );
        }
      }
    },
  },
  {
    name: 'conflict',
    promise:
      'writeConflict is raised once, and names the winner of a tie, or the lost entry to its owner',
    *check(history) {
      const seen = new Set<string>();
      for (const conflict of history.of('conflict')) {
        const { life, time, winner, loser } = conflict;
        const text = `${life} was told that ${winner} beat ${loser} at ${placeText(conflict)}, time ${time}`;
        if (seen.has(text)) yield `${text}, twice`;
        const isLoser = history.lifeOf(conflict).name === loser;
        if (winner < loser && !isLoser) yield `${text}, although the higher name wins`;
        seen.add(text);
      }
    },
  },
];

function* invented(
  history: History,
  life: string,
  place: EntryRef,
  entry: Entry,
): Generator<string> {
  const isWritten = history
    .writesTo(place)
    .some((write) => write.value === entry.value && history.lifeOf(write).name === entry.owner);
  if (!isWritten) yield `${life} read ${entryText(entry)} at ${placeText(place)}, never written`;
}

function lineOf(entry: Entry): string {
  return `${entry.key}: ${entryText(entry)}`;
}
