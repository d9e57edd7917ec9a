import type { Event } from '../history/events.ts';
import { LASTING, placeText } from '../history/events.ts';
import type { History, ProcessLife, Stay } from '../history/history.ts';
import { during } from '../history/history.ts';
import type { Rule } from './rule.ts';
import { when } from './rule.ts';
import type { Version } from './versions.ts';
import { entryIn, entryText, holds, versionOf, versionText } from './versions.ts';

/* Promises about tables with `lifetime: 'network'`. */

/** Two writes count as made one after the other if this much time lies between them. */
const APART_MS = 1_000;
/** A change is in the tables file after this much running time, even on a clock at half speed. */
const SAVED_MS = 3_000;
/** A process that started beside the file's owner has taken the file over this long after the owner's end. */
const TAKEN_OVER_MS = 60_000;
const EARLY_WRITE_WARNING = 'WARN_BLIND_OVERWRITE';
/** A member warns of a table once a minute, which takes this long on a clock at half speed. */
const THROTTLED_MS = 120_000;

export const LASTING_RULES: readonly Rule[] = [
  {
    name: 'lasts',
    promise: 'a lasting entry stays until somebody deletes it, and a delete stays too',
    *check(history) {
      for (const stay of history.stays) {
        // Watches lag behind reads, so each is compared with its own past.
        const [seen, written] = [new Map<string, Version>(), new Map<string, Version>()];
        for (const event of stay.events) {
          if (event.kind === 'read') {
            yield* lacks(history, event, [...seen.values(), ...written.values()], 'it had');
          }
          if ((event.kind !== 'saw' && event.kind !== 'wrote') || event.table !== LASTING) continue;
          const known = event.kind === 'saw' ? seen : written;
          const last = known.get(event.key);
          if (
            event.kind === 'saw' &&
            last &&
            !holds(history, event, event.entry ?? undefined, last)
          ) {
            yield `${event.life} saw ${entryText(event.entry)} at ${placeText(event)} ${when(event)}, after ${versionText(last)}`;
          }
          const version = versionOf(event, last);
          if (version !== undefined) known.set(event.key, version);
        }
      }
    },
  },
  {
    name: 'later',
    promise: 'with correct clocks, the later write to a lasting table wins',
    isEventual: true,
    *check(history) {
      for (const read of history.finalReads) {
        for (const entry of read.tables[LASTING] ?? []) {
          const place = { network: read.network, table: LASTING, key: entry.key };
          const writes = history.writesTo(place);
          const isTimed = (write: Event): boolean => write.n < history.lifeOf(write).wrongSince;
          const winner = writes.find(({ value }) => value === entry.value);
          if (winner === undefined || !writes.every(isTimed)) continue;
          const later = writes.find(
            (write) => write.atMs > winner.atMs + APART_MS && history.stayOf(write)?.over === null,
          );
          if (later === undefined) continue;
          yield `${placeText(place)} is '${entry.value}', written ${when(winner)}, although ${later.life} wrote it ${when(later)}`;
        }
      }
    },
  },
  {
    name: 'early',
    promise: 'a warning tells when a write from before a member met its cluster replaces a setting',
    isEventual: true,
    *check(history) {
      for (const saw of history.of('saw')) {
        if (saw.table !== LASTING || saw.previous === null || saw.entry === null) continue;
        const writes = history.writesTo(saw);
        const write = writes.find(({ value }) => value === saw.entry?.value);
        const replaced = writes.find(({ value }) => value === saw.previous);
        if (write?.isAlone !== true || write.before !== null || replaced === undefined) continue;
        const [writer, reader] = [history.stayOf(write), history.stayOf(saw)];
        if (writer?.over !== null || reader?.over !== null || replaced.isAlone) continue;
        if (replaced.n > write.n) continue;
        if (isWarnedOf(history, write, saw)) continue;
        yield `${write.life} was alone when it wrote ${placeText(write)}, which replaced '${saw.previous}' at ${saw.life} ${when(saw)}`;
      }
    },
  },
  {
    name: 'saved',
    promise: 'a process finds in the tables file what earlier processes had saved there',
    *check(history) {
      for (const stay of history.stays) {
        const { start } = stay.life;
        const read = during(stay, 'read')[0];
        if (start.disk === null || read === undefined) continue;
        for (const { life, network, ...earlier } of history.stays) {
          const { end } = life;
          if (life.start.disk !== start.disk || network !== stay.network) continue;
          if (end === null || end.n > start.n || !hadTheFile(history, life, end)) continue;
          const saved = savedBy(history, { life, network, ...earlier }, end);
          yield* lacks(history, read, saved, `${life.id} had saved`);
        }
      }
    },
  },
];

/** Whether a member warned of an early write, or had just warned of its table when it saw the write. */
function isWarnedOf(history: History, write: Event<'wrote'>, saw: Event<'saw'>): boolean {
  return history.of('warned').some(({ about, atMs, code, life, n }) => {
    if (code !== EARLY_WRITE_WARNING || about?.network !== write.network) return false;
    if (about.key === write.key && n > write.n) return true;
    return life === saw.life && n < saw.n && atMs > write.atMs - THROTTLED_MS;
  });
}

/** Describes each version that a read falls short of. */
export function* lacks(
  history: History,
  read: Event<'read'>,
  versions: Iterable<Version>,
  why: string,
): Generator<string> {
  for (const version of versions) {
    const entry = entryIn(read, version);
    if (!(version.table in read.tables) || holds(history, read, entry, version)) continue;
    yield `${read.life} read ${entryText(entry)} at ${placeText(version)} ${when(read)}, but ${why} ${versionText(version)}`;
  }
}

/** The newest version of each lasting key that a stay had written or seen, among the events that pass. */
export function versionsIn(stay: Stay, passes: (event: Event) => boolean): readonly Version[] {
  const [seen, written] = [new Map<string, Version>(), new Map<string, Version>()];
  for (const event of stay.events) {
    if ((event.kind !== 'saw' && event.kind !== 'wrote') || event.table !== LASTING) continue;
    if (!passes(event)) break;
    const known = event.kind === 'saw' ? seen : written;
    const version = versionOf(event, known.get(event.key));
    if (version !== undefined) known.set(event.key, version);
  }
  return [...seen.values(), ...written.values()];
}

function savedBy(history: History, stay: Stay, end: Event<'end'>): readonly Version[] {
  const pauses = history.of('paused').filter(({ life }) => life === end.life);
  return versionsIn(stay, ({ atMs }) => {
    const later = pauses.filter((pause) => pause.atMs + pause.forMs > atMs);
    const pausedMs = later.reduce((sum, { forMs }) => sum + forMs, 0);
    return !end.isKilled || atMs + pausedMs + SAVED_MS < end.atMs;
  });
}

/** Whether a process had its tables file to itself in the end. */
function hadTheFile(history: History, life: ProcessLife, end: Event): boolean {
  const isPaused = history.of('paused').some((pause) => pause.life === life.id);
  return [...history.lives.values()].every((other) => {
    if (other.start.disk !== life.start.disk || other.start.n >= life.start.n) return true;
    if (other.end === null) return false;
    return other.end.n < life.start.n || (!isPaused && other.end.atMs + TAKEN_OVER_MS < end.atMs);
  });
}
