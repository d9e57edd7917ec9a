import type { Event } from '../history/events.ts';
import { LASTING, placeText, RETURN_MS } from '../history/events.ts';
import type { History, Stay } from '../history/history.ts';
import { during, lastsUntil, peersAt } from '../history/history.ts';
import { lacks, versionsIn } from './lasting.ts';
import { isPrivate } from './owned.ts';
import type { Rule } from './rule.ts';
import { KNOWN_MS, when } from './rule.ts';
import type { Version } from './versions.ts';
import { entryIn, holds, versionOf, versionText } from './versions.ts';

/*
 * Promises of the calls that wait: `joinNetwork()`, `flush()` and `leave()`. A runner has every member read right
 * after a flush or a leave has resolved, so these reads show who held what. A stay is one process's time on one
 * network.
 */

const UNSAVED_WARNING = 'WARN_LASTING_LOST';

export const CONFIRMATION_RULES: readonly Rule[] = [
  {
    name: 'joined',
    promise: 'when joinNetwork() resolves, the member has the entries that live members wrote',
    *check(history) {
      for (const read of history.of('read')) {
        const stay = history.stayOf(read);
        if (read.why !== 'entered' || stay === undefined || !history.isCalmAt(stay.entering))
          continue;
        const sinceMs = stay.entering.atMs - KNOWN_MS;
        const others = history.staysDuring(read.network, stay.entering.n, read.n);
        for (const other of others) {
          if (other.entering.atMs > sinceMs || !knew(history, stay, other, sinceMs)) continue;
          const wanted = writesOf(other, stay.entering.n).filter(({ isDeleted }) => !isDeleted);
          yield* lacks(history, read, wanted, `${other.life.id} had written`);
        }
      }
    },
  },
  {
    name: 'holders',
    promise: 'a member that flush() names holds every earlier write, or one that beats it',
    *check(history) {
      for (const [asked, result, stay] of flushesOf(history)) {
        const written = writesOf(stay, asked.n);
        for (const holder of history.staysDuring(asked.network, asked.n, result.n)) {
          const read = during(holder, 'read').find(({ n }) => n > result.n);
          if (!result.holders.includes(holder.life.name) || read === undefined) continue;
          const { name } = stay.life;
          const isShown =
            read.peers.includes(name) &&
            lastsUntil(stay, read.n) &&
            !hasJustReturned(holder, name, read);
          const wanted = written.filter(
            (version) =>
              (version.table === LASTING || isShown) && !isForgedAway(history, read, version),
          );
          yield* lacks(history, read, wanted, `the flush of ${asked.life} had confirmed`);
        }
      }
    },
  },
  {
    name: 'spared',
    promise: 'a joiner that flush() did not wait for has the writes when joinNetwork() resolves',
    *check(history) {
      for (const [asked, result, stay] of flushesOf(history)) {
        if (asked.members !== 'all') continue;
        for (const joiner of history.staysDuring(asked.network, asked.n, result.n)) {
          const read = during(joiner, 'read').find(({ why }) => why === 'entered');
          if (read === undefined || read.n < result.n) continue;
          if (!result.peers.includes(joiner.life.name) || !lastsUntil(stay, read.n)) continue;
          if (!read.peers.includes(stay.life.name) || !history.isCalmAt(read)) continue;
          const wanted = writesOf(stay, asked.n).filter((one) => !isForgedAway(history, read, one));
          yield* lacks(history, read, wanted, `the flush of ${asked.life} had covered`);
        }
      }
    },
  },
  {
    name: 'enough',
    promise: 'flush() resolves only when as many members hold the writes as the caller asked for',
    *check(history) {
      for (const [asked, result] of flushesOf(history)) {
        const { members } = asked;
        const { holders, peers } = result;
        const text = `flush(${members}) of ${asked.life} resolved ${when(result)} with the holders [${holders.join()}]`;
        if (typeof members === 'number') {
          if (holders.length < members) yield text;
        } else if (members === 'majority') {
          const size = asked.majorityOf ?? Infinity;
          if (2 * (holders.length + 1) <= size) yield `${text}, in a network of ${size}`;
        } else {
          for (const other of history.staysDuring(asked.network, asked.n, result.n)) {
            const { life } = other;
            if (wasJoining(history, other, asked) || isToldAhead(history, other, result)) continue;
            const isDue = peers.includes(life.name);
            if (isDue && !holders.includes(life.name)) yield `${text}, without ${life.id}`;
          }
        }
      }
    },
  },
  {
    name: 'handed',
    promise: 'when leave() resolves, another member holds the lasting writes, or a warning says so',
    *check(history) {
      for (const left of history.of('left')) {
        const life = history.lifeOf(left);
        if (left.error !== null) continue;
        const isWarned = history
          .of('warned')
          .some((warned) => warned.life === life.id && warned.code === UNSAVED_WARNING);
        for (const stay of life.stays) {
          const { over, network } = stay;
          if (over?.kind !== 'leaving' || isWarned) continue;
          const others = history
            .staysDuring(network, left.n, over.n - 1)
            .filter((one) => one !== stay);
          const reads = others.flatMap(
            (one) => during(one, 'read').find(({ n }) => n > left.n) ?? [],
          );
          // A member may have taken the writes and gone. The last member may keep them in its file.
          if (reads.length < others.length || hasLostPeer(history, stay, left)) continue;
          const isTaker = (name: string): boolean =>
            name !== life.name && left.members.includes(name);
          const isLast = others.length === 0 || !peersAt(stay, over.n).some(isTaker);
          if (isLast && life.start.disk !== null) continue;
          const kept = history
            .of('kept')
            .filter(
              (it) => it.n > left.n && it.atMs <= left.atMs + KNOWN_MS && it.network === network,
            );
          const versions = versionsIn(stay, () => true);
          // Where nobody has opened the lasting table, a deleted value is no loss.
          const copies = [...reads, ...kept].filter((read) => LASTING in read.tables);
          for (const version of versions) {
            const isHeld = (read: Event<'read'> | Event<'kept'>): boolean =>
              holds(history, read, entryIn(read, version), version);
            if (copies.length === 0 ? isDeletedIn(versions, version) : copies.some(isHeld))
              continue;
            yield `${life.id} left ${when(left)}, and nobody holds ${versionText(version)} at ${placeText(version)}`;
          }
        }
      }
    },
  },
  {
    name: 'answered',
    promise:
      'every call ends, in a way that its documentation lists; in a calm cluster it succeeds',
    isEventual: true,
    *check(history) {
      const results = new Map(history.of('flushed').map((result) => [result.id, result]));
      for (const asked of history.of('flushing')) {
        const stay = history.stayOf(asked);
        if (stay?.over !== null) continue;
        const error = results.has(asked.id) ? (results.get(asked.id)?.error ?? null) : 'nothing';
        const mayTimeOut = asked.members !== 'all' || !history.hasLinksAt(asked);
        if (error === null || (error === 'ERR_TIMEOUT' && mayTimeOut)) continue;
        yield `the flush of ${asked.life} ${when(asked)} ended with ${error}`;
      }
      for (const { life, error } of history.of('left')) {
        if (error !== null && error !== 'ERR_TIMEOUT') yield `leave() of ${life} failed: ${error}`;
      }
    },
  },
];

/** The flushes that resolved. */
function* flushesOf(history: History): Generator<[Event<'flushing'>, Event<'flushed'>, Stay]> {
  const results = new Map(history.of('flushed').map((result) => [result.id, result]));
  for (const asked of history.of('flushing')) {
    const [result, stay] = [results.get(asked.id), history.stayOf(asked)];
    if (result?.error === null && stay !== undefined) yield [asked, result, stay];
  }
}

/**
 * Whether a member was inside `joinNetwork()` when a flush began. Under faults, the flusher may also have
 * missed the end of a join just before.
 */
function wasJoining(history: History, stay: Stay, asked: Event): boolean {
  const [entered] = during(stay, 'entered');
  if (entered === undefined || entered.n > asked.n) return true;
  const isKnown = history.isCalmAt(stay.entering);
  return !isKnown && entered.atMs + KNOWN_MS > asked.atMs;
}

/**
 * Whether a member may have stored the writes as expired, because its clock or the flusher's was wrong, and the flusher
 * has warned of that. Waiting would not help, so the flush lists that member as missing.
 */
function isToldAhead(history: History, { life }: Stay, result: Event): boolean {
  const isWrong = ({ life: id, n }: Event): boolean =>
    n < result.n && (id === life.id || id === result.life);
  const isTold = ({ code, life: id }: Event<'warned'>): boolean =>
    id === result.life && code === 'WARN_CLOCK_BEHIND';
  return history.of('wrongClock').some(isWrong) && history.of('warned').some(isTold);
}

/** A stay's last write to each lasting key and each key of its own, before a position. */
function writesOf(stay: Stay, n: number): readonly Version[] {
  const last = new Map<string, Version>();
  for (const write of during(stay, 'wrote')) {
    const version = versionOf(write);
    if (write.n > n || version === undefined) continue;
    if (write.table === LASTING || isPrivate(write)) last.set(placeText(write), version);
  }
  return [...last.values()];
}

/** Whether one of the versions is a delete of this value, or of a later one to its key. */
function isDeletedIn(versions: readonly Version[], { key, time, value }: Version): boolean {
  return versions.some(
    (each) =>
      each.isDeleted &&
      each.key === key &&
      (each.time > time || (each.time === time && each.value === value)),
  );
}

/** Whether a read misses a version that a forged tombstone beats. That lasts until the owner answers it. */
function isForgedAway(history: History, read: Event<'read'>, version: Version): boolean {
  const beats = (forged: Event<'forged'>): boolean =>
    forged.n < read.n && forged.time >= version.time && placeText(forged) === placeText(version);
  return entryIn(read, version) === undefined && history.of('forged').some(beats);
}

/** Whether both processes had been in one cluster since a time. */
function knew(history: History, stay: Stay, other: Stay, sinceMs: number): boolean {
  const isMember = ({ life }: Stay): boolean =>
    history.of('member').some((event) => event.life === life.id && event.atMs <= sinceMs);
  return stay.life !== other.life && isMember(stay) && isMember(other);
}

/** Whether a process that the leaver listed during its leave had gone by the end of it. */
function hasLostPeer(history: History, stay: Stay, left: Event): boolean {
  return history.stays.some(
    ({ network, life, over }) =>
      network === stay.network &&
      life !== stay.life &&
      over !== null &&
      over.n < left.n &&
      (over.kind === 'exited' ? over.n : (life.end?.n ?? Infinity)) > (stay.over?.n ?? 0),
  );
}

/** Whether a member has just got a failed owner back, and so may still hide its entries while it compares them. */
function hasJustReturned(member: Stay, owner: string, read: Event): boolean {
  const lists = during(member, 'peers').filter(({ n }) => n < read.n);
  const goneAt = lists.findLastIndex(({ names }) => !names.includes(owner));
  const wasListed = lists.some(({ names }, at) => at < goneAt && names.includes(owner));
  return wasListed && read.atMs - (lists[goneAt + 1]?.atMs ?? read.atMs) <= RETURN_MS;
}
