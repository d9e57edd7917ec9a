import type { Event, EntryRef } from '../history/events.ts';
import { isOwned, placeText } from '../history/events.ts';
import type { History, Stay } from '../history/history.ts';
import { during, lastsUntil, peersAt } from '../history/history.ts';
import type { Seen } from './model.ts';
import { Model } from './model.ts';
import type { Rule } from './rule.ts';
import { KNOWN_MS, when } from './rule.ts';
import { entryIn, entryText } from './versions.ts';

/* Promises about tables with `lifetime: 'owner'`. */

/** A write takes milliseconds. This leaves time to repair one that random gossip has missed. */
const QUICK_MS = 5_000;

export const OWNED_RULES: readonly Rule[] = [
  {
    name: 'delivered',
    promise: 'the writes of live members reach every member, and those of the others disappear',
    isEventual: true,
    *check(history) {
      const model = modelOf(history);
      for (const read of history.finalReads) {
        const { life, network } = read;
        for (const table of Object.keys(read.tables).filter(isOwned)) {
          for (const [key, allowed] of model.allowed(network, table)) {
            const place = { network, table, key };
            const is = seenText(entryIn(read, place) ?? null);
            const should = allowed.map(seenText);
            if (should.includes(is)) continue;
            yield `${life} reads ${is} at ${placeText(place)}, not ${should.join(' or ')}`;
          }
        }
      }
    },
  },
  {
    name: 'quick',
    promise: 'on a healthy network, the other members receive a write at once',
    isEventual: true,
    *check(history) {
      if (history.conditions.isCramped) return;
      for (const stay of history.stays) {
        const seen = new Map(
          during(stay, 'saw')
            .toReversed()
            .map((saw) => [idOf(saw, saw.entry?.time), saw]),
        );
        for (const following of during(stay, 'following')) {
          for (const write of history.of('wrote')) {
            const { network, table, atMs } = write;
            if (network !== stay.network || table !== following.table) continue;
            if (following.atMs > atMs - KNOWN_MS || !isExpected(history, write, stay)) continue;
            if ((seen.get(idOf(write, write.time))?.atMs ?? Infinity) <= atMs + QUICK_MS) continue;
            yield `${stay.life.id} did not see ${placeText(write)}, written ${when(write)}, within ${QUICK_MS} ms`;
          }
        }
      }
    },
  },
  {
    name: 'hidden',
    promise: 'a member shows no entry of an owner that it counts as failed or gone',
    *check(history) {
      for (const read of history.of('read')) {
        for (const table of Object.keys(read.tables).filter(isOwned)) {
          const entry = read.tables[table]?.find(({ owner }) => !read.peers.includes(owner));
          if (entry !== undefined) yield `${read.life} read ${entryText(entry)} ${when(read)}`;
        }
      }
    },
  },
  {
    name: 'own',
    promise: 'a member always reads its last write to a key that no other member writes',
    *check(history) {
      for (const stay of history.stays) {
        const last = new Map<string, Event<'wrote'>>();
        for (const event of stay.events) {
          if (event.kind === 'wrote' && isPrivate(event)) last.set(placeText(event), event);
          if (event.kind !== 'read') continue;
          for (const [id, write] of last) {
            const entry = entryIn(event, write);
            if ((entry?.value ?? null) === write.value) continue;
            yield `${event.life} wrote '${write.value}' to ${id} and read ${entryText(entry)} ${when(event)}`;
          }
        }
      }
    },
  },
  {
    name: 'steady',
    promise: 'on a healthy network, no entry disappears while its owner publishes it',
    *check(history) {
      if (!history.conditions.isPrompt) return;
      for (const saw of history.of('saw')) {
        if (saw.entry !== null || !isPrivate(saw) || !isFirstStay(history, history.stayOf(saw))) {
          continue;
        }
        const writes = history.writesTo(saw).filter(({ n }) => n < saw.n);
        const last = writes.at(-1);
        if (last?.value !== saw.previous) continue;
        if (writes.filter(({ value }) => value === last.value).length > 1) continue;
        const stay = history.stayOf(last);
        if (stay === undefined || !lastsUntil(stay, saw.n)) continue;
        yield `${placeText(saw)} vanished for ${saw.life} ${when(saw)}`;
      }
    },
  },
  {
    name: 'deleted',
    promise: 'an entry that a member has seen deleted by its live owner stays deleted',
    *check(history) {
      for (const stay of history.stays) yield* returnsIn(history, stay);
    },
  },
];

/** Whether only processes of one name write the key. */
export function isPrivate({ table, key }: { table: string; key: string }): boolean {
  return isOwned(table) && !key.startsWith('shared');
}

/** Whether a stay must see a write: the last to its key, by an established peer, in a calm cluster. */
function isExpected(history: History, write: Event<'wrote'>, stay: Stay): boolean {
  if (write.value === null || !isPrivate(write) || !history.isCalmAt(write)) return false;
  const writer = history.stayOf(write);
  if (writer === undefined || history.writesTo(write).at(-1) !== write) return false;
  const isStaying = ({ entered, over }: Stay): boolean =>
    (entered?.atMs ?? Infinity) < write.atMs - KNOWN_MS &&
    (over?.atMs ?? Infinity) > write.atMs + QUICK_MS;
  const isChanged = write.before?.time !== write.time;
  return (
    isChanged &&
    [writer, stay].every(isStaying) &&
    peersAt(writer, write.n).includes(stay.life.name)
  );
}

function idOf(place: EntryRef, time: number | undefined): string {
  return `${placeText(place)} ${time}`;
}

/** Values that a stay saw, then read as deleted while it listed their owner, and then saw again. */
function* returnsIn(history: History, stay: Stay): Generator<string> {
  const vanished = new Map<string, Event<'saw'>>();
  const deleted = new Set<string>();
  for (const event of stay.events) {
    if (event.kind === 'saw' && isPrivate(event)) {
      const id = placeText(event);
      if (event.entry === null) vanished.set(id, event);
      else if (deleted.has(`${id} ${event.entry.time}`)) {
        yield `${event.life} saw ${entryText(event.entry)} at ${id} again ${when(event)}`;
      } else vanished.delete(id);
    }
    if (event.kind !== 'read') continue;
    for (const [id, saw] of vanished) {
      const writes = history.writesTo(saw).filter(({ n }) => n < saw.n);
      const last = writes.at(-1);
      const owner = last && history.stayOf(last);
      if (last?.value !== null || last.before?.value !== saw.previous || !owner) continue;
      const isThere = event.peers.includes(owner.life.name) && owner.over === null;
      if (!isThere || entryIn(event, saw) !== undefined) continue;
      if (!hasLost(stay, owner, event.n)) deleted.add(`${id} ${last.before.time}`);
      vanished.delete(id);
    }
  }
}

/** Whether a stay had counted an owner as failed, so that its entries may only have been hidden. */
function hasLost(stay: Stay, owner: Stay, n: number): boolean {
  const lists = during(stay, 'peers').filter((event) => event.n < n);
  const isListed = lists.map(({ names }) => names.includes(owner.life.name));
  return isListed.lastIndexOf(false) > isListed.indexOf(true);
}

function isFirstStay({ stays }: History, stay: Stay | undefined): boolean {
  return (
    stays.find(({ life, network }) => life === stay?.life && network === stay.network) === stay
  );
}

function modelOf(history: History): Model {
  const model = new Model();
  for (const event of history.events) {
    if (event.kind === 'wrote' && isOwned(event.table)) {
      const { time, value } = event;
      const life = history.lifeOf(event);
      model.wrote(event, { life, time, isDeleted: value === null, value: value ?? '' });
    } else if (event.kind === 'exited') model.left(history.lifeOf(event), event.network);
    else if (event.kind === 'end') model.ended(history.lifeOf(event));
  }
  return model;
}

function seenText(seen: Seen | null): string {
  return seen === null ? 'nothing' : `'${seen.value}' of ${seen.owner}`;
}
